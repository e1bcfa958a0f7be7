package asn_test

import (
	"reflect"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
)

// nextChange returns the next asnPartyChanged.
func (m *testClient) nextChange() (a rose.PartyChangedArgument) {
	m.t.Helper()
	for {
		select {
		case x := <-m.got:
			if x.Invoke == nil || *x.Invoke.OperationID != rose.OpPartyChanged {
				continue
			}
			if err := x.Invoke.Argument.Into(&a); err != nil {
				m.t.Fatal(err)
			}
			return a
		case <-time.After(time.Second):
			m.t.Fatal("no asnPartyChanged")
		}
	}
}

func TestModeratorChangesDetails(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		bob := w.joinClient("Bob", nil)
		change := &rose.ConfigurePublishingArgument{
			SessionToken: ann.me.SessionToken, PartyID: &bob.me.PartyID, Image: gif(testPicture),
			Contact:    &rose.ConferenceContact{DisplayName: "Robert", Company: new("R&D <Labs>")},
			Properties: []rose.StringPair{{Key: "dialect", Value: "spoofed"}, {Key: "seat", Value: "7"}},
		}
		var r rose.ConfigurePublishingResult
		ann.call(rose.OpConfigurePublishing, change, &r)
		properties := []rose.StringPair{{Key: "dialect", Value: "asn"}, {Key: "seat", Value: "7"}}
		if !reflect.DeepEqual(r.Party.Contact, *change.Contact) || !reflect.DeepEqual(r.Party.Properties, properties) || r.Party.ImageID == nil {
			t.Errorf("result: %s", rose.JSON.Marshal(&r))
		}
		if e := bob.nextChange(); !reflect.DeepEqual(e.Party, r.Party) || e.ByPartyID == nil || *e.ByPartyID != ann.me.PartyID {
			t.Errorf("Bob's event: %s", rose.JSON.Marshal(&e))
		}
		if name := w.Join(bridge.JoinRequest{Room: "c-1"}).At.Participants[1].Name; name != "Robert" {
			t.Errorf("other dialects see the name %q", name)
		}
		own := &rose.ConfigurePublishingArgument{SessionToken: bob.me.SessionToken, Properties: []rose.StringPair{}}
		if bob.call(rose.OpConfigurePublishing, own, &r); r.Party.Contact.DisplayName != "Robert" {
			t.Errorf("a change of the properties has reset the name to %q", r.Party.Contact.DisplayName)
		}
		if e := bob.nextChange(); e.ByPartyID != nil {
			t.Error("Bob's own change is attributed to the moderator")
		}
	})
}

func TestDetailsOfOthersRefused(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		bob := w.joinClient("Bob", nil)
		silent := w.Join(bridge.JoinRequest{Room: "c-1", Dialect: asn.Name}).At.Self.ID.String() // no handler confirms the change
		for name, c := range map[string]struct {
			by           *testClient
			target, name string
			want         rose.ConferenceError
		}{
			"by a user":     {bob, ann.me.PartyID, "X", rose.Forbidden},
			"empty name":    {ann, bob.me.PartyID, " ", rose.DisplayNameMissing},
			"not confirmed": {ann, silent, "X", rose.Unavailable},
		} {
			a := &rose.ConfigurePublishingArgument{SessionToken: c.by.me.SessionToken, PartyID: &c.target, Contact: &rose.ConferenceContact{DisplayName: c.name}}
			if n := c.by.try(rose.OpConfigurePublishing, a, new(rose.ConfigurePublishingResult)); n != c.want {
				t.Errorf("%s: got error %d, want %d", name, n, c.want)
			}
		}
	})
}

func TestModeratorConfiguresAnotherDialect(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		zed := w.Join(bridge.JoinRequest{Room: "c-1", Name: "Zed"})
		change := &rose.ConfigurePublishingArgument{
			SessionToken: ann.me.SessionToken, PartyID: new(zed.At.Self.ID.String()), Image: gif(testPicture),
			Contact: &rose.ConferenceContact{DisplayName: "Zedekiah", Company: new("Labs")},
			Media:   []rose.MediaSetting{{MediaType: rose.MediaAudio, Muted: new(true)}},
		}
		var r rose.ConfigurePublishingResult
		if ann.call(rose.OpConfigurePublishing, change, &r); !reflect.DeepEqual(r.Party.Contact, *change.Contact) || r.Party.ImageID == nil {
			t.Fatalf("result: %s", rose.JSON.Marshal(&r))
		}
		var image rose.GetImageResult
		if ann.call(rose.OpGetImage, &rose.GetImageArgument{SessionToken: ann.me.SessionToken, ImageID: *r.Party.ImageID}, &image); image.Image == nil {
			t.Error("the image is missing")
		}
		zed.Share(bridge.Camera, bridge.Live, bridge.Live)
		at := w.Join(bridge.JoinRequest{Room: "c-1"}).At
		if p := at.Participants[1]; p.Name != "Zedekiah" || p.Attrs["avatar"] == "" || at.Publications[0].Audio != bridge.ForceMuted {
			t.Errorf("other dialects see %+v with %+v", p, at.Publications)
		}
	})
}

func TestAnswerByName(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		gus := w.joinClient("Gus", new(w.token("alice")))
		expect := func(after string, want bridge.Consent) {
			t.Helper()
			if p := w.Join(bridge.JoinRequest{Room: "c-1"}).At.Participants[0]; p.Name != "Gus" || p.Consent != want {
				t.Errorf("after %s: name %q, consent %v", after, p.Name, p.Consent)
			}
		}
		for _, step := range []struct {
			name string
			want bridge.Consent
		}{{bridge.ChatConsentYes, bridge.ConsentYes}, {bridge.ChatConsentNo, bridge.ConsentNo}} {
			a := &rose.ConfigurePublishingArgument{SessionToken: gus.me.SessionToken, Contact: &rose.ConferenceContact{DisplayName: step.name}}
			gus.call(rose.OpConfigurePublishing, a, new(rose.ConfigurePublishingResult))
			expect(step.name, step.want)
		}
		again := joinArgument(bridge.ChatConsentYes)
		again.SessionToken = new(gus.me.SessionToken)
		gus.call(rose.OpJoinConference, again, &gus.me)
		expect("a rejoin with a stored name", bridge.ConsentNo)
	})
}
