package bridgetest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"dragoman/bridge"
)

// View is a room as one session knows it: its snapshot with the events that it has read since. It detects events
// that the session should not have received, and events that refer to unknown objects.
type View struct {
	bridge.Snapshot
	// Hidden, if not nil, reports which unknown participants an event may refer to.
	Hidden func(bridge.ParticipantID) bool
	// KeepChat is the number of messages that the room stores, for the comparison with a snapshot.
	KeepChat int

	over bool
}

// NewView creates a view from a snapshot.
func NewView(at bridge.Snapshot) *View {
	v := &View{}
	v.set(at)
	return v
}

func (v *View) set(at bridge.Snapshot) {
	at.Knocking, at.Participants = slices.Clone(at.Knocking), slices.Clone(at.Participants)
	at.Publications, at.Docs = slices.Clone(at.Publications), slices.Clone(at.Docs)
	at.Chat, at.Elsewhere = slices.Clone(at.Chat), slices.Clone(at.Elsewhere)
	v.Snapshot = at
}

// Apply applies an event, and returns an error if the event is invalid.
func (v *View) Apply(e bridge.Event) error {
	if v.over {
		return errors.New("event after the session's last event")
	}
	if v.Waiting && !v.mayWaitingHear(e) {
		return errors.New("room event for a waiting participant")
	}
	v.Activities.Apply(e)
	for _, apply := range []func(bridge.Event) (bool, error){v.applyRoom, v.applyMoves, v.applyPeople, v.applyStreams, v.applyTalk} {
		if known, err := apply(e); known {
			return err
		}
	}
	return nil // an event of the session's own peers
}

func (v *View) mayWaitingHear(e bridge.Event) bool {
	switch e := e.(type) {
	case bridge.Data:
		return e.Topic == bridge.TopicNotice && e.From.IsZero()
	case bridge.Admitted, bridge.Entered, bridge.Kicked, bridge.Ended, bridge.Relocated:
		return true
	case bridge.Changed:
		return e.P.ID == v.Self.ID
	case bridge.Knocked:
		return e.P.ID == v.Self.ID && !e.Gone
	}
	return false
}

func (v *View) applyRoom(e bridge.Event) (bool, error) {
	switch e := e.(type) {
	case bridge.RoomChanged:
		v.Room = e.Room
		return true, v.checkKnown(e.By, e.Room.Speaker)
	case bridge.Ending:
		v.Room.Ends = e.At
	case bridge.Recording:
		v.Room.Recording = e.On
		return true, v.checkKnown(e.By)
	case bridge.Ended, bridge.Relocated:
		v.over = true
	case bridge.Restarting, bridge.ChatGap: // notices that change no state
	case bridge.Kicked:
		v.over = true
		return true, v.checkKnown(e.By)
	case bridge.Entered:
		if !v.Waiting {
			return true, errors.New("the participant was not waiting")
		}
		v.set(e.At)
	case bridge.Admitted:
		if !v.Waiting {
			return true, errors.New("the participant was not waiting")
		}
	case bridge.DocChanged:
		return true, v.applyDoc(e)
	default:
		return false, nil
	}
	return true, nil
}

func (v *View) applyDoc(e bridge.DocChanged) error {
	i := slices.IndexFunc(v.Docs, func(d bridge.Doc) bool { return d.Key == e.Doc.Key })
	if i >= 0 {
		v.Docs = slices.Delete(v.Docs, i, i+1)
	}
	if len(e.Doc.Value) > 0 {
		v.Docs = append(v.Docs, e.Doc)
	}
	slices.SortFunc(v.Docs, func(a, b bridge.Doc) int { return strings.Compare(a.Key, b.Key) })
	return v.checkKnown(e.By)
}

func (v *View) applyPeople(e bridge.Event) (bool, error) {
	switch e := e.(type) {
	case bridge.Joined:
		return true, v.joined(e.P)
	case bridge.Left:
		return true, v.left(e.P)
	case bridge.Knocked:
		v.knocked(e)
	case bridge.Changed:
		p := v.Participant(e.P.ID)
		if p == nil {
			return true, errors.New("unknown participant")
		}
		*p = e.P
		return true, v.checkKnown(e.By)
	case bridge.HandsLowered:
		return true, v.checkKnown(e.By)
	case bridge.Talking:
		p := v.Participant(e.ID)
		if p == nil {
			return true, errors.New("unknown participant")
		}
		p.Talking = e.On
		if e.On {
			v.Room.Speaker = e.ID
		}
	case bridge.Quality:
		if p := v.Participant(e.ID); p != nil {
			p.Quality = uint8(e.Score)
		}
		return true, v.checkKnown(e.ID)
	case bridge.MuteAsked:
		return true, v.checkKnown(e.By)
	case bridge.Invited:
		return true, v.checkKnown(e.By)
	default:
		return false, nil
	}
	return true, nil
}

func (v *View) joined(p bridge.Participant) error {
	if v.Participant(p.ID) != nil {
		return errors.New("announced twice")
	}
	if p.Kind.Hidden() {
		return errors.New("a hidden participant was announced")
	}
	v.Participants = append(v.Participants, p)
	v.Room.Members++
	return nil
}

func (v *View) left(p bridge.Participant) error {
	for _, pub := range v.Publications {
		if pub.Owner == p.ID {
			return errors.New("the participant left before its publication ended")
		}
	}
	n := len(v.Participants)
	v.Participants = slices.DeleteFunc(v.Participants, func(o bridge.Participant) bool { return o.ID == p.ID })
	if len(v.Participants) != n-1 {
		return errors.New("unknown participant")
	}
	v.Room.Members--
	if v.Room.Speaker == p.ID {
		v.Room.Speaker = bridge.ParticipantID{}
	}
	return nil
}

func (v *View) knocked(e bridge.Knocked) {
	if e.P.ID == v.Self.ID {
		v.Waiting, v.Self = true, e.P
		v.Knocking, v.Participants, v.Publications, v.Chat, v.Docs = nil, nil, nil, nil, nil
		v.Elsewhere, v.Group = nil, bridge.Group{}
		return
	}
	i := slices.IndexFunc(v.Knocking, func(p bridge.Participant) bool { return p.ID == e.P.ID })
	switch {
	case e.Gone && i >= 0:
		v.Knocking = slices.Delete(v.Knocking, i, i+1)
	case e.Gone:
	case i >= 0:
		v.Knocking[i] = e.P
	default:
		v.Knocking = append(v.Knocking, e.P)
	}
}

func (v *View) applyStreams(e bridge.Event) (bool, error) {
	switch e := e.(type) {
	case bridge.Published:
		if v.Publication(e.Pub.ID) != nil {
			return true, errors.New("announced twice")
		}
		v.Publications = append(v.Publications, e.Pub)
		return true, v.checkKnown(e.Pub.Owner)
	case bridge.PublicationChanged:
		p := v.Publication(e.Pub.ID)
		if p == nil {
			return true, errors.New("unknown publication")
		}
		*p = e.Pub
		return true, v.checkKnown(e.By)
	case bridge.Unpublished:
		p := v.Publication(e.Pub.ID)
		if p == nil {
			return true, errors.New("unknown publication")
		}
		v.Publications = slices.DeleteFunc(v.Publications, func(o bridge.Publication) bool { return o.ID == e.Pub.ID })
	case bridge.Unplayable:
	case bridge.Wanted:
		if !v.mayOwn(e.ID) {
			return true, errors.New("not one of the session's own publications")
		}
	default:
		return false, nil
	}
	return true, nil
}

func (v *View) applyTalk(e bridge.Event) (bool, error) {
	switch e := e.(type) {
	case bridge.Said:
		if e.To.IsZero() && e.Group == "" {
			v.Chat = append(v.Chat, e)
			v.Chat = v.Chat[max(0, len(v.Chat)-v.KeepChat):]
		}
		if !e.To.IsZero() && e.To != v.Self.ID && e.From != v.Self.ID {
			return true, errors.New("private message for another participant")
		}
		if e.Group != "" && !inGroup(v.Self, e.Group) {
			return true, errors.New("message for a group that the participant is not in")
		}
		return true, v.checkKnown(e.From, e.To)
	case bridge.ChatCleared:
		v.Chat = nil
		return true, v.checkKnown(e.By)
	case bridge.Caption: // its agent may be hidden, and its speaker may have left
		return true, nil
	case bridge.SeenBy:
		return true, v.checkKnown(e.By)
	case bridge.TypingNow:
		return true, errors.Join(v.isFor(e.To), v.checkKnown(e.From))
	case bridge.Data:
		return true, errors.Join(v.isFor(e.To), v.checkKnown(e.From))
	}
	return false, nil
}

func inGroup(p bridge.Participant, group string) bool {
	return slices.Contains(strings.Split(p.Attrs[bridge.AttrGroups], "\n"), group)
}

func (v *View) isFor(to bridge.ParticipantID) error {
	if !to.IsZero() && to != v.Self.ID {
		return errors.New("addressed to another participant")
	}
	return nil
}

// Participant returns the session's own participant or a known other one, or nil.
func (v *View) Participant(id bridge.ParticipantID) *bridge.Participant {
	if id == v.Self.ID {
		return &v.Self
	}
	for i := range v.Participants {
		if v.Participants[i].ID == id {
			return &v.Participants[i]
		}
	}
	return nil
}

// Publication returns a known publication, or nil. Unlike a snapshot, a view includes the session's own
// publications.
func (v *View) Publication(id bridge.PublicationID) *bridge.Publication {
	for i := range v.Publications {
		if v.Publications[i].ID == id {
			return &v.Publications[i]
		}
	}
	return nil
}

// checkKnown returns an error if one of the participants was never announced.
func (v *View) checkKnown(ids ...bridge.ParticipantID) error {
	for _, id := range ids {
		hidden := v.Hidden != nil && v.Hidden(id)
		if !id.IsZero() && v.Participant(id) == nil && !hidden {
			return fmt.Errorf("unknown participant %s", id)
		}
	}
	return nil
}

// Diff returns the differences between the view and a snapshot of the same moment. The chat is compared only if
// KeepChat is set.
func (v *View) Diff(fresh bridge.Snapshot) error {
	var wrong []error
	compare := func(what string, have, want any) {
		have, want = withoutMutedTracks(have), withoutMutedTracks(want)
		if !reflect.DeepEqual(have, want) && (!isEmpty(have) || !isEmpty(want)) {
			wrong = append(wrong, fmt.Errorf("%s: the events give\n%+v\nbut the snapshot has\n%+v", what, have, want))
		}
	}
	compare("waiting", v.Waiting, fresh.Waiting)
	fresh.Self.Device, fresh.Self.Invitee = v.Self.Device, v.Self.Invitee // they differ between rooms, and reach no client
	compare("self", v.Self, fresh.Self)
	if v.Waiting || fresh.Waiting {
		return errors.Join(wrong...)
	}
	have, want := v.Room, fresh.Room
	have.Speaker, want.Speaker = bridge.ParticipantID{}, bridge.ParticipantID{} // events do not report every change of it
	if want.Breakouts != nil {
		have.Members = want.Members // a group's participants are briefly counted twice
	}
	compare("room", have, want)
	if fresh.Room.Breakouts == nil {
		compare("participants", v.Participants, fresh.Participants)
	} else { // a participant that returns from a group keeps its place in a snapshot
		compare("participants", byID(v.Participants), byID(fresh.Participants))
	}
	compare("elsewhere", groupsByID(v.Elsewhere), groupsByID(fresh.Elsewhere))
	compare("publications", slices.DeleteFunc(slices.Clone(v.Publications), func(p bridge.Publication) bool {
		return p.Owner == v.Self.ID
	}), fresh.Publications)
	compare("changes of the poll and the timer", v.Activities.Diff(fresh.Activities), []bridge.Event(nil))
	compare("docs", v.Docs, fresh.Docs)
	compare("knocking", byID(v.Knocking), byID(fresh.Knocking))
	if v.KeepChat > 0 {
		compare("chat", v.Chat, fresh.Chat)
	}
	return errors.Join(wrong...)
}

func isEmpty(list any) bool {
	v := reflect.ValueOf(list)
	return v.Kind() == reflect.Slice && v.Len() == 0
}

func byID(people []bridge.Participant) map[bridge.ParticipantID]bridge.Participant {
	m := map[bridge.ParticipantID]bridge.Participant{}
	for _, p := range people {
		p.MutedTracks = 0 // see withoutMutedTracks
		m[p.ID] = p
	}
	return m
}

// mayOwn reports whether a publication can be the session's own. The session of a recorder hides those too.
func (v *View) mayOwn(id bridge.PublicationID) bool {
	if p := v.Publication(id); p != nil {
		return p.Owner == v.Self.ID
	}
	return v.Self.Kind == bridge.Recorder
}

// withoutMutedTracks clears a field of participants whose changes reach no client.
func withoutMutedTracks(v any) any {
	switch v := v.(type) {
	case bridge.Participant:
		v.MutedTracks = 0
		return v
	case []bridge.Participant:
		v = slices.Clone(v)
		for i := range v {
			v[i].MutedTracks = 0
		}
		return v
	}
	return v
}
