package bridge

import (
	"slices"
	"strings"
)

// AttrViewers is the attribute of a remote participant that lists the only local participants who see it, because its
// server has not admitted the others. Without it, all do. A federation's puppet sets it through the LiveKit dialect.
const AttrViewers = "livekit/own/bridge.viewers"

// ViewerName returns a local participant's entry in AttrViewers, which is its identity in the LiveKit dialect.
func (p Participant) ViewerName() string {
	if p.Dialect == "livekit" {
		return p.Attrs["livekit.identity"]
	}
	return "~" + p.ID.String()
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
	remote map[ParticipantID]*remoteView
}

// remoteView is the state that a viewerFilter needs to show or hide a remote participant.
type remoteView struct {
	hidden bool
	pubs   []Publication // oldest first
}

func (f *viewerFilter) hides(p Participant) bool {
	return p.IsRemote() && !AllowsViewer(p.Attrs[AttrViewers], f.name)
}

func (f *viewerFilter) isHidden(id ParticipantID) bool {
	return f.remote[id] != nil && f.remote[id].hidden
}

// filterSnapshot resets the filter to a snapshot, and returns the snapshot without the hidden participants.
func (f *viewerFilter) filterSnapshot(at Snapshot) Snapshot {
	if at.Self.Kind.Hidden() || at.Self.IsRemote() {
		return at
	}
	*f = viewerFilter{name: at.Self.ViewerName(), remote: map[ParticipantID]*remoteView{}}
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
	}
}

func (f *viewerFilter) putPublication(p Publication) {
	v := f.remote[p.Owner]
	if v == nil {
		return
	}
	if i := slices.IndexFunc(v.pubs, func(o Publication) bool { return o.ID == p.ID }); i >= 0 {
		v.pubs[i] = p
	} else {
		v.pubs = append(v.pubs, p)
	}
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
		case Entered:
			is.At = f.filterSnapshot(is.At)
			e = is
		case SessionMoved:
			is.At = f.filterSnapshot(is.At)
			e = is
		case Changed:
			if v := f.remote[is.P.ID]; v != nil && v.hidden != f.hides(is.P) {
				kept = append(slices.Clip(kept), v.toggle(is.P)...)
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
			v.pubs = slices.DeleteFunc(v.pubs, func(p Publication) bool { return p.ID == e.Pub.ID })
		}
	case Changed:
		about = e.P.ID
	case Talking:
		about = e.ID
	case Quality:
		about = e.ID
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
