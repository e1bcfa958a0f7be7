package guards

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects"
	"dragoman/dialects/sip"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/memnet"
)

// callerEffects lists what a caller achieves who enters the PIN and presses the keys to unmute and to raise the hand.
type callerEffects struct{ inside, hears, speaks, raisesHand bool }

// callerRule is a room with a rule. before applies it before the call, and after to the caller.
type callerRule struct {
	spec   bridge.Spec
	before bridge.Command
	after  func(bridge.ParticipantID) bridge.Command
	want   callerEffects
}

// TestCallers checks the rules of a room against a telephone, which has keys instead of requests.
func TestCallers(t *testing.T) {
	without := func(p bridge.Permissions) func(bridge.ParticipantID) bridge.Command {
		return func(id bridge.ParticipantID) bridge.Command { return bridge.Permit{Target: id, Remove: p} }
	}
	for name, rule := range map[string]callerRule{
		"no rule":         {want: callerEffects{true, true, true, true}},
		"locked":          {before: bridge.Lock{On: true}},
		"full":            {before: bridge.SetMax{Max: 1}},
		"waiting room":    {before: bridge.SetWaitingRoom{On: true}},
		"accounts only":   {spec: bridge.Spec{Users: true}},
		"listeners":       {spec: bridge.Spec{Settings: bridge.Settings{Default: bridge.Listener}}, want: callerEffects{true, true, false, true}},
		"no hands":        {before: bridge.AllowHands{}, want: callerEffects{true, true, true, false}},
		"no PublishAudio": {after: without(bridge.PublishAudio), want: callerEffects{true, true, false, true}},
		"no Subscribing":  {after: without(bridge.Subscribing), want: callerEffects{true, false, true, true}},
		"no RaisingHand":  {after: without(bridge.RaisingHand), want: callerEffects{true, true, true, false}},
		"force-muted":     {after: func(bridge.ParticipantID) bridge.Command { return bridge.Mute{Force: true} }, want: callerEffects{true, true, false, true}},
		"no microphones":  {before: bridge.DisableMicrophones{}, want: callerEffects{true, true, false, true}},
		"microphones again": {
			before: bridge.DisableMicrophones{}, after: func(bridge.ParticipantID) bridge.Command { return bridge.EnableMicrophones{} },
			want: callerEffects{true, true, true, true},
		},
		"sent to wait": {after: func(id bridge.ParticipantID) bridge.Command { return bridge.SendToWaiting{Target: id} }},
		"kicked":       {after: func(id bridge.ParticipantID) bridge.Command { return bridge.Kick{Target: id} }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := callInto(t, rule); got != rule.want {
					t.Errorf("got %+v, want %+v", got, rule.want)
				}
			})
		})
	}
}

func callInto(t *testing.T, rule callerRule) (got callerEffects) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
	}
	ctx, engine, at := t.Context(), &bridgetest.Media{}, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5060}
	rooms, listener := bridge.NewLocal(bridge.LocalConfig{Media: engine}), memnet.NewListener(at, 1)
	defer rooms.Close(ctx)
	server, err := sip.Start(sip.Config{
		TCP: listener, Address: func(a netip.Addr) netip.Addr { return a }, Draining: func() bool { return false }, StartMuted: true,
		Trunks: []sip.Trunk{{Networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}}, MaxCalls: 1, MaxDuration: time.Hour,
	}, dialects.Env{Host: rooms, Gate: &dialecttest.Gate{}, Store: &siptest.Store{Room: "r"}, Log: slog.New(slog.DiscardHandler)})
	check(err)
	defer server.Close()
	moderator, err := rooms.Join(ctx, bridge.JoinRequest{Room: "r", Create: &rule.spec, Grant: bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}})
	check(err)
	check(moderator.Do(ctx, bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}}))
	if rule.before != nil {
		check(moderator.Do(ctx, rule.before))
	}
	near, far := memnet.Pipe(at, at, 1<<16, func() bool { return true })
	check(listener.Offer(ctx, far))
	phone := siptest.NewPhone(t, near, "+49301234567", siptest.ID)
	phone.Call()
	phone.Press(siptest.PIN)
	synctest.Wait()
	if rule.after != nil {
		check(moderator.Do(ctx, rule.after(engine.Peers()[0].Config.Owner)))
	}
	for _, p := range engine.Peers() {
		p.Press("12")
		synctest.Wait()
		got.hears = got.hears || !p.Closed() && len(p.Sends()) > 0
	}
	observer, err := rooms.Join(ctx, bridge.JoinRequest{Room: "r", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
	check(err)
	for _, p := range observer.At.Participants {
		if p.Kind == bridge.Phone {
			got.inside, got.raisesHand = true, !p.Hand.IsZero()
			got.speaks = slices.ContainsFunc(observer.At.Publications, func(o bridge.Publication) bool { return o.Owner == p.ID && o.Audio == bridge.Live })
		}
	}
	return got
}
