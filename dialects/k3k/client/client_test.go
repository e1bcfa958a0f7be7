package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

// world is a node with the k3k dialect and in-memory connections. Its peer connections connect as soon as they are
// negotiated.
type world struct {
	*dialecttest.World
}

// issuer accepts a user's name as the token.
type issuer struct{}

func (issuer) Issuer() (name, url string) { return "test", "" }

func (issuer) ByIDToken(_ context.Context, token bridge.Secret) (bridge.Principal, error) {
	name := string(token)
	return bridge.Principal{User: bridge.UserID("test:" + name), Name: name, Profile: &bridge.Profile{Nickname: name}}, nil
}

func (i issuer) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	return i.ByIDToken(ctx, token)
}

// inWorld runs f in virtual time, with a node that has an SQLite store.
func inWorld(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	url := "sqlite:" + t.TempDir() + "/k3k.db"
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: url, Key: dialecttest.Key})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{World: dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects, w.Env.Store, w.Env.Login = true, db, issuer{}
		w.Open(k3k.New())
		f(t, w)
		if err := errors.Join(w.Close(), db.Close()); err != nil {
			t.Error(err)
		}
	})
}

// rest returns a REST client for a user, or for a guest if token is empty.
func (w *world) rest(token string) client.REST {
	return client.REST{Base: "http://k3k.test", Token: token, HTTP: dialecttest.HTTPClient(w.Local)}
}

// meet creates a room and returns an invite to it.
func (w *world) meet(password string) client.Place {
	w.T.Helper()
	r := w.rest("ann")
	if err := r.Login(w.T.Context(), "ann"); err != nil {
		w.T.Fatal(err)
	}
	p, err := r.Meet(w.T.Context(), "Meeting", password)
	if err != nil {
		w.T.Fatal(err)
	}
	return p
}

// testClient is a client with its name and its node.
type testClient struct {
	*client.Client
	w    *world
	name string
}

func (w *world) join(p client.Pass, name string, change func(*client.Config)) *testClient {
	w.T.Helper()
	s := &testClient{w: w, name: name}
	cfg := client.Config{
		URL: "ws://k3k.test/signaling", Name: name,
		Dialer: dialecttest.Dialer(w.Local),
		Peers:  func(context.Context, client.Session, bool) (client.Negotiator, error) { return &fakePeer{w: w}, nil },
	}
	if change != nil {
		change(&cfg)
	}
	var err error
	if s.Client, err = client.Join(w.T.Context(), cfg, p); err != nil {
		w.T.Fatal(err)
	}
	return s
}

// guest joins with an invite code.
func (w *world) guest(at client.Place, name string, change func(*client.Config)) *testClient {
	w.T.Helper()
	p, err := w.rest("").StartInvited(w.T.Context(), at.Invite, "", "")
	if err != nil {
		w.T.Fatal(err)
	}
	return w.join(p, name, change)
}

func web(c *client.Config) { c.Web, c.Protocol = true, client.LaterProtocol }

// fakePeer is a Negotiator without media.
type fakePeer struct{ w *world }

func (s *fakePeer) Offer(context.Context) (string, error) {
	return transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv"}.Offer(), nil
}

// Accept simulates the arrival of the published packets at the server.
func (s *fakePeer) Accept(_ context.Context, answer string) error {
	for _, p := range s.w.Engine.Peers() {
		if raw := p.ID().Array(); strings.Contains(answer, fmt.Sprintf("a=ice-pwd:%x\r\n", raw)) {
			for _, pub := range p.Receives() {
				p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Audio, Live: true})
				p.Fire(bridge.PeerTrack{Pub: pub, Track: bridge.Video, Live: true})
			}
		}
	}
	return nil
}

func (s *fakePeer) Answer(_ context.Context, offer string) (string, error) {
	return transcript.Wish{Type: "answer"}.Answer(offer)
}

func (s *fakePeer) Close() error { return nil }

// subscriptions returns the number of streams that the client receives on negotiated peer connections.
func (s *testClient) subscriptions() (n int) {
	me, err := s.Self(s.w.T.Context())
	if err != nil {
		s.w.T.Fatal(err)
	}
	for _, p := range s.w.Engine.Peers() {
		if p.Config.Owner.String() == me.ID && !p.Closed() && p.Remote() != "" {
			n += len(p.Sends())
		}
	}
	return n
}

func all() client.State { return client.State{Audio: true, Video: true} }

// TestConcurrentJoins checks that five clients that join concurrently all receive all streams, although Mustang
// loses listeners when two negotiations overlap (PROTOCOL.md 13.1).
func TestConcurrentJoins(t *testing.T) {
	for name, habit := range map[string]func(*client.Config){"mustang": nil, "web": web} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				at := w.meet("")
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				seats := make([]*testClient, 5)
				for i := range seats {
					seats[i] = w.guest(at, fmt.Sprint("g", i), habit)
				}
				published := make(chan error)
				for _, s := range seats {
					go func() { published <- s.Publish(ctx, "video", all()) }()
				}
				for range seats {
					if err := <-published; err != nil {
						t.Errorf("publish: %v", err)
					}
				}
				time.Sleep(30 * time.Second) // synctest
				synctest.Wait()
				for _, s := range seats {
					if n := s.subscriptions(); n != len(seats)-1 {
						t.Errorf("%s receives %d streams, want %d", s.name, n, len(seats)-1)
					}
				}
				for _, s := range seats {
					s.Close()
				}
			})
		})
	}
}

// TestLateJoiner checks that a client that joins a room with publishers receives all streams and can publish.
func TestLateJoiner(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at := w.meet("")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var seats []*testClient
		for i := range 4 {
			s := w.guest(at, fmt.Sprint("g", i), nil)
			if err := s.Publish(ctx, "video", all()); err != nil {
				t.Fatalf("%s: %v", s.name, err)
			}
			seats = append(seats, s)
		}
		time.Sleep(10 * time.Second) // synctest
		for _, s := range seats {
			if n := s.subscriptions(); n != 3 {
				t.Errorf("%s receives %d streams, want 3", s.name, n)
			}
		}
		// One client unpublishes and publishes again. No client may keep a frozen duplicate.
		if err := seats[0].Unpublish(ctx, "video"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // synctest
		if err := seats[0].Publish(ctx, "video", all()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // synctest
		for _, s := range seats {
			log, err := s.Log(ctx)
			if err != nil {
				t.Fatal(err)
			}
			if i := slices.IndexFunc(log, func(m client.Message) bool { return m.Name == "error" }); i >= 0 {
				t.Errorf("%s received an error: %s", s.name, log[i].Raw)
			}
			if n := s.subscriptions(); n != 3 {
				t.Errorf("%s receives %d streams after a camera was republished, want 3", s.name, n)
			}
		}
		for _, s := range seats {
			if err := s.Leave(ctx); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestTalkAndModerate(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at := w.meet("pw")
		ctx := t.Context()
		pass, err := w.rest("ann").Start(ctx, at.Room, "")
		if err != nil {
			t.Fatal(err)
		}
		owner := w.join(pass, "Ann", nil)
		if _, err := w.rest("").StartInvited(ctx, at.Invite, "", ""); !refusedWith(err, http.StatusUnauthorized, "wrong_room_password") {
			t.Errorf("start without the password: got %v, want wrong_room_password", err)
		}
		if pass, err = w.rest("").StartInvited(ctx, at.Invite, "pw", ""); err != nil {
			t.Fatal(err)
		}
		guest := w.join(pass, "Gus", web)
		if err := guest.Say(ctx, "", "hello"); err != nil {
			t.Fatal(err)
		}
		m, err := owner.Wait(ctx, func(m client.Message) bool { return m.Name == "message_sent" })
		if err != nil || m.Content != "hello" || m.Scope != "global" {
			t.Errorf("%+v, %v", m, err)
		}
		if err := owner.Say(ctx, m.Source, "psst"); err != nil {
			t.Fatal(err)
		}
		if m, err = guest.Wait(ctx, func(m client.Message) bool { return m.Scope == "private" }); err != nil || m.Content != "psst" {
			t.Errorf("%+v, %v", m, err)
		}
		people, err := owner.People(ctx)
		if err != nil || len(people) != 1 || people[0].Control.Name != "Gus" {
			t.Fatalf("%+v, %v", people, err)
		}
		if err := owner.Kick(ctx, people[0].ID); err != nil {
			t.Fatal(err)
		}
		if m, err = guest.Wait(ctx, func(m client.Message) bool { return m.Name == client.Disconnected }); err != nil || m.Code != 1000 {
			t.Errorf("%+v, %v", m, err)
		}
		time.Sleep(time.Second) // synctest: the server notices that it is gone
		// The resumption token restores the participant ID.
		if pass, err = w.rest("").StartInvited(ctx, at.Invite, "pw", pass.Resumption); err != nil {
			t.Fatal(err)
		}
		again := w.join(pass, "Gus", nil)
		if me, err := again.Self(ctx); err != nil || me.ID != people[0].ID {
			t.Errorf("%+v, %v; want %s", me, err, people[0].ID)
		}
		if _, err := w.rest("").StartInvited(ctx, at.Invite, "", pass.Resumption); err != nil {
			t.Errorf("resuming an open session without the password: %v", err)
		}
		if _, err := w.rest("").Named(ctx, "demo"); err != nil {
			t.Error(err)
		}
		guest.Close()
		again.Close()
		owner.Close()
		if err := owner.Say(ctx, "", "x"); !errors.Is(err, client.ErrClosed) {
			t.Errorf("Say after Close: got %v, want ErrClosed", err)
		}
	})
}

func refusedWith(err error, status int, code string) bool {
	r, ok := errors.AsType[*client.Refusal](err)
	return ok && r.Status == status && r.Code == code
}

func TestRefused(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at := w.meet("")
		if _, err := w.rest("ben").Start(t.Context(), at.Room, ""); !refusedWith(err, http.StatusUnauthorized, "unknown_sub") {
			t.Errorf("%v", err)
		}
		cfg := client.Config{URL: "ws://k3k.test/signaling", Dialer: &websocket.Dialer{
			NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Local.Dial(ctx) },
		}}
		if _, err := client.Join(t.Context(), cfg, client.Pass{Ticket: "x"}); err == nil {
			t.Error("an invalid ticket was accepted")
		}
	})
}

func TestPublishWithoutPeersFails(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		ann := w.guest(w.meet(""), "Ann", func(c *client.Config) { c.Peers = nil })
		defer ann.Close()
		if err := ann.Publish(t.Context(), "video", client.State{}); err == nil {
			t.Error("a client without media has published")
		}
	})
}
