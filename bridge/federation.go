package bridge

import (
	"slices"
	"strings"
)

// AttrVia marks the members that a federation has connected to this room: its puppets and its hidden connections. The
// value is the federation's cluster name.
const AttrVia = "livekit.via"

// TopicNotice is the topic of a Send whose data is a text that dialects show as a notice from the server.
const TopicNotice = "notice/text"

// IsRemote reports whether the participant's client is connected to a federated server.
func (p Participant) IsRemote() bool { return p.Kind == Federated || p.Attrs[AttrVia] != "" }

// actsOnlyLocally reports whether the moderation of t by m must have no effect on t's own server.
func (m *member) actsOnlyLocally(t *member) bool { return t.IsRemote() && !m.Proven }

// isRelay reports whether a joining member is a hidden connection through which a federation serves its admitted
// participants. A federation opens such connections at any time, so they pass the lock.
func (m *member) isRelay(a admission) bool { return m.Kind.Hidden() && m.IsRemote() && a.isVerified() }

// updateRemoteRecording sets Info.RemoteRecording after a change of the recorders.
func (r *room) updateRemoteRecording() {
	remote := !slices.ContainsFunc(r.recorders, func(m *member) bool { return m.Kind != Service || !m.IsRemote() })
	if len(r.recorders) > 0 && remote != r.remoteRecording {
		r.remoteRecording = remote
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// FederatedUserPrefix starts the UserID of a Federated participant.
const FederatedUserPrefix = "lk:"

func (r *room) hasRemoteBans() bool {
	for key := range r.banned {
		if strings.HasPrefix(string(key.user), FederatedUserPrefix) {
			return true
		}
	}
	return false
}

// announceRemoteBans broadcasts Info.RemoteBans if it differs from its previous value.
func (r *room) announceRemoteBans(previous bool) {
	if r.hasRemoteBans() != previous {
		r.broadcast(RoomChanged{Room: r.info()})
	}
}
