package bridge

import (
	"cmp"
	"slices"
)

// A recorder is the only participant that receives a private call without being in its Audience.

// isInAudience reports whether the session may receive a track. For a recorder, the recordFilter also applies the consent.
func (st *sessionState) isInAudience(p Publication, t Track) bool {
	return p.Allows(cmp.Or(st.listedAs, st.self), t) || st.recordable.isPrivateCall(p)
}

// isPrivateCall is false for a nil filter. Any goroutine may call it.
func (f *recordFilter) isPrivateCall(p Publication) bool {
	if f == nil || f.isStream() || p.Audience == nil {
		return false
	}
	_, found := f.callers.Load(p.Owner)
	return found
}

// trackCallers follows the participants with PrivateCalls. It must precede the enforcement of their publications.
func (f *recordFilter) trackCallers(e Event) {
	if f == nil {
		return
	}
	switch e := e.(type) {
	case Joined:
		f.addCaller(e.P)
	case Left:
		f.callers.Delete(e.P.ID)
	}
}

// loadCallers is trackCallers for a snapshot.
func (f *recordFilter) loadCallers(all []Participant) {
	if f == nil {
		return
	}
	f.callers.Clear()
	for _, p := range all {
		f.addCaller(p)
	}
}

func (f *recordFilter) addCaller(p Participant) {
	if p.Shows.Has(PrivateCalls) {
		f.callers.Store(p.ID, true)
	}
}

// withoutParties returns a publication as the recorder's dialect sees it, which may check the Audience itself.
func (f *recordFilter) withoutParties(p Publication) Publication {
	if !f.isStream() && p.IsPrivateCall(f.people[p.Owner].Shows) {
		p.Audience = nil
	}
	return p
}

// hidesUnlisted reports whether a publication is hidden from this session; see Publication.Unlisted.
func (st *sessionState) hidesUnlisted(p Publication) bool {
	return p.Unlisted && p.Owner != st.self && (!st.kind.Hidden() || st.isCompanion())
}

// withoutUnlisted returns a snapshot without the publications for which hidesUnlisted is true.
func (st *sessionState) withoutUnlisted(at Snapshot) Snapshot {
	if slices.ContainsFunc(at.Publications, st.hidesUnlisted) {
		at.Publications = slices.DeleteFunc(slices.Clone(at.Publications), st.hidesUnlisted)
	}
	return at
}

// hideUnlisted is withoutUnlisted for events. It modifies the slice.
func (st *sessionState) hideUnlisted(events []Event) []Event {
	kept := events[:0]
	for _, e := range events {
		isHidden := false
		switch is := e.(type) {
		case Entered:
			e = mapSnapshot(e, st.withoutUnlisted)
		case Published:
			isHidden = st.hidesUnlisted(is.Pub)
		case PublicationChanged:
			isHidden = st.hidesUnlisted(is.Pub)
		case Unpublished:
			isHidden = st.hidesUnlisted(is.Pub)
		}
		if !isHidden {
			kept = append(kept, e)
		}
	}
	return kept
}
