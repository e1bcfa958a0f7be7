package bridge

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
)

// MaxBans is the maximum number of participants that one room can ban. Further bans are refused.
const MaxBans = 1000

// Ban is one piece of evidence of a banned person: an address, or an account, an invitee or a secret as User. The pieces
// of one ban have the same At; see BanRecord. The JSON form is the stored form.
type Ban struct {
	User UserID       `json:"user,omitempty"`
	From netip.Prefix `json:"from,omitzero"`
	At   Stamp        `json:"at,omitempty"` // may be zero in a stored ban

	Details BanDetails `json:"details,omitzero"` // may be zero in a stored ban
}

// BanDetails describes a piece of evidence. The JSON form is the stored form.
type BanDetails struct {
	Name       string `json:"name,omitempty"`
	By         string `json:"by,omitempty"`
	Anonymous  bool   `json:"anonymous,omitempty"` // only the address identifies the person after a reload
	ForMeeting bool   `json:"for_meeting,omitempty"`
	SetIn      string `json:"set_in,omitempty"` // the moderator's dialect, if the ban can lapse
	// KeepsPerson limits the lapse to the address, and to the time in which a client with PrivateCalls is inside.
	KeepsPerson bool `json:"keeps_person,omitempty"`
}

// BanID identifies the ban of one person in a room.
type BanID string

func (b Ban) id() BanID {
	if b.At != 0 {
		b.User, b.From = "", netip.Prefix{}
	}
	sum := sha256.Sum256(fmt.Append(nil, int64(b.At), " ", string(b.User), " ", b.From.String()))
	return BanID("ban-" + hex.EncodeToString(sum[:6]))
}

func (b Ban) isAddress() bool { return b.From.IsValid() }

func (b Ban) compareKey(key banKey) int {
	return cmp.Or(cmp.Compare(b.User, key.user), b.From.Compare(key.from))
}

func compareBans(a, b Ban) int {
	return cmp.Or(a.compareKey(banKey{b.User, b.From}), cmp.Compare(a.At, b.At))
}

// banList holds the evidence of all banned persons, sorted by compareBans. Several persons can have the same address or
// link. It is never modified in place.
type banList []Ban

// with returns the list with further evidence. Of two versions of one piece, it keeps the one with details.
func (l banList) with(more ...Ban) (merged banList) {
	all := slices.Concat(l, more)
	slices.SortStableFunc(all, compareBans)
	for _, b := range all {
		switch last := len(merged) - 1; {
		case b.compareKey(banKey{}) == 0: // it would match all missing evidence
		case last >= 0 && compareBans(merged[last], b) == 0:
			merged[last].Details = cmp.Or(merged[last].Details, b.Details)
		default:
			merged = append(merged, b)
		}
	}
	return merged
}

func (l banList) without(match func(Ban) bool) banList {
	return slices.DeleteFunc(slices.Clone(l), match)
}

// lookUp returns the time of the latest ban that has a piece of evidence.
func (l banList) lookUp(key banKey) (at Stamp, found bool) {
	i, found := slices.BinarySearchFunc(l, key, Ban.compareKey)
	for ; i < len(l) && l[i].compareKey(key) == 0; i++ {
		at = l[i].At
	}
	return at, found
}

// lasting returns the evidence that outlasts a meeting. An address can do so only in a room with Spec.Keep.
func (l banList) lasting(room Spec) banList {
	return l.without(func(b Ban) bool { return b.endsWithMeeting(room) })
}

func (b Ban) endsWithMeeting(room Spec) bool {
	isPassingAddress := !room.Keep && b.isAddress()
	return b.Details.ForMeeting || isPassingAddress || room.isOwnedBy(b.User)
}

// isOwnedBy reports whether a user has stored the room. That user could not enter to lift a lasting ban.
func (s Spec) isOwnedBy(user UserID) bool {
	return user != "" && cmp.Or(s.Owner, string(s.Realm)) == AccountIssuer(user)
}

// merge returns the bans of both lists that no decision has ended, and reports whether other has a new one. The result can
// exceed MaxBans, because no ban may be lost.
func (l banList) merge(other []Ban, d Decisions) (merged banList, added bool) {
	merged = l.with(other...)
	return merged.without(func(b Ban) bool {
		isOver := b.At < d.Unbanned || b.Details.ForMeeting && b.At <= d.Ended
		return isOver || len(d.Lifted) > 0 && slices.Contains(d.Lifted, b.id())
	}), len(merged) > len(l)
}

func (l banList) countPersons() (n int) {
	seen := map[Stamp]bool{}
	for _, b := range l {
		if b.At == 0 || !seen[b.At] {
			n++
		}
		seen[b.At] = true
	}
	return n
}
