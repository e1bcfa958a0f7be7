package k3k

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// focus is a FIFO queue of the participants who are talking. Clients show the first one in the large view
// (PROTOCOL.md 8.6).
type focus struct {
	talking  []bridge.ParticipantID
	lastSent bridge.ParticipantID // focus last sent to the client; zero if none
}

// start records that a participant has started talking.
func (f *focus) start(id bridge.ParticipantID) {
	f.end(id)
	f.talking = append(f.talking, id)
}

// end records that a participant has stopped talking or has left.
func (f *focus) end(id bridge.ParticipantID) {
	f.talking = slices.DeleteFunc(f.talking, func(o bridge.ParticipantID) bool { return o == id })
}

// head returns the participant in focus, or zero, and reports whether the focus has changed since the last call.
func (f *focus) head() (id bridge.ParticipantID, news bool) {
	if len(f.talking) > 0 {
		id = f.talking[0]
	}
	news = id != f.lastSent
	f.lastSent = id
	return id, news
}

// sendFocus sends focus_update if the focus has changed.
func (ms *membership) sendFocus() error {
	id, news := ms.focus.head()
	if !news || !ms.handler.frontend.mayLack(sinceSpeakers) {
		return nil
	}
	d := focusDoc{&id}
	if id.IsZero() {
		d.Focus = nil
	}
	return ms.handler.send(nsMedia, "focus_update", d)
}

func (ms *membership) onTalking(_ context.Context, e bridge.Talking) error {
	if ms.members.Get(e.ID) == nil && e.ID != ms.me.info().ID {
		return nil
	}
	if e.On {
		ms.focus.start(e.ID)
	} else {
		ms.focus.end(e.ID)
	}
	if err := ms.handler.sendSince(sinceSpeakers, nsMedia, "speaker_updated", speakerDoc{e.ID, e.On, stamp(time.Now())}); err != nil {
		return err
	}
	return ms.sendFocus()
}

// speakerDoc is the payload of speaker_updated.
type speakerDoc struct {
	ID       bridge.ParticipantID `json:"participant"`
	Speaking bool                 `json:"is_speaking"`
	At       stamp                `json:"updated_at"`
}

// speakers returns the participants who are talking, for join_success.
func (f *focus) speakers() (all []speakerDoc) {
	for _, id := range f.talking {
		all = append(all, speakerDoc{id, true, stamp(time.Now())})
	}
	return all
}

// updateSpeakingState handles update_speaking_state, which only reveals the page's version: the media engine detects
// speech for all dialects.
func (ms *membership) updateSpeakingState(context.Context, noFields) error {
	f := &ms.handler.frontend
	f.oldest, f.newest = max(f.oldest, sinceSpeakers), max(f.newest, sinceSpeakers)
	return nil
}
