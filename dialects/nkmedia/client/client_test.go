package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/nkmedia"
	"dragoman/dialects/nkmedia/client"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

// world is a node with the NkMEDIA dialect and in-memory connections. Its peer connections connect as soon as they
// are negotiated.
type world struct {
	*dialecttest.World

	mu    sync.Mutex
	peers []*fakePeer
}

func admit(c bridge.Credentials) (bridge.Principal, error) {
	if c.Secret == "wrong" {
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "no")
	}
	return bridge.Principal{User: bridge.UserID("test:" + c.User)}, nil
}

// inWorld runs a test in virtual time, once for each kind of client.
func inWorld(t *testing.T, f func(t *testing.T, w *world, cfg client.Config)) {
	t.Helper()
	for _, web := range []bool{false, true} {
		t.Run(fmt.Sprintf("web %v", web), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{World: dialecttest.New(t, dialecttest.Options{})}
				w.Engine.Connects, w.Env.Dev, w.Gate.Decide = true, true, admit
				w.Open(nkmedia.New())
				f(t, w, client.Config{
					URL: "ws://nkmedia.test/nkapi/ws", Web: web, Peers: w.peer,
					Dialer: dialecttest.Dialer(w.Local),
				})
				if err := w.Close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// fakePeer is a Negotiator without media.
type fakePeer struct {
	use      client.Use
	accepted string
	fail     error
	closed   bool
}

func (w *world) peer(_ context.Context, u client.Use) (client.Negotiator, error) {
	return w.newFakePeer(u, nil), nil
}

func (w *world) newFakePeer(u client.Use, fail error) *fakePeer {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &fakePeer{use: u, fail: fail}
	w.peers = append(w.peers, s)
	return s
}

func (s *fakePeer) Offer(context.Context) (string, error) {
	return transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv"}.Offer(), s.fail
}

func (s *fakePeer) Accept(_ context.Context, answer string) error {
	s.accepted = answer
	return s.fail
}

func (s *fakePeer) Answer(_ context.Context, offer string) (string, error) {
	if s.fail != nil {
		return "", s.fail
	}
	return transcript.Wish{Type: "answer"}.Answer(offer)
}

func (s *fakePeer) Close() error {
	s.closed = true
	return nil
}

func (w *world) join(cfg client.Config, t client.Ticket) *client.Client {
	w.T.Helper()
	if t.Pass == "" {
		t.Pass = "s"
	}
	c, err := client.Join(w.T.Context(), cfg, t)
	if err != nil {
		w.T.Fatal(err)
	}
	return c
}

// waitFor waits for an event.
func waitFor(t *testing.T, c *client.Client, kind string, match func(client.Event) bool) client.Event {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	e, err := c.Wait(ctx, func(e client.Event) bool { return e.Type == kind && (match == nil || match(e)) })
	if err != nil {
		log, _ := c.Log(t.Context())
		t.Fatalf("no %s event: %v; log: %+v", kind, err, log)
	}
	return e
}

func about(user string) func(client.Event) bool {
	return func(e client.Event) bool { return e.Member.User == user }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestMeeting checks that two clients can publish, listen to each other, chat and leave.
func TestMeeting(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, cfg client.Config) {
		ctx := t.Context()
		ann := w.join(cfg, client.Ticket{Conf: "x", User: "ann", Create: true})
		id, err := ann.Publish(ctx, nil)
		must(t, err)
		bob := w.join(cfg, client.Ticket{Conf: "x", User: "bob", Create: true})
		waitFor(t, bob, client.Present, about("ann"))
		heard := waitFor(t, bob, client.Listening, about("ann"))
		if heard.Member.ID != id || heard.Session == "" {
			t.Errorf("bob listens to %+v", heard)
		}
		_, err = bob.Publish(ctx, map[string]any{"mute_video": true})
		must(t, err)
		waitFor(t, ann, client.Listening, about("bob"))
		waitFor(t, ann, "started_member", func(e client.Event) bool { return e.Member.Role == client.Listener && e.Member.User == "bob" })
		must(t, bob.Say(ctx, "hello"))
		if e := waitFor(t, ann, "msglog_new_msg", about("bob")); e.Text != "hello" || e.Subclass != "conf" {
			t.Errorf("ann received the wrong message: %+v", e)
		}
		muted, most := true, 100_000
		must(t, ann.Update(ctx, id, &muted, &muted, &most))
		synctest.Wait()
		peer := w.Engine.Peers()[0]
		if pub := peer.Receives()[0]; w.Engine.Open(pub, bridge.Audio) || w.Engine.Open(pub, bridge.Video) || peer.MaxBitrate() != most {
			t.Errorf("ann is not muted, or her bitrate limit %d is wrong", peer.MaxBitrate())
		}
		members, err := ann.Members(ctx)
		must(t, err)
		if len(members) != 4 || members[0].User != "ann" || members[3].User != "bob" {
			t.Errorf("the members are %+v", members)
		}
		must(t, ann.Leave(ctx))
		waitFor(t, bob, "stopped_member", about("ann"))
		synctest.Wait()
		open := 0
		for _, s := range w.peers {
			if !s.closed {
				open++
			}
		}
		if open != 1 {
			t.Errorf("%d peer connections are open, want only bob's publisher", open)
		}
		must(t, bob.EndConf(ctx))
		waitFor(t, bob, "destroyed", func(e client.Event) bool { return e.Subclass == "conf" && e.Code == 100012 })
		bob.Close()
		if _, err := bob.Log(ctx); err != nil {
			t.Error(err)
		}
		if err := bob.Say(ctx, "x"); !errors.Is(err, client.ErrClosed) {
			t.Errorf("Say after Close: got %v, want ErrClosed", err)
		}
	})
}

// TestForeign checks that the client listens to the camera and the screen of a participant of another dialect.
func TestForeign(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, cfg client.Config) {
		s, err := w.Rooms.Join(t.Context(), bridge.JoinRequest{Room: "x", Create: &bridge.Spec{}, Name: "Zed", Dialect: "other"})
		must(t, err)
		ann := w.join(cfg, client.Ticket{Conf: "x", User: "ann"})
		for _, src := range []bridge.Source{bridge.Camera, bridge.Screen} {
			pub := bridge.Publication{ID: bridge.NewPublicationID(), Source: src, Audio: bridge.Live, Video: bridge.Live}
			must(t, s.Do(t.Context(), bridge.Publish{Publication: pub}))
			waitFor(t, ann, client.Listening, func(e client.Event) bool {
				return e.Member.User == "Zed" && strings.HasSuffix(e.Member.ID, pub.ID.String())
			})
		}
		must(t, s.Leave(t.Context(), bridge.ByWish))
		waitFor(t, ann, "destroyed", func(e client.Event) bool { return e.Subclass == "session" && e.Code == 304006 })
		ann.Kill()
		<-ann.Done()
	})
}

// TestRefusals checks that error responses are returned with the server's code and text.
func TestRefusals(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, cfg client.Config) {
		refused := func(what string, err error, code int) {
			t.Helper()
			r, ok := errors.AsType[*client.Refusal](err)
			if !ok || r.Code != code || r.Text == "" || !strings.Contains(r.Error(), r.Request) {
				t.Errorf("%s: %v, want %d", what, err, code)
			}
		}
		_, err := client.Join(t.Context(), cfg, client.Ticket{Conf: "x", User: "ann", Pass: "wrong"})
		refused("a wrong password", err, client.Unauthorized)
		_, err = client.Join(t.Context(), cfg, client.Ticket{Conf: "none", User: "ann", Pass: "s"})
		refused("no conference", err, 304001)
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "s", Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "p", bridge.Listener: "q"}}))
		_, err = client.Join(t.Context(), cfg, client.Ticket{Conf: "s", User: "ann", Pass: "s", Password: "no"})
		refused("a wrong password of the room", err, client.Unauthorized)
		ann := w.join(cfg, client.Ticket{Conf: "s", User: "ann", Password: "p", Session: "device"})
		_, err = ann.Publish(t.Context(), map[string]any{"type": "proxy"})
		refused("an unimplemented session type", err, 100006)
		_, err = ann.Publish(t.Context(), nil)
		must(t, err)
		_, err = client.Join(t.Context(), cfg, client.Ticket{Conf: "s", User: "bob", Pass: "s", Session: "device"})
		refused("a session id that is taken", err, 100034)
		cfg.Peers = nil
		deaf := w.join(cfg, client.Ticket{Conf: "s", User: "deaf", Password: "p"})
		if _, err := deaf.Publish(t.Context(), nil); err == nil {
			t.Error("Publish succeeded without Config.Peers")
		}
		deaf.Close()
		ann.Close()
		cfg.URL = "ws://nkmedia.test:1/"
		cfg.Dialer = &websocket.Dialer{NetDialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }}
		if _, err := client.Join(t.Context(), cfg, client.Ticket{}); err == nil {
			t.Error("Join succeeded although dialing failed")
		}
	})
}

// TestUnresponsiveClient checks that a client that does not respond is disconnected after five seconds, and that
// other clients are not affected.
func TestUnresponsiveClient(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, cfg client.Config) {
		ann := w.join(cfg, client.Ticket{Conf: "x", User: "ann", Create: true})
		deaf := cfg
		deaf.Mute = true
		start := time.Now()
		bob := w.join(deaf, client.Ticket{Conf: "x", User: "bob"})
		e := waitFor(t, bob, client.Disconnected, nil)
		if took := time.Since(start); e.Code != websocket.CloseNormalClosure || took < 4900*time.Millisecond || took > 5100*time.Millisecond {
			t.Errorf("closed with code %d after %v, want 1000 after 5s", e.Code, took)
		}
		bob.Close()
		time.Sleep(10 * time.Minute) // in a synctest bubble
		if _, err := ann.Publish(t.Context(), map[string]any{"create_conf": true}); err != nil {
			t.Errorf("the other client could not publish: %v", err)
		}
		ann.Close()
	})
}

// TestMediaFailure checks that a client reports a failure of its media and stays connected.
func TestMediaFailure(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world, cfg client.Config) {
		ann := w.join(cfg, client.Ticket{Conf: "x", User: "ann", Create: true})
		_, err := ann.Publish(t.Context(), nil)
		must(t, err)
		broken := errors.New("no camera")
		bad := cfg
		bad.Peers = func(_ context.Context, u client.Use) (client.Negotiator, error) {
			return w.newFakePeer(u, broken), nil
		}
		bob := w.join(bad, client.Ticket{Conf: "x", User: "bob"})
		waitFor(t, bob, client.Failed, func(e client.Event) bool { return e.Member.User == "ann" && e.Text == "no camera" })
		if _, err := bob.Publish(t.Context(), nil); !errors.Is(err, broken) {
			t.Errorf("publish: %v", err)
		}
		bad.Peers = func(context.Context, client.Use) (client.Negotiator, error) { return nil, broken }
		cid := w.join(bad, client.Ticket{Conf: "x", User: "cid"})
		waitFor(t, cid, client.Failed, about("ann"))
		if _, err := cid.Publish(t.Context(), nil); !errors.Is(err, broken) {
			t.Errorf("publish: %v", err)
		}
		blind := cfg
		blind.Blind = true
		dan := w.join(blind, client.Ticket{Conf: "x", User: "dan"})
		must(t, dan.Say(t.Context(), "hi"))
		waitFor(t, ann, "msglog_new_msg", about("dan"))
		for _, c := range []*client.Client{bob, cid, dan, ann} {
			c.Close()
		}
		synctest.Wait()
		if i := slices.IndexFunc(w.peers, func(s *fakePeer) bool { return !s.closed }); i >= 0 {
			t.Errorf("a peer connection is still open: %+v", w.peers[i].use)
		}
	})
}
