package nkmedia_test

import (
	"context"
	"fmt"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects/nkmedia"
	"dragoman/e2e/dialecttest"
)

// world is a node with the NkMEDIA dialect.
type world struct{ *dialecttest.Stage }

// admit refuses eve and the password "wrong". Rita may only listen.
func admit(c bridge.Credentials) (bridge.Principal, error) {
	switch {
	case c.User == "eve" || c.Secret == "wrong":
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "no")
	case c.User == "busy":
		return bridge.Principal{}, bridge.Errorf(bridge.TooMany, "later")
	case c.User == "rita":
		return bridge.Principal{User: "test:rita", Role: bridge.Listener}, nil
	}
	return bridge.Principal{User: bridge.UserID("test:" + c.User)}, nil
}

func newWorld(t testing.TB) *world {
	w := &world{dialecttest.NewStage(dialecttest.New(t, dialecttest.Options{Check: checkSchema}))}
	w.Env.Dev, w.Gate.Decide = true, admit
	w.configure(nil)
	w.Script.BeforeJoin = func(_ dialecttest.Act, req *bridge.JoinRequest) { req.Create.KeepChat = 10 }
	w.Script.Reply = func(g *dialecttest.Guest, _ any) any { // session IDs are derived from these IDs
		if g == nil {
			return struct{}{}
		}
		return map[string]any{"id": g.At.Self.ID, "camera": g.Streams["camera"], "screen": g.Streams["screen"]}
	}
	w.Probes["is"] = func(p *bridgetest.Peer) string { return map[bool]string{true: "closed", false: "open"}[p.Closed()] }
	w.Probes["wish"] = func(p *bridgetest.Peer) string {
		wish, _ := p.Wish(p.Sends()[0])
		return fmt.Sprintf("audio=%v video=%v", !wish.Silent, !wish.NoMore)
	}
	return w
}

// configure changes the dialect's configuration. The user ctl is always a controller.
func (w *world) configure(change func(*nkmedia.Config)) {
	w.Env.Config = dialecttest.Section(change, func(c *nkmedia.Config) { c.Controllers = []string{"ctl"} })
}

func (w *world) open() *world {
	w.Open(nkmedia.New())
	return w
}

// Answered implements transcript.Stage. It skips events that repeat a client's own answer.
func (w *world) Answered(ctx context.Context, who, answer string) error {
	if w.PeerOf(answer) == nil {
		return nil
	}
	return w.Stage.Answered(ctx, who, answer)
}
