package roaming

import (
	"cmp"
	"slices"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"
)

const (
	// verifiedFor is how long checks pass without another challenge. Some clients react to each check with one of their own.
	verifiedFor = int64(time.Second)
	// alternativeLife is how long a path is stored after its last check. Chromium checks a spare pair every 25 s.
	alternativeLife = int64(30 * time.Second)
	// maxAlternatives is the number of stored paths. The one that was verified least recently is evicted.
	maxAlternatives = 16
	// checkPriority is that of a peer-reflexive candidate (RFC 8445, 7.1.1).
	checkPriority = 110<<24 | 65535<<8 | 255
)

type transactionID = [stun.TransactionIDSize]byte

// alternative is a path on which a check has arrived while another one was selected. Any observer can replay a check, but
// only the client can answer the challenge.
type alternative struct {
	Path
	send      Sender
	check     []byte // the latest one
	checked   int64
	challenge transactionID // replaced when it is answered
	verified  int64         // when that was; 0: never
}

func (a *alternative) isVerified(now int64) bool {
	return a != nil && a.verified != 0 && now-a.verified < verifiedFor
}

// Filter takes a STUN message, and returns the packet that the agent should read in its place: the message, a held
// check, or an empty packet. reply sends on the message's path.
func (s *Selector) Filter(packet []byte, from Path, reply Sender, now int64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &stun.Message{Raw: packet}
	if s.selected.send == nil || m.Decode() != nil {
		return packet
	}
	switch {
	case from == s.selected.Path:
		s.selected.hear(now)
		if m.TransactionID == s.selected.probeID {
			return nil
		}
		return packet
	case m.Type == stun.BindingRequest:
		return s.filterCheck(m, from, reply, now)
	}
	return s.filterResponse(m, from, now)
}

func (s *Selector) filterCheck(m *stun.Message, from Path, reply Sender, now int64) []byte {
	if stun.NewShortTermIntegrity(s.local.Password).Check(m) != nil {
		return nil
	}
	a := s.find(from)
	if a == nil {
		a = s.addAlternative(from)
	}
	a.send, a.check, a.checked = reply, slices.Clone(m.Raw), now
	if a.isVerified(now) {
		return a.check
	}
	a.send(s.buildCheck(a.challenge, false))
	return nil
}

func (s *Selector) filterResponse(m *stun.Message, from Path, now int64) []byte {
	a := s.find(from)
	if a == nil || m.Type != stun.BindingSuccess || m.TransactionID != a.challenge {
		return m.Raw
	}
	if stun.NewShortTermIntegrity(s.remote.Password).Check(m) != nil {
		return nil
	}
	a.challenge, a.verified = stun.NewTransactionID(), now
	if s.selected.unanswered == 0 || now-s.selected.probed >= probeGap {
		s.probe(now) // the client may have left the selected path, and no Tick comes during the DTLS handshake
	}
	return a.check
}

func (s *Selector) find(path Path) *alternative {
	for _, a := range s.alternatives {
		if a.Path == path {
			return a
		}
	}
	return nil
}

func (s *Selector) addAlternative(path Path) *alternative {
	if len(s.alternatives) == maxAlternatives {
		s.sortAlternatives()
		s.alternatives = slices.Delete(s.alternatives, 0, 1)
	}
	a := &alternative{Path: path, challenge: stun.NewTransactionID()}
	s.alternatives = append(s.alternatives, a)
	return a
}

// sortAlternatives puts the path that was verified most recently last.
func (s *Selector) sortAlternatives() {
	slices.SortStableFunc(s.alternatives, func(a, b *alternative) int { return cmp.Compare(a.verified, b.verified) })
}

func (s *Selector) expireAlternatives(now int64) {
	s.alternatives = slices.DeleteFunc(s.alternatives, func(a *alternative) bool { return now-a.checked > alternativeLife })
}

// challengeAlternatives checks the paths that have worked before, the latest first. The first to respond is selected.
func (s *Selector) challengeAlternatives() {
	s.sortAlternatives()
	for _, a := range slices.Backward(s.alternatives) {
		if a.verified != 0 && a.Path != s.selected.Path {
			a.send(s.buildCheck(a.challenge, false))
		}
	}
}

// buildCheck returns a binding request (RFC 8445, 7.2.2). The agent has resolved any role conflict, so the tie-breaker
// is arbitrary.
func (s *Selector) buildCheck(id transactionID, nominate bool) []byte {
	role := ice.AttrControl{Role: ice.Controlled, Tiebreaker: 1}
	if s.controlling {
		role.Role = ice.Controlling
	}
	parts := []stun.Setter{
		stun.BindingRequest, stun.NewTransactionIDSetter(id), stun.NewUsername(s.remote.Ufrag + ":" + s.local.Ufrag),
		role, ice.PriorityAttr(checkPriority),
	}
	if nominate {
		parts = append(parts, ice.UseCandidate())
	}
	m, err := stun.Build(append(parts, stun.NewShortTermIntegrity(s.remote.Password), stun.Fingerprint)...)
	if err != nil { // the client's ufrag is too long for STUN
		return nil
	}
	return m.Raw
}
