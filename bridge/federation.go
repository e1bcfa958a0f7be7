package bridge

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strings"
)

// IsRemote reports whether the participant's client is connected to a federated server.
func (p Participant) IsRemote() bool { return p.Kind == Federated || p.Attrs[AttrVia] != "" }

// actsOnlyLocally reports whether the moderation of t by m must have no effect on t's own server.
func (m *member) actsOnlyLocally(t *member) bool { return t.IsRemote() && !m.Proven }

// isRelay reports whether a joining member is a hidden connection through which a federation serves its admitted
// participants. A federation opens such connections at any time, so they pass the lock.
func (m *member) isRelay(a admission) bool { return m.Kind.Hidden() && m.IsRemote() && a.isVerified() }

// supersedes reports whether m is the puppet of a person whom this room's federation has imported too. Both arrive if
// two installations list each other and start together. The puppet stays, because it makes one of the peerings yield.
func (m *member) supersedes(imported *member) bool {
	from := imported.Attrs[AttrImportedFrom]
	isPuppet := m.Attrs[AttrVia] != "" && !m.Kind.Hidden() && !m.Away
	return isPuppet && from != "" && from == m.Attrs[attrExportedFrom] && m.Name == imported.Name
}

// isSuperseded reports whether the room already has a puppet of a joining member.
func (t *memberTable) isSuperseded(m *member) bool {
	return m.Kind == Federated && slices.ContainsFunc(t.order, func(o *member) bool { return !o.waiting && o.supersedes(m) })
}

// dropSuperseded removes the members that m supersedes, before m is announced. Namesakes return with their own puppets.
func (r *room) dropSuperseded(m *member) {
	if !m.IsRemote() || m.waiting {
		return
	}
	for _, o := range slices.Clone(r.members.order) {
		if m.supersedes(o) {
			r.remove(o, ByLoss, Errorf(Closed, "the participant has joined through its own server"))
		}
	}
}

// updateRemoteRecording sets Info.RemoteRecording after a change of the recorders.
func (r *room) updateRemoteRecording() {
	writers := r.listFileRecorders()
	remote := !slices.ContainsFunc(writers, func(m *member) bool { return m.Kind != Service || !m.IsRemote() })
	if len(writers) > 0 && remote != r.remoteRecording {
		r.remoteRecording = remote
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// FederatedUserPrefix starts the UserID of a Federated participant.
const FederatedUserPrefix = "lk:"

// pseudonymMark separates the parts of a pseudonym: the hash of an account, a personal link or an address, and that of a
// guest's secret, or else of the first part and its name.
const pseudonymMark = "#person:"

// Pseudonym returns the ID by which a federated server recognizes the participant's person, or "" if there is none. hash
// is keyed, and returns at least 16 bytes.
func (p Participant) Pseudonym(hash func(string) []byte) (id string, guest bool) {
	if p.Kind == Phone && p.Invitee != "" { // several callers may have the PIN
		return "", true
	}
	p.User = p.EntitledUser() // with a new pseudonym, signing in would evade the other server's bans
	keys := p.BanKeys()
	if p.User == "" && p.Invitee != "" {
		keys = []string{string(p.Invitee)}
	}
	if len(keys) == 0 {
		return "", false
	}
	id = hex.EncodeToString(hash(keys[0]))[:pseudonymDigits] + pseudonymMark
	var evidence string
	switch inTransit, ok := parseGuestPseudonym(p.User); {
	case ok:
		evidence = string(inTransit.secretKey().user)
	case p.User != "":
		return id, false
	default:
		evidence = cmp.Or(p.Device, keys[0]+"\x00"+cmp.Or(p.Name, p.ID.String()))
	}
	return id + hex.EncodeToString(hash(evidence)[:8]), true
}

// pseudonymDigits is the length of a pseudonym's first part.
const pseudonymDigits = 32

// parseGuestPseudonym returns the evidence in a UserID that ends with the pseudonym of a guest.
func parseGuestPseudonym(user UserID) (identity, bool) {
	head, secret, _ := strings.Cut(string(user), pseudonymMark)
	if secret == "" || len(head) < pseudonymDigits {
		return identity{}, false
	}
	return identity{secret: secret, site: head[:len(head)-pseudonymDigits], address: banKey{user: user[:len(user)-len(secret)]}}, true
}

// IsGuarded reports whether the room's moderators keep participants of a federated server out. That server must then not
// store the room's chat, because it shows its history to a participant before this room has decided.
func (i Info) IsGuarded() bool { return i.Locked || i.WaitingRoom || i.RemoteBans }

// Unstored returns the command for a message that late joiners do not receive.
func (c Say) Unstored() Say {
	c.Except = append(slices.Clip(c.Except), ParticipantID{})
	return c
}

func (l banList) hasRemote() bool {
	for _, b := range l {
		if strings.HasPrefix(string(b.User), FederatedUserPrefix) || strings.HasSuffix(string(b.User), pseudonymMark) {
			return true
		}
	}
	return false
}
