package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/ahoy"
	"dragoman/dialects/ahoy/client"
	"dragoman/dialects/ahoy/percent"
	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

// world is an in-memory test node that records the messages of its clients.
type world struct {
	*dialecttest.World

	mu    sync.Mutex
	sent  []map[string]any
	peers []*negotiator
}

// Frame implements dialects.Tap.
func (w *world) Frame(_ dialects.ConnID, dir dialects.Direction, data []byte) {
	if dir != dialects.In {
		return
	}
	var m map[string]any
	if err := json.Unmarshal(data, &m); err != nil {
		w.T.Errorf("a client sent invalid JSON: %q", data)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = append(w.sent, m)
}

// last returns the last message of a type that a client has sent.
func (w *world) last(kind string) map[string]any {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range slices.Backward(w.sent) {
		if m["messageType"] == kind {
			return m
		}
	}
	w.T.Errorf("no client has sent a %s", kind)
	return nil
}

// negotiator is the client's side of a peer connection, without media.
type negotiator struct {
	w      *world
	use    client.Use
	offer  string
	fail   error
	closed bool
}

func (n *negotiator) Answer(_ context.Context, offer string) (string, error) {
	n.offer = offer
	if n.fail != nil {
		return "", n.fail
	}
	answer, err := transcript.Wish{Type: "answer"}.Answer(offer)
	if err == nil && n.use.Publish {
		n.w.connectSoon(n)
	}
	return answer, err
}

func (n *negotiator) Close() {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	n.closed = true
}

// connectSoon makes the server's peer connection report that it is connected, after 100 ms.
func (w *world) connectSoon(n *negotiator) {
	if p := w.PeerOf(n.offer); p != nil {
		time.AfterFunc(100*time.Millisecond, func() { p.Fire(bridge.PeerChanged{State: bridge.PeerConnected}) })
	}
}

// peersOf returns the peer connections for a member, oldest first.
func (w *world) peersOf(name string, publish bool) (all []*negotiator) {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.peers {
		if n.use.Member.Name == name && n.use.Publish == publish {
			all = append(all, n)
		}
	}
	return all
}

func inBubble(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{World: dialecttest.New(t, dialecttest.Options{})}
		w.Env.Tap = w
		w.Open(ahoy.New())
		f(t, w)
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	})
}

func (w *world) config(q client.Quirks) client.Config {
	return client.Config{
		URL:    "ws://dragoman.test/ahoy",
		Dialer: dialecttest.Dialer(w.Local),
		Quirks: q,
		Peers: func(_ context.Context, u client.Use) (client.Negotiator, error) {
			n := &negotiator{w: w, use: u}
			if u.Member.Name == "No camera" {
				n.fail = errors.New("no camera")
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.peers = append(w.peers, n)
			return n, nil
		},
	}
}

func (w *world) join(q client.Quirks, t client.Ticket) *client.Client {
	w.T.Helper()
	c, err := client.Join(w.T.Context(), w.config(q), t)
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(c.Close)
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// testContext returns a context whose timeout ends a test that hangs.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// TestMeeting runs a meeting with each client's quirks: two members join, publish, subscribe, chat, share a
// screen, lock the conference, kick and leave.
func TestMeeting(t *testing.T) {
	for name, q := range map[string]client.Quirks{"web": {}, "ahoy-js": client.AhoyJS(), "AhoyKit": client.AhoyKit()} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) { meeting(t, w, q) })
		})
	}
}

func meeting(t *testing.T, w *world, q client.Quirks) {
	ctx := testContext(t)
	a := w.join(q, client.Ticket{Room: "r", Name: "A", Create: true})
	must(t, a.Publish(ctx, true, true))
	b := w.join(q, client.Ticket{Room: "r", Name: "B", Create: true})
	j, err := b.Joined(ctx)
	must(t, err)
	if !j.Self.Moderator || !j.Self.Speaker || j.Self.ID == "" || j.ConferenceID != "r" || j.RemainingSeconds != -1 || len(j.Members) != 1 || len(j.Raw) == 0 {
		t.Errorf("joined as %+v", j)
	}
	seen, err := b.Wait(ctx, func(e client.Event) bool { return e.Type == client.Answered && !e.Use.Publish })
	must(t, err)
	if seen.Use.Member.Name != "A" || !seen.Use.Audio || !seen.Use.Video {
		t.Errorf("wrong subscription of B: %+v", seen.Use)
	}
	must(t, b.Publish(ctx, true, true))
	member, err := a.Member(ctx, "B", func(m client.Member) bool { return m.VideoAvailable })
	must(t, err)
	_, err = a.Wait(ctx, func(e client.Event) bool { return e.Type == client.Answered && e.Use.Member.Name == "B" })
	must(t, err)

	must(t, a.Say(ctx, "hello"))
	said, err := b.Wait(ctx, client.OfType("CHAT_MESSAGE_indication"))
	must(t, err)
	if said.Text != "hello" || said.Member.Name != "A" {
		t.Errorf("wrong chat message at B: %+v", said)
	}
	screen, err := a.ShareScreen(ctx)
	must(t, err)
	_, err = b.Member(ctx, "A (screen)", func(m client.Member) bool { return m.VideoAvailable && !m.AudioAvailable })
	must(t, err)
	must(t, screen.Leave(ctx))
	_, err = b.Wait(ctx, func(e client.Event) bool {
		return e.Type == "CONFERENCE_LEAVE_indication" && e.Member.Name == "A (screen)"
	})
	must(t, err)

	must(t, a.Lock(ctx, true))
	_, err = b.Wait(ctx, client.OfType("CONFERENCE_LOCK_indication"))
	must(t, err)
	_, err = client.Join(ctx, w.config(q), client.Ticket{Room: "r", Name: "C"})
	if r, ok := errors.AsType[*client.Refusal](err); !ok || r.Status != 470 || r.Reason != "locked" {
		t.Errorf("join of a locked conference: got %v, want 470", err)
	}
	must(t, a.Describe(ctx, "about"))
	about, err := b.Wait(ctx, client.OfType("CONFERENCE_DESCRIPTION_indication"))
	must(t, err)
	if about.Text != "about" {
		t.Errorf("wrong description at B: %q", about.Text)
	}
	must(t, a.Kick(ctx, member.ID))
	over, err := b.Wait(ctx, client.OfType(client.Disconnected))
	must(t, err)
	if over.Code != 1000 {
		t.Errorf("B was closed with code %d, want 1000", over.Code)
	}
	<-b.Done()
	if err := b.Say(ctx, "x"); !errors.Is(err, client.ErrClosed) {
		t.Errorf("Say after the kick: got %v, want ErrClosed", err)
	}
	for _, n := range append(w.peersOf("A", false), w.peersOf("B", true)...) {
		if !n.closed && !q.LeakPeers {
			t.Errorf("a peer connection of B is still open: %+v", n.use)
		}
	}
	must(t, a.Leave(ctx))
	<-a.Done()
}

// TestQuirks checks the messages that each set of quirks produces.
func TestQuirks(t *testing.T) {
	for name, c := range map[string]struct {
		q              client.Quirks
		flag           any
		password       any
		hasPassword    bool
		escaped        bool
		status         any
		mediaIsMember  bool
		saysThatLeaves bool
	}{
		"web":     {q: client.Quirks{}, flag: true, status: 200.0},
		"ahoy-js": {q: client.AhoyJS(), flag: 1.0, hasPassword: true, escaped: true, mediaIsMember: true},
		"AhoyKit": {q: client.AhoyKit(), flag: true, password: "", hasPassword: true, saysThatLeaves: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				ctx := testContext(t)
				a := w.join(c.q, client.Ticket{Room: "r", Name: "A", Create: true})
				join := w.last("CONFERENCE_JOIN_request")
				if p, ok := join["password"]; ok != c.hasPassword || p != c.password {
					t.Errorf("wrong join request: %v", join)
				}
				must(t, a.Publish(ctx, true, true))
				if m := w.last("MEDIA_SHARE_request"); m["audio"] != c.flag {
					t.Errorf("wrong share request: %v", m)
				}
				answer := w.last("MEDIA_RECEIVE_response")
				sdp, _ := answer["sdp"].(string)
				if strings.HasPrefix(sdp, "v%3D") != c.escaped || answer["status"] != c.status {
					t.Errorf("wrong response to the offer: %v", answer)
				}
				if !strings.HasPrefix(percent.Unescape(sdp), "v=0") {
					t.Errorf("wrong SDP answer: %q", sdp)
				}
				b := w.join(c.q, client.Ticket{Room: "r", Name: "B"})
				_, err := b.Wait(ctx, client.OfType(client.Answered))
				must(t, err)
				m := w.last("MEDIA_request")
				asked := m["members"].([]any)[0].(map[string]any)
				if id := w.peersOf("A", false)[0].use.Member.ID; asked["memberID"] != id || asked["audio"] != c.flag {
					t.Errorf("wrong media request: %v", m)
				}
				w.mu.Lock()
				w.sent = nil
				w.mu.Unlock()
				must(t, b.Leave(ctx))
				synctest.Wait()
				if said := len(w.sent) > 0; said != c.saysThatLeaves {
					t.Errorf("leave request sent: %v, want the opposite", said)
				}
			})
		})
	}
}

// TestNoMedia checks that a client without media refuses offers, that a failed answer is reported, and that Blind
// clients request no media.
func TestNoMedia(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		ctx := testContext(t)
		a := w.join(client.Quirks{}, client.Ticket{Room: "r", Name: "A", Create: true})
		must(t, a.Publish(ctx, true, true))
		cfg := w.config(client.Quirks{})
		cfg.Peers = nil
		b, err := client.Join(ctx, cfg, client.Ticket{Room: "r", Name: "B"})
		must(t, err)
		_, err = b.Wait(ctx, client.OfType("MEDIA_indication"))
		must(t, err)
		if err := b.Publish(ctx, true, false); err == nil {
			t.Error("Publish succeeded without media")
		}
		if m := w.last("MEDIA_RECEIVE_response"); m["status"] != 500.0 {
			t.Errorf("got response %v, want status 500", m)
		}
		n := w.join(client.Quirks{}, client.Ticket{Room: "r", Name: "No camera"})
		if err := n.Publish(ctx, true, false); err == nil || !strings.Contains(err.Error(), "no camera") {
			t.Errorf("publish: %v", err)
		}
		cfg = w.config(client.Quirks{})
		cfg.Blind = true
		blind, err := client.Join(ctx, cfg, client.Ticket{Room: "r", Name: "Blind"})
		must(t, err)
		must(t, a.Publish(ctx, false, false))
		_, err = blind.Wait(ctx, client.OfType("MEDIA_indication"))
		must(t, err)
		log, err := blind.Log(ctx)
		must(t, err)
		for _, e := range log {
			if e.Type == "SDP_request" || e.Type == "MEDIA_response" {
				t.Errorf("a Blind client received %s", e.Type)
			}
		}
		b.Kill()
		blind.Kill()
		if _, err := a.Wait(ctx, func(e client.Event) bool {
			return e.Type == "CONFERENCE_LEAVE_indication" && e.Member.Name == "Blind"
		}); err != nil {
			t.Error(err)
		}
		// Wait returns when the connection or the context ends.
		if _, err := b.Wait(ctx, client.OfType("never")); !errors.Is(err, client.ErrClosed) {
			t.Errorf("wait on a dead connection: %v", err)
		}
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := a.Wait(short, client.OfType("never")); !errors.Is(err, context.DeadlineExceeded) ||
			!strings.HasPrefix(err.Error(), "client_test.go:") || !strings.Contains(err.Error(), "CONFERENCE_JOIN_response") {
			t.Errorf("wait with a deadline: %v", err)
		}
		if _, err := a.Member(short, "nobody", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("waiting for an unknown member: got %v, want DeadlineExceeded", err)
		}
	})
}

// TestCreate checks that the parameters of a create request take effect.
func TestCreate(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		ctx := testContext(t)
		cfg := w.config(client.Quirks{})
		id, err := client.Create(ctx, cfg, client.Conference{Name: "Name", Description: "About", Password: "s", ModeratorPassword: "m", ListenerPassword: "l", MaxMember: 2, TimeLimit: 60, MaxVideoBitrate: 250})
		must(t, err)
		a := w.join(client.Quirks{}, client.Ticket{Room: id, Name: "A", Password: "s"})
		j, err := a.Joined(ctx)
		must(t, err)
		if j.Name != "Name" || j.Description != "About" || j.RemainingSeconds != 60 || j.Self.Moderator {
			t.Errorf("joined %+v", j)
		}
		if _, err := client.Create(ctx, cfg, client.Conference{ID: id}); err == nil || !strings.Contains(err.Error(), "486") {
			t.Errorf("create again: %v", err)
		}
		if _, err := client.Join(ctx, cfg, client.Ticket{Room: id, Password: "x"}); err == nil || !strings.Contains(err.Error(), "403") {
			t.Errorf("join with a wrong password: %v", err)
		}
		if err := a.Destroy(ctx); err == nil || !strings.Contains(err.Error(), "403") {
			t.Errorf("Destroy by a non-moderator: got %v, want 403", err)
		}
		m := w.join(client.Quirks{}, client.Ticket{Room: id, Name: "M", Password: "m"})
		must(t, m.Destroy(ctx))
		_, err = a.Wait(ctx, client.OfType("CONFERENCE_KICK_indication"))
		must(t, err)
		_, err = client.Join(ctx, client.Config{URL: "http://[::1]:0"}, client.Ticket{})
		if err == nil {
			t.Error("Join succeeded with an invalid URL")
		}
	})
}

// TestLogIsBounded checks that the log keeps only the newest events.
func TestLogIsBounded(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		a := w.join(client.Quirks{}, client.Ticket{Room: "r", Name: "A", Create: true})
		for range 5000 {
			if err := a.Say(ctx, "x"); err != nil {
				t.Fatal(err)
			}
		}
		log, err := a.Log(ctx)
		must(t, err)
		if n := len(log); n > 4096 || log[n-1].N < 5000 {
			t.Errorf("the log has %d events, and the last is number %d", n, log[n-1].N)
		}
	})
}
