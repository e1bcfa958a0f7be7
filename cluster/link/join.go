package link

import "dragoman/bridge"

// JoinRequest is the wire form of a bridge.JoinRequest. The embedding determines the field numbers; see fixedNumbers.
type JoinRequest struct{ bridge.JoinRequest }
