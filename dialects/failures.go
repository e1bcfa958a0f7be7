package dialects

import "dragoman/bridge"

// MaxCandidate is the length of the longest ICE candidate that the media engine accepts, in
// bytes. A dialect checks it before it queues a candidate for a future peer connection.
const MaxCandidate = 16 << 10

// IsServerFailure reports whether a command failed for a reason that its client cannot learn from
// room events. That excludes a missing permission, a target that has left, and a room that has
// ended. A dialect reports such a failure even where its protocol has no response.
func IsServerFailure(err error) bool {
	switch bridge.CodeOf(err) {
	case 0, bridge.Forbidden, bridge.NotFound, bridge.Closed:
		return false
	}
	return true
}
