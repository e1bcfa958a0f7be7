package asn_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// party returns the party with the ID from a current party list. It repeats the request, which can overtake the event of
// another client's join.
func (m *testClient) party(id string) rose.ConferenceParty {
	m.t.Helper()
	for range 50 {
		var r rose.GetPartyListResult
		m.call(rose.OpGetPartyList, &rose.GetPartyListArgument{SessionToken: m.me.SessionToken}, &r)
		if i := slices.IndexFunc(r.Parties, func(p rose.ConferenceParty) bool { return p.PartyID == id }); i >= 0 {
			return r.Parties[i]
		}
	}
	m.t.Fatalf("party %s is not listed", id)
	return rose.ConferenceParty{}
}

func TestCapabilitiesOfOtherDialects(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		ann := w.joinClient("Ann", new(w.token("alice")))
		for name, c := range map[string]struct {
			req          bridge.JoinRequest
			audio, video bridge.TrackState
			want         []int64
		}{
			"speaker":       {want: []int64{1, 2, 3}},
			"listener":      {req: bridge.JoinRequest{Grant: bridge.Grant{Role: bridge.Listener}}},
			"telephone":     {req: bridge.JoinRequest{Kind: bridge.Phone}, want: []int64{1}},
			"NkMEDIA":       {req: bridge.JoinRequest{Dialect: "nkmedia"}, want: []int64{1, 2}},
			"no screen":     {req: bridge.JoinRequest{Grant: bridge.Grant{Without: bridge.PublishScreen}}, want: []int64{1, 2}},
			"no camera":     {audio: bridge.Live, want: []int64{1, 3}},
			"no microphone": {video: bridge.Live, want: []int64{2, 3}},
			"muted":         {audio: bridge.Muted, video: bridge.Muted, want: []int64{1, 2, 3}},
		} {
			c.req.Room = "c-1"
			g := w.Join(c.req)
			if c.audio != bridge.Absent || c.video != bridge.Absent {
				g.Share(bridge.Camera, c.audio, c.video)
			}
			g.Events()
			if got := ann.party(g.At.Self.ID.String()).Capabilities.ClientCapabilities; !slices.Equal(got, c.want) {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		}
		id := w.Join(bridge.JoinRequest{Room: "c-1"}).At.Self.ID.String()
		var r rose.ConfigurePublishingResult
		ann.call(rose.OpConfigurePublishing, &rose.ConfigurePublishingArgument{
			SessionToken: ann.me.SessionToken, PartyID: &id, Media: []rose.MediaSetting{{MediaType: rose.MediaVideo, Enabled: new(false)}},
		}, &r)
		if got := r.Party.Capabilities.ClientCapabilities; !slices.Equal(got, []int64{1, 3}) {
			t.Errorf("after the camera was forbidden: got %v, want [1 3]", got)
		}
	})
}
