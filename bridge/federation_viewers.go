package bridge

import (
	"cmp"
	"slices"
	"strings"
)

// ViewerName returns a local participant's entry in AttrViewers, which is its identity in the LiveKit dialect.
func (p Participant) ViewerName() string {
	if p.Dialect == "livekit" {
		return p.Attrs[AttrIdentity]
	}
	return cmp.Or(p.CallerIdentity(), "~"+p.listedID().String())
}

// CallerPrefix starts every CallerIdentity.
const CallerPrefix = "sip_"

// CallerIdentity returns the LiveKit identity of a caller that a dispatch rule has admitted, and otherwise "".
func (p Participant) CallerIdentity() string {
	if p.Dialect != "sip" {
		return ""
	}
	return p.Attrs[AttrIdentity]
}

// EncodeViewers returns the value of AttrViewers. It is empty if the list would displace the other attributes.
func EncodeViewers(names []string) string {
	if list := "\n" + strings.Join(names, "\n") + "\n"; len(list) <= MaxAttrs/2 {
		return list
	}
	return ""
}

// AllowsViewer reports whether a value of AttrViewers allows a name.
func AllowsViewer(list, name string) bool {
	return list == "" || strings.Contains(list, "\n"+name+"\n")
}

// viewerFilter applies AttrViewers to the events of a session. The room cannot do that, because nodes derive their copy
// of its state from these events. Only the goroutine that drains the session uses the filter.
type viewerFilter struct {
	name   string // the session's ViewerName; empty if it sees all participants
	self   ParticipantID
	proven bool
	remote map[ParticipantID]*remoteView
}

// remoteView is the state that a viewerFilter needs to show or hide a remote participant.
type remoteView struct {
	hidden   bool
	unlisted *Participant  // its state if its AttrViewers lacks this session; otherwise nil
	pubs     []Publication // oldest first
}

func (f *viewerFilter) isUnlisted(p Participant) bool {
	return p.IsRemote() && !AllowsViewer(p.Attrs[AttrViewers], f.name)
}

func (f *viewerFilter) hides(p Participant) bool {
	return f.isUnlisted(p) && (!f.proven || p.Attrs[AttrVia] == "")
}

func (f *viewerFilter) isHidden(id ParticipantID) bool {
	return f.remote[id] != nil && f.remote[id].hidden
}

// filterSnapshot resets the filter to a snapshot, and returns the snapshot without the hidden participants.
func (f *viewerFilter) filterSnapshot(at Snapshot) Snapshot {
	if at.Self.isUnseen() || at.Self.IsRemote() {
		return at
	}
	*f = viewerFilter{name: at.Self.ViewerName(), self: at.Self.ID, proven: at.Self.Proven, remote: map[ParticipantID]*remoteView{}}
	for _, p := range at.Participants {
		f.addParticipant(p)
	}
	for _, p := range at.Publications {
		f.putPublication(p)
	}
	if slices.ContainsFunc(at.Participants, f.hides) || slices.ContainsFunc(at.Elsewhere, f.hides) {
		at.Participants = slices.DeleteFunc(slices.Clone(at.Participants), f.hides)
		at.Elsewhere = slices.DeleteFunc(slices.Clone(at.Elsewhere), f.hides)
		at.Publications = slices.DeleteFunc(slices.Clone(at.Publications), func(p Publication) bool { return f.isHidden(p.Owner) })
		at.Gone = slices.DeleteFunc(slices.Clone(at.Gone), func(d Departed) bool { return d.P.IsRemote() })
	}
	return at
}

func (f *viewerFilter) addParticipant(p Participant) {
	if p.IsRemote() {
		f.remote[p.ID] = &remoteView{hidden: f.hides(p)}
		f.storeUnlisted(p)
	}
}

func (f *viewerFilter) storeUnlisted(p Participant) {
	v := f.remote[p.ID]
	if v.unlisted = nil; f.isUnlisted(p) {
		v.unlisted = new(p)
	}
}

func (f *viewerFilter) updateUnlisted(id ParticipantID, change func(*Participant)) {
	if v := f.remote[id]; v != nil && v.unlisted != nil {
		change(v.unlisted)
	}
}

func (f *viewerFilter) putPublication(p Publication) {
	if v := f.remote[p.Owner]; v != nil {
		v.pubs = WithPublication(v.pubs, p)
	}
}

// applyChange returns the events that replace a Changed which hides or shows participants, or else nil.
func (f *viewerFilter) applyChange(e Changed) (events []Event) {
	if v := f.remote[e.P.ID]; v != nil {
		f.storeUnlisted(e.P)
		if v.hidden != f.hides(e.P) {
			return v.toggle(e.P)
		}
	}
	if e.P.ID != f.self || e.P.Proven == f.proven {
		return nil
	}
	f.proven = e.P.Proven
	events = append(events, e)
	for _, v := range f.remote {
		if v.unlisted != nil && v.hidden != f.hides(*v.unlisted) {
			events = append(events, v.toggle(*v.unlisted)...)
		}
	}
	return events
}

// filterEvents removes the events of hidden participants, and adds events for those that become hidden or visible. It
// reuses the slice.
func (f *viewerFilter) filterEvents(events []Event) []Event {
	if f.name == "" {
		return events
	}
	kept := events[:0]
	for _, e := range events {
		switch is := e.(type) {
		case Entered, SessionMoved:
			e = mapSnapshot(e, f.filterSnapshot)
		case Knocked:
			if is.P.ID == f.self {
				clear(f.remote)
			}
		case Changed:
			if replaced := f.applyChange(is); replaced != nil {
				kept = append(slices.Clip(kept), replaced...)
				continue
			}
		}
		if f.apply(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

// apply updates the filter's state, and reports whether the dialect receives the event.
func (f *viewerFilter) apply(e Event) bool {
	var about ParticipantID
	switch e := e.(type) {
	case Joined:
		about = e.P.ID
		f.addParticipant(e.P)
	case Left:
		about = e.P.ID
		defer delete(f.remote, about)
	case Published:
		about = e.Pub.Owner
		f.putPublication(e.Pub)
	case PublicationChanged:
		about = e.Pub.Owner
		f.putPublication(e.Pub)
	case Unpublished:
		about = e.Pub.Owner
		if v := f.remote[about]; v != nil {
			v.pubs = WithoutPublication(v.pubs, e.Pub.ID)
		}
	case Changed:
		about = e.P.ID
	case Talking:
		about = e.ID
		f.updateUnlisted(about, func(p *Participant) { p.Talking = e.On })
	case Quality:
		about = e.ID
		f.updateUnlisted(about, func(p *Participant) { p.Quality = uint8(e.Score) })
	case Elsewhere:
		return e.Gone || !f.hides(e.P)
	}
	return !f.isHidden(about)
}

// toggle hides a visible participant or shows a hidden one, and returns the events for that.
func (v *remoteView) toggle(p Participant) []Event {
	v.hidden = !v.hidden
	content := Snapshot{Participants: []Participant{p}, Publications: v.pubs}
	if v.hidden {
		return appendRemovals(nil, content)
	}
	p.Talking = false // appendContent reports it
	return appendContent([]Event{Joined{P: p}}, Snapshot{}, content)
}
