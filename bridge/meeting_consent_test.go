package bridge_test

import (
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

func startRecorder(r *bridgetest.Room) *bridgetest.Member {
	m := r.Join(bridge.JoinRequest{Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}})
	m.Does(bridge.Record{On: true})
	return m
}

// expectRecorded checks that the recorder sees a publication and may subscribe to it, or neither.
func expectRecorded(t *testing.T, what string, rec *bridgetest.Member, id bridge.PublicationID, want bool) {
	t.Helper()
	eventTypes(rec)
	equal(t, what+": published", rec.View.Publication(id) != nil, want)
	equal(t, what+": subscribed", rec.Try(bridge.Subscribe{ID: id}) == nil, want)
}

func publishCamera(m *bridgetest.Member, p bridge.Publication) bridge.PublicationID {
	if p.ID.IsZero() {
		p.ID = bridge.NewPublicationID()
	}
	p.Audio = bridge.Live
	m.Does(bridge.Publish{Publication: p})
	return p.ID
}

func TestConsentRules(t *testing.T) {
	for rule, byDefault := range map[string]bool{"": true, bridge.ConsentNotice: true, bridge.ConsentAsk: false} {
		r := bridgetest.NewRoom(t, bridge.Spec{Settings: bridge.Settings{Consent: rule, NoChat: true}})
		ann := r.Enter("ann", bridge.Speaker)
		cam := publishCamera(ann, bridge.Publication{})
		rec := r.Join(bridge.JoinRequest{Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}})
		expectRecorded(t, "before Record", rec, cam, false)
		rec.Does(bridge.Record{On: true})
		expectRecorded(t, "without an answer", rec, cam, byDefault)
		ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes})
		expectRecorded(t, "yes", rec, cam, true)
		ann.Does(bridge.Say{ID: bridge.NewMessageID(), Text: " /Consent no"})
		expectRecorded(t, "no", rec, cam, false)
		expectRecorded(t, "a later recorder", startRecorder(r), cam, false)
		expectCode(t, ann.Try(bridge.SetConsent{Consent: 3}), bridge.BadRequest)
	}
}

func TestUnrecordablePublications(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{})
	ann, old := r.Enter("ann", bridge.Speaker), r.Join(bridge.JoinRequest{Name: "old"})
	away := r.Enter("away", bridge.Speaker)
	missed := publishCamera(away, bridge.Publication{})
	token := away.Detach(t.Context(), bridge.DefaultEmptyTimeout)
	rec := startRecorder(r)
	expectRecorded(t, "away at the start", rec, missed, false)
	if _, err := r.Resume(t.Context(), token); err != nil {
		t.Fatal(err)
	}
	expectRecorded(t, "resumed", rec, missed, true)
	unaware := publishCamera(old, bridge.Publication{})
	expectRecorded(t, "cannot be notified", rec, unaware, false)
	old.Does(bridge.Say{ID: bridge.NewMessageID(), Text: bridge.ChatConsentYes})
	expectRecorded(t, "consents nevertheless", rec, unaware, true)
	old.Does(bridge.SetConsent{})
	expectRecorded(t, "encrypted", rec, publishCamera(ann, bridge.Publication{ID: bridge.NewEncryptedPublicationID()}), false)
	cam := publishCamera(ann, bridge.Publication{})
	expectRecorded(t, "open", rec, cam, true)
	only := []bridge.ParticipantID{rec.At.Self.ID}
	publishCamera(ann, bridge.Publication{ID: cam, Audience: &bridge.Audience{Audio: only, Video: only}})
	expectRecorded(t, "restricted", rec, cam, false)
	client := r.Join(bridge.JoinRequest{Kind: bridge.Recorder, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Listener}})
	expectRecorded(t, "a client with a recorder grant", client, missed, true)
	for _, p := range client.At.Publications {
		equal(t, "it sees a participant who was not notified", p.ID == unaware, false)
	}
}

func TestRecordingLastsUntilTheLastRecorderStops(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{})
	ann := r.Enter("ann", bridge.Speaker)
	first, second := startRecorder(r), startRecorder(r)
	ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes})
	first.Does(bridge.Record{}, bridge.Record{})
	equal(t, "events", eventTypes(ann), "Recording Changed")
	second.Leaves()
	equal(t, "events", eventTypes(ann), "Recording Changed")
	equal(t, "consent", ann.View.Self.Consent, bridge.ConsentUnknown)
}

// An automatic recording restarts after a node's failure without any action of the participants.
func TestObjectionOutlastsTheRecording(t *testing.T) {
	r := bridgetest.NewRoom(t, bridge.Spec{})
	ann := r.Enter("ann", bridge.Speaker)
	cam, first := publishCamera(ann, bridge.Publication{}), startRecorder(r)
	ann.Does(bridge.SetConsent{Consent: bridge.ConsentNo})
	first.Leaves()
	expectRecorded(t, "the next recording", startRecorder(r), cam, false)
}

func TestObjectionOutlastsBreakouts(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		w.ann.Does(bridge.SetConsent{Consent: bridge.ConsentNo})
		w.bob.Does(bridge.SetConsent{Consent: bridge.ConsentYes})
		w.open(0, members(w.ann, w.bob), nil)
		equal(t, "an objection in the group", w.ann.View.Self.Consent, bridge.ConsentNo)
		equal(t, "consent in the group", w.bob.View.Self.Consent, bridge.ConsentUnknown)
		w.bob.Does(bridge.SetConsent{Consent: bridge.ConsentNo})
		w.mo.Does(bridge.CloseBreakouts{})
		w.settle()
		for _, m := range members(w.ann, w.bob) {
			equal(t, "the group", m.View.Group.ID, bridge.GroupID{})
			equal(t, "an objection after the return", m.View.Self.Consent, bridge.ConsentNo)
		}
	})
}

func TestWithdrawnObjectionReachesAnotherTabInAGroup(t *testing.T) {
	inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
		tab := w.add(bridge.JoinRequest{Name: "Ann", User: "ann", Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Speaker}})
		w.ann.Does(bridge.SetConsent{Consent: bridge.ConsentNo})
		w.open(0, members(w.ann, tab), nil)
		w.ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes})
		w.settle()
		equal(t, "the tab that has answered", w.ann.View.Self.Consent, bridge.ConsentYes)
		equal(t, "the other tab", tab.View.Self.Consent, bridge.ConsentUnknown)
	})
}

// recordIn starts a recording of the room that a member is in.
func (w *workshop) recordIn(m *bridgetest.Member) {
	m.Does(bridge.Record{On: true})
	w.settle()
}

func TestConsentOutlastsBreakouts(t *testing.T) {
	yes, no := bridge.SetConsent{Consent: bridge.ConsentYes}, bridge.SetConsent{Consent: bridge.ConsentNo}
	for name, c := range map[string]struct {
		meanwhile func(w *workshop)
		want      bridge.Consent
	}{
		"the same recording":    {func(*workshop) {}, bridge.ConsentYes},
		"a yes in the group":    {func(w *workshop) { w.ann.Does(yes) }, bridge.ConsentYes},
		"an objection":          {func(w *workshop) { w.ann.Does(no) }, bridge.ConsentNo},
		"a withdrawn objection": {func(w *workshop) { w.ann.Does(no, yes) }, bridge.ConsentUnknown},
		"a later recording":     {func(w *workshop) { w.mo.Does(bridge.Record{}, bridge.Record{On: true}) }, bridge.ConsentUnknown},
	} {
		inWorkshop(t, bridge.Spec{Settings: bridge.Settings{Consent: bridge.ConsentAsk}}, func(t *testing.T, w *workshop) {
			w.recordIn(w.mo)
			w.ann.Does(yes)
			w.open(0, members(w.ann, w.bob), nil)
			equal(t, name+": in the group", w.ann.View.Self.Consent, bridge.ConsentUnknown)
			w.bob.Does(yes)
			c.meanwhile(w)
			w.mo.Does(bridge.CloseBreakouts{})
			w.settle()
			equal(t, name, w.ann.View.Self.Consent, c.want)
			equal(t, name+": a yes only in the group", w.bob.View.Self.Consent, bridge.ConsentUnknown)
		})
	}
}

func TestConsentToAGroupOutlastsAVisitElsewhere(t *testing.T) {
	for want, meanwhile := range map[bridge.Consent]func(w *workshop){
		bridge.ConsentYes:     func(*workshop) {},
		bridge.ConsentNo:      func(w *workshop) { w.ann.Does(bridge.SetConsent{Consent: bridge.ConsentNo}) },
		bridge.ConsentUnknown: func(w *workshop) { w.mo.Does(bridge.Record{}, bridge.Record{On: true}) },
	} {
		inWorkshop(t, bridge.Spec{}, func(t *testing.T, w *workshop) {
			w.open(0, members(w.ann, w.mo), nil)
			group := w.ann.View.Group.ID
			w.recordIn(w.mo)
			w.ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes})
			w.mo.Does(bridge.AssignGroup{Target: id(w.ann)})
			w.settle()
			equal(t, "in the main room", w.ann.View.Self.Consent, bridge.ConsentUnknown)
			meanwhile(w)
			w.mo.Does(bridge.AssignGroup{Target: id(w.ann), Group: group})
			w.settle()
			equal(t, "after the return", w.ann.View.Self.Consent, want)
		})
	}
}

func TestConsentOutlastsReloadInAGroup(t *testing.T) {
	for name, want := range map[string]bridge.Consent{"key": bridge.ConsentYes, "a namesake's key": bridge.ConsentUnknown} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			s := r.admit(alex("key", ""))
			r.do(r.host, bridge.SetWaitingRoom{}, bridge.Record{On: true})
			r.do(s, bridge.SetConsent{Consent: bridge.ConsentYes})
			r.do(r.host, openRed(s))
			s.Drain(r.Context())
			s.Leave(r.Context(), bridge.ByLoss)
			again := alex("", "")
			again.Key = bridge.Secret(name)
			s = r.join(again)
			equal(r.T, "after the reload", s.At.Self.Consent, bridge.ConsentUnknown)
			r.do(r.host, bridge.CloseBreakouts{})
			s.Drain(r.Context())
			equal(r.T, "in the main room", r.participants()[s.At.Self.ID].Consent, want)
		})
	}
}
