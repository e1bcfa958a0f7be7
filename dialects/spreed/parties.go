package spreed

import (
	"context"
	"encoding/json"
	"slices"

	"dragoman/dialects/spreed/wire"
)

// A page adds any session that names its conference id to its call, without ringing. Pages choose random ids, but the
// server gives them the room's own, which every member knows. This file decides who may use that id in a manual call.

// hasCallWith reports whether the client has placed or accepted a call with a member.
func (cs *calls) hasCallWith(x *member) bool {
	l := cs.conns[x.ID]
	return x.direct || l != nil && l.isChosen()
}

func (m *meeting) hasDirectCall() bool {
	return slices.ContainsFunc(m.members.Values(), func(x *member) bool { return x.direct })
}

// restoreDirectCalls copies the direct manual calls from the members of an earlier snapshot.
func (m *meeting) restoreDirectCalls(earlier []*member) {
	for _, x := range earlier {
		if x.direct && !m.key.automatic() {
			m.pinMember(x).direct = true
		}
	}
}

// endDirectCall records the end of a manual call that has bypassed the server. x may be nil.
func (m *meeting) endDirectCall(x *member) {
	if x != nil && x.direct && !m.key.automatic() {
		m.pinMember(x).direct = false
	}
}

// isIntruder reports whether a member uses the room's conference id to enter a call to which no party has added it.
func (cs *calls) isIntruder(x *member, conference string) bool {
	if cs.meeting.key.automatic() || !cs.isRoomConference(conference) || cs.joinsMeeting() {
		return false
	}
	return !cs.hasCallWith(x) && !slices.Contains(cs.introduced, x.id)
}

// onMemberDocument forwards another client's document, unless it is an intruder's.
func (m *meeting) onMemberDocument(x *member, doc []byte) error {
	if m.key.automatic() {
		return m.unicast(x, json.RawMessage(doc))
	}
	var d struct {
		wire.Conference
		Offer wire.Description
	}
	_ = json.Unmarshal(doc, &d) // most documents have only the type
	switch cs := &m.calls; {
	case cs.isIntruder(x, d.ID) || cs.isIntruder(x, d.Offer.Conference):
		return nil
	case d.Type == wire.TypeBye:
		m.endDirectCall(x)
	case d.Type == wire.TypeConference && cs.hasCallWith(x):
		cs.introduce(d.Conference.Conference)
	}
	return m.unicast(x, m.held.omitFromConference(doc))
}

// introduce records the members that a party has listed in its Conference document.
func (cs *calls) introduce(ids []string) {
	for _, id := range ids {
		r, _ := cs.handler().route(id)
		if r.member != nil && cs.conns[r.member.ID] == nil && !slices.Contains(cs.introduced, id) {
			cs.introduced = append(cs.introduced, r.member.id)
		}
	}
	cs.introduced = cs.introduced[max(0, len(cs.introduced)-maxConference):]
}

// offerCall calls the client on behalf of a member that has no call with it yet.
func (cs *calls) offerCall(ctx context.Context, x *member, conference string) error {
	if cs.isIntruder(x, conference) {
		return cs.forwardBye(ctx, x, toObject(wire.Reason{Reason: "busy"}))
	}
	if err := cs.meeting.held.endPlaceholder(); err != nil { // the page would respond with busy
		return err
	}
	if conference != "" && cs.extendsCalls() && cs.joinsMeeting() && !x.isApart() {
		return cs.offerInMeeting(ctx, x)
	}
	return cs.sendOffer(ctx, x, conference)
}

// offerInMeeting connects two clients that are both in the meeting. Their conference ids differ if one has brought its
// own call, so the offer has the callee's.
func (cs *calls) offerInMeeting(ctx context.Context, x *member) error {
	if cs.awaitsConferenceID() {
		if !slices.Contains(cs.waitingCallers, x.ID) && len(cs.waitingCallers) < maxConference {
			cs.waitingCallers = append(cs.waitingCallers, x.ID)
		}
		return nil
	}
	if cs.conference == "" {
		cs.conference = cs.meeting.key.String()
		if err := cs.meeting.held.sendConference(cs.order[0].remote.id); err != nil {
			return err
		}
	}
	return cs.sendOffer(ctx, x, cs.conference)
}

// awaitsConferenceID reports whether the user has added a second call. The page then ignores the server's id, and
// announces its own when that call connects (PROTOCOL.md 12.1).
func (cs *calls) awaitsConferenceID() bool { return cs.conference == "" && len(cs.order) > 1 }

// setConferenceID stores the id of the client's Conference document, and continues the calls that have waited for it.
func (cs *calls) setConferenceID(ctx context.Context, id string) error {
	isNew := cs.conference != id
	cs.conference = id
	callers := cs.waitingCallers
	cs.waitingCallers = nil
	for _, caller := range callers {
		if x := cs.meeting.members.Get(caller); x != nil && cs.conns[caller] == nil && cs.joinsMeeting() {
			if err := cs.sendOffer(ctx, x, id); err != nil {
				return err
			}
		}
	}
	if !isNew {
		return nil
	}
	return cs.extendCall(ctx)
}
