package client_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/client"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

// world is an in-memory test node.
type world struct{ *dialecttest.World }

func inBubble(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: "sqlite:" + filepath.Join(dir, "store.db"), Key: dialecttest.Key})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{World: dialecttest.New(t, dialecttest.Options{})}
		w.Env.Gate, w.Env.Dev, w.Env.Store = gate.AllowAll{}, true, db
		w.Open(asn.New())
		f(t, w)
		if err := w.Close(); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
}

func (w *world) config(e rose.Encoding, d *fakePeers) client.Config {
	c := client.Config{
		URL: "ws://dragoman.test/ws", Encoding: e,
		Dialer: dialecttest.Dialer(w.Local),
	}
	if d != nil {
		c.Peers = d.peer
	}
	return c
}

func (w *world) token(user string) bridge.Secret {
	w.T.Helper()
	h := dialecttest.HTTPClient(w.Local)
	token, err := client.Token(w.T.Context(), h, "http://dragoman.test", user, "any", "")
	if err != nil {
		w.T.Fatal(err)
	}
	return token
}

// fakePeers creates peer connections without media, and records them.
type fakePeers struct {
	mu    sync.Mutex
	peers []*fakePeer
}

type fakePeer struct {
	use         client.Use
	onCandidate func(text, mid string, index int)
	mu          sync.Mutex
	calls       []string // the calls made on it
}

func (d *fakePeers) peer(_ context.Context, u client.Use) (client.Negotiator, error) {
	s := &fakePeer{use: u}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.peers = append(d.peers, s)
	return s, nil
}

// callsFor returns the calls made on the peer connections for a use. They are sorted, because candidates arrive in
// no fixed order.
func (d *fakePeers) callsFor(u client.Use) (all []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.peers {
		if s.use == u {
			s.mu.Lock()
			all = append(all, s.calls...)
			s.mu.Unlock()
		}
	}
	slices.Sort(all)
	return all
}

func (s *fakePeer) record(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, what)
}

func (s *fakePeer) OnCandidate(f func(text, mid string, index int)) { s.onCandidate = f }

func (s *fakePeer) Offer(_ context.Context, m client.Media) (string, []rose.MediaSection, error) {
	s.record("offer")
	w := transcript.Wish{Type: "offer", Audio: "inactive", Video: "inactive", Stream: "s"}
	sections := []rose.MediaSection{{SDPMid: "0", MediaType: rose.MediaAudio}, {SDPMid: "1", MediaType: rose.MediaVideo}}
	if m.Audio {
		w.Audio = "sendonly"
	}
	if m.Video || m.Screen {
		w.Video = "sendonly"
	}
	if m.Screen {
		sections[1].MediaType = rose.MediaScreen
	}
	s.onCandidate("candidate:1 1 udp 1 192.0.2.1 5 typ host", "0", 0)
	s.onCandidate("", "", 0)
	return w.Offer(), sections, nil
}

func (s *fakePeer) Accept(context.Context, string) error { s.record("accept"); return nil }

func (s *fakePeer) Answer(_ context.Context, offer string) (string, error) {
	kinds := strings.Count(offer, "a=sendonly")
	s.record("answer " + strings.Repeat("+", kinds))
	return transcript.Wish{Type: "answer"}.Answer(offer)
}

func (s *fakePeer) AddCandidate(text, _ string, _ int) error { s.record("candidate"); return nil }

// Close delivers one more candidate and waits for the callback, as a real peer connection can.
func (s *fakePeer) Close() {
	s.onCandidate("candidate:2 1 udp 1 192.0.2.2 5 typ host", "0", 0)
	s.record("close")
}

func is(name string, match func(rose.Value) bool) func(client.Event) bool {
	return func(e client.Event) bool { return e.Name == name && (match == nil || match(e.Argument)) }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wait(t *testing.T, c *client.Client, match func(client.Event) bool) client.Event {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	e, err := c.Wait(ctx, match)
	if err != nil {
		log, _ := c.Log(t.Context())
		t.Fatalf("%v after %+v", err, log)
	}
	return e
}

// TestMeeting checks that clients with different encodings meet and subscribe to each other's media automatically.
func TestMeeting(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var da, db fakePeers
		a, err := client.Join(t.Context(), w.config(rose.JSON, &da), client.Ticket{Conference: "c", Name: "Ann", Token: w.token("ann")})
		must(t, err)
		b, err := client.Join(t.Context(), w.config(rose.BER, &db), client.Ticket{Conference: "c", Name: "Bob", Properties: []rose.StringPair{{Key: "k", Value: "v"}}})
		must(t, err)
		ann, err := a.Self(t.Context())
		must(t, err)
		bob, err := b.Self(t.Context())
		must(t, err)
		if ann.Role != rose.RoleModerator || bob.Role != rose.RoleUser || bob.Contact.DisplayName != "Bob" {
			t.Errorf("%+v, %+v", ann, bob)
		}
		wait(t, a, is("asnPartyAdded", nil))
		must(t, b.Publish(t.Context(), client.Media{Audio: true}))
		wait(t, a, is(client.Negotiated, nil))
		must(t, b.Publish(t.Context(), client.Media{Audio: true, Video: true}))
		wait(t, a, is("asnSDPOffer", func(v rose.Value) bool { return len(v.(*rose.SDPOfferArgument).Sections) == 2 }))
		synctest.Wait()
		if got := da.callsFor(client.Use{Party: bob.PartyID}); !slices.Equal(got, []string{"answer +", "answer ++", "candidate"}) {
			t.Errorf("wrong calls on the subscription: %v", got)
		}
		if got := db.callsFor(client.Use{Publish: true}); !slices.Equal(got, []string{"accept", "accept", "candidate", "offer", "offer"}) {
			t.Errorf("wrong calls on the publishing peer connection: %v", got)
		}
		if m, err := b.Published(t.Context()); err != nil || m != (client.Media{Audio: true, Video: true}) {
			t.Errorf("published %+v, %v", m, err)
		}
		must(t, a.Mute(t.Context(), bob.PartyID, rose.MediaAudio, true))
		wait(t, b, is("asnPartyChanged", func(v rose.Value) bool {
			p := v.(*rose.PartyChangedArgument)
			return p.ByPartyID != nil && *p.ByPartyID == ann.PartyID && len(p.Party.Media) == 2 && p.Party.Media[0].Muted
		}))
		must(t, b.Mute(t.Context(), "", rose.MediaAudio, false))
		err = b.Remove(t.Context(), ann.PartyID, "")
		if r, ok := errors.AsType[*client.Refusal](err); !ok || r.Number != 403 {
			t.Errorf("a user removing the moderator: got %v, want error 403", err)
		}
		all, err := a.Parties(t.Context())
		if err != nil || len(all) != 1 || all[0].PartyID != bob.PartyID {
			t.Errorf("%+v, %v", all, err)
		}
		must(t, a.Remove(t.Context(), bob.PartyID, "enough"))
		wait(t, b, is("asnPartyRemoved", func(v rose.Value) bool { return *v.(*rose.PartyRemovedArgument).Reason == "enough" }))
		wait(t, a, is("asnPartyRemoved", nil))
		synctest.Wait()
		if got := da.callsFor(client.Use{Party: bob.PartyID}); !slices.Contains(got, "close") {
			t.Errorf("the subscription to a removed party was not closed: %v", got)
		}
		must(t, a.Leave(t.Context()))
		wait(t, a, is(client.Disconnected, nil))
		b.Kill()
	})
}

// TestScreen checks that a screen share gets its own subscription, which is closed when the share ends.
func TestScreen(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var da, db fakePeers
		token := w.token("ann")
		a, err := client.Join(t.Context(), w.config(rose.BER, &da), client.Ticket{Conference: "c", Name: "Ann", Token: token})
		must(t, err)
		must(t, a.Publish(t.Context(), client.Media{Screen: true}))
		b, err := client.Join(t.Context(), w.config(rose.JSON, &db), client.Ticket{Conference: "c", Name: "Bob"})
		must(t, err)
		ann, err := a.Self(t.Context())
		must(t, err)
		wait(t, b, is(client.Negotiated, nil))
		use := client.Use{Party: ann.PartyID, Screen: true}
		if got := db.callsFor(use); len(got) == 0 || got[0] != "answer +" {
			t.Errorf("wrong calls on the screen subscription: %v", got)
		}
		must(t, a.Configure(t.Context(), "", rose.MediaSetting{MediaType: rose.MediaScreen, Enabled: new(false)}))
		wait(t, b, is("asnPartyChanged", func(v rose.Value) bool { return len(v.(*rose.PartyChangedArgument).Party.Media) == 0 }))
		synctest.Wait()
		if got := db.callsFor(use); !slices.Contains(got, "close") {
			t.Errorf("the subscription to an ended screen share was not closed: %v", got)
		}
		a.Kill()
		b.Kill()
	})
}

// TestKeepAlive checks that a client sends keepalives automatically, and can take over its party after
// reconnecting.
func TestKeepAlive(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a, err := client.Join(t.Context(), w.config(rose.JSON, nil), client.Ticket{Conference: "c", Name: "Ann", Token: w.token("ann"), Capabilities: []int64{9}})
		must(t, err)
		<-time.NewTimer(5 * time.Minute).C
		self, err := a.Self(t.Context())
		must(t, err)
		session, err := a.Session(t.Context())
		must(t, err)
		a.Kill()
		if _, err := a.Self(t.Context()); err != nil {
			t.Errorf("Self after Kill: %v", err)
		}
		if err := a.Mute(t.Context(), "", rose.MediaAudio, true); !errors.Is(err, client.ErrClosed) {
			t.Errorf("Mute after Kill: got %v, want ErrClosed", err)
		}
		b, err := client.Join(t.Context(), w.config(rose.BER, nil), client.Ticket{Conference: "c", Name: "Ann", Session: session})
		must(t, err)
		again, err := b.Self(t.Context())
		must(t, err)
		if self.PartyID != again.PartyID || again.Role != rose.RoleModerator {
			t.Errorf("party before the takeover %+v, after it %+v", self, again)
		}
		b.Kill()
		_, err = client.Join(t.Context(), w.config(rose.JSON, nil), client.Ticket{Conference: "nowhere", Name: "Ann"})
		if r, ok := errors.AsType[*client.Refusal](err); !ok || r.Number != 404 || !strings.Contains(r.Error(), "404") {
			t.Errorf("join of an unknown conference: got %v, want error 404", err)
		}
	})
}

func TestPublishWithoutPeersFails(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		ann, err := client.Join(t.Context(), w.config(rose.JSON, nil), client.Ticket{Conference: "c", Name: "Ann", Token: w.token("ann")})
		must(t, err)
		if err := ann.Publish(t.Context(), client.Media{Audio: true}); err == nil {
			t.Error("a client without media has published")
		}
	})
}
