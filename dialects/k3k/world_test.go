package k3k_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

// world is a node with the k3k dialect and an in-memory store.
type world struct {
	*dialecttest.Stage
	store *memory
}

// issuer accepts a user's name as the token, and derives the mail address and the profile from it.
type issuer struct{}

func (issuer) Issuer() (name, url string) { return "test", "https://login.example.org" }

func (issuer) ByIDToken(_ context.Context, token bridge.Secret) (bridge.Principal, error) {
	name, _, _ := strings.Cut(string(token), "@")
	switch token {
	case "bad", "":
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "invalid token")
	case "poor":
		return bridge.Principal{}, bridge.Errorf(bridge.BadRequest, "there is no given_name")
	case "down":
		return bridge.Principal{}, bridge.Errorf(bridge.Unavailable, "the identity provider is unreachable")
	}
	first := strings.ToUpper(name[:1]) + name[1:]
	return bridge.Principal{
		User: bridge.UserID("test:" + name), Name: first,
		Profile: &bridge.Profile{
			Mail: name + "@example.org", MailVerified: true, First: first, Last: "Lee", Groups: []string{"/staff"},
		},
	}, nil
}

// ByAccessToken accepts the same tokens. Only "wes" has all the claims of a login.
func (i issuer) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	g, err := i.ByIDToken(ctx, token)
	g.Complete = token == "wes"
	if token == "gateway" {
		g.Roles = []string{"opentalk-call-in"}
	}
	return g, err
}

func newWorld(t testing.TB) *world { return newWorldOn(t, nil) }

func newWorldOn(t testing.TB, rooms dialecttest.Topology) *world {
	store := newMemory()
	w := &world{dialecttest.NewStage(dialecttest.New(t, dialecttest.Options{
		Topology: rooms, Rooms: bridge.LocalConfig{Invite: persist.CheckInvite(store.Invites().Get)}, Check: checkSchema,
	})), store}
	w.Env.Store, w.Env.Login = store, issuer{}
	w.Script.BeforeJoin = func(_ dialecttest.Act, req *bridge.JoinRequest) {
		req.Grant.Kind = bridge.GrantInvitation
		if r, err := store.Rooms().Get(context.Background(), req.Room); err == nil {
			req.Create, req.Secret = &r.Spec, r.Spec.Secrets[req.Grant.Role]
		}
	}
	w.Probes["wish"] = func(p *bridgetest.Peer) string { // the layer that the client prefers
		wish, _ := p.Wish(p.Sends()[0])
		if wish.NoMore {
			return "none"
		}
		return cmp.Or(wish.RID, "best")
	}
	return w
}

func (w *world) open() *world {
	w.Open(k3k.New())
	return w
}

func (w *world) configure(change func(*k3k.Config)) { w.Env.Config = dialecttest.Section(change) }

// inWorld runs f in virtual time, with a node whose configuration change has modified.
func inWorld(t *testing.T, change func(*k3k.Config), f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.configure(change)
		w.open()
		defer w.Close()
		f(t, w)
	})
}

// rest returns a REST client for the node. An empty token makes it a guest.
func (w *world) rest(token bridge.Secret) client.REST {
	return client.REST{Base: "http://k3k.test", Token: string(token), HTTP: dialecttest.HTTPClient(w)}
}

// codeOf returns the REST error code of err, or "".
func codeOf(err error) string {
	if r, ok := errors.AsType[*client.Refusal](err); ok {
		return r.Code
	}
	return ""
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
