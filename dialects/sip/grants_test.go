package sip_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/sip/siptest"
)

func TestCalleeRuleDoesNotSkipInvitations(t *testing.T) {
	for _, c := range []struct {
		realm  bridge.Realm
		event  *persist.Meeting
		admits bool
	}{
		{bridge.TokenRealm, nil, true},
		{bridge.UnknownRealm, nil, true},
		{bridge.UnknownRealm, &persist.Meeting{}, false},
		{bridge.UserRealm("ann"), &persist.Meeting{}, false},
		{bridge.OperatorRealm, nil, false},
	} {
		inWorld(t, func(w *world) {
			withRule("", persist.DispatchRule{Append: persist.AppendCallee, Spec: bridge.Spec{Invited: true}})(w)
			w.spec.Secrets, w.spec.Realm, w.store.Event = nil, c.realm, c.event
		}, func(w *world) {
			w.phoneAt(trunkIP, number, "r").Call()
			if w.caller().ID.IsZero() == c.admits {
				w.Errorf("%+v: the caller is %+v", c, w.caller())
			}
		})
	}
}

func TestPINOfAnotherRealm(t *testing.T) {
	inWorld(t, func(w *world) { w.store.Realm, w.spec.Realm = bridge.OperatorRealm, bridge.TokenRealm }, func(w *world) {
		w.join()
		w.hears("refused", "goodbye")
	})
}

func TestPersonalPINEndsWithABan(t *testing.T) {
	event := persist.Meeting{Attendees: []persist.Attendee{{Contact: persist.Contact{Mail: "gus@example.org"}}}}
	inWorld(t, func(w *world) { w.store.Event = &event }, func(w *world) {
		n, err := w.store.DialIns().ByID(w.Context(), siptest.ID)
		w.must(err)
		n, err = (&dialects.Env{IDs: ids}).Schedule().PINs.OfInvitee(w.Context(), persist.PersonalPIN{Number: n, Invitee: event.Attendees[0].Grant(event)}, persist.AccountID{})
		w.must(err)
		w.phone().Call()
		w.press(n.ID + string(n.PIN))
		w.do(bridge.Kick{Target: w.caller().ID, Ban: true})
		w.phone().Call()
		w.press(n.ID + string(n.PIN))
		w.hears("refused", "goodbye")
	})
}
