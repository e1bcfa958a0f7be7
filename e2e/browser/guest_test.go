//go:build (smoke || long) && !race

package browser

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// person is the lobby's report about another participant.
type person struct {
	ID, Name      string
	Screen, Muted bool
	Seen, Visible bool
	Trouble       string
	Frames        int
	Width, Height int
	AudioEnergy   float64
	AudioPackets  int
	NonSilent     bool
	Connection    string
}

// stats is the state that a tab's lobby page reports; see lobby.js.
type stats struct {
	State, Dialect, Problem, Status string
	Trouble, Waiting                string
	Locked                          bool
	Can                             struct{ Chat bool }
	Participants                    []person
	Chat                            []struct{ Name, Text string }
}

// guest is a participant using the lobby page.
type guest struct {
	*testing.T
	*Tab
	name, dialect string
	encrypt       cipher
}

// minFrames is the number of decoded frames that counts as working video.
const minFrames = 20

// small is the video height for tests in which size does not matter.
const small = "120"

// openForCrowd opens the lobby for a participant of a large meeting, without joining. The page is drawn only for
// screenshots, because without a GPU drawing costs more than decoding.
func openForCrowd(t *testing.T, in *shared, n *node.Node, name, dialect string) *guest {
	t.Helper()
	g := openIn(t, in, n, name, dialect, url.Values{"room": {"meeting"}, "height": {small}})
	g.run(`document.body.style.display = "none"`)
	g.run(narrowbandAudio)
	return g
}

// narrowbandAudio makes a page send narrowband audio in long packets, at a rate at which Opus uses its cheaper
// mode. The browsers' default audio, which tests of pairs use, is a third of a large meeting's CPU cost.
const narrowbandAudio = `(() => {
	const set = RTCPeerConnection.prototype.setRemoteDescription;
	RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
		return set.call(this, { type, sdp: sdp.replaceAll("useinbandfec=1", "useinbandfec=0;ptime=120;maxplaybackrate=8000;maxaveragebitrate=80000") });
	};
})()`

// lowRateVideo makes a page send a canvas at five frames per second, for rooms in which more than five
// participants decode each other on one host.
const lowRateVideo = `(() => {
	const get = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	navigator.mediaDevices.getUserMedia = async ({ audio }) => {
		const canvas = Object.assign(document.createElement("canvas"), { width: 96, height: 96 }), g = canvas.getContext("2d");
		let n = 0;
		setInterval(() => {
			g.fillStyle = n++ % 2 ? "navy" : "teal";
			g.fillRect(0, 0, 32, 32);
		}, 200);
		return new MediaStream([...(await get({ audio })).getTracks(), ...canvas.captureStream().getTracks()]);
	};
})()`

// join joins the meeting and waits until the guest is in it.
func (g *guest) join() *guest {
	g.Helper()
	g.run(`window.lobby.join()`)
	g.waitJoined()
	return g
}

// enter opens the lobby and joins with small video.
func enter(t *testing.T, n *node.Node, room, name, dialect string) *guest {
	t.Helper()
	g := open(t, n, name, dialect, url.Values{"room": {room}, "autojoin": {"1"}, "height": {small}})
	g.waitJoined()
	return g
}

// enterAsViewer joins without camera and microphone.
func enterAsViewer(t *testing.T, n *node.Node, room, name, dialect string) *guest {
	t.Helper()
	g := open(t, n, name, dialect, url.Values{"room": {room}, "autojoin": {"1"}, "audio": {"0"}, "video": {"0"}})
	g.waitJoined()
	return g
}

// open opens the lobby with the query parameters q.
func open(t *testing.T, n *node.Node, name, dialect string, q url.Values) *guest {
	t.Helper()
	return openIn(t, &chromium, n, name, dialect, q)
}

func openIn(t *testing.T, in *shared, n *node.Node, name, dialect string, q url.Values) *guest {
	t.Helper()
	q.Set("name", name)
	if dialect == "lobby" {
		q.Set("view", "meeting")
	} else {
		q.Set("dialect", dialect)
	}
	return openLink(t, in, n.URL()+"/?"+q.Encode(), name, dialect)
}

// openLink opens the lobby at a URL.
func openLink(t *testing.T, in *shared, link, name, dialect string) *guest {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	b := in.tab(t, name+"-"+dialect)
	g := &guest{T: t, Tab: b, name: name, dialect: dialect}
	t.Cleanup(func() {
		if t.Failed() || pictures() {
			g.save("end")
		}
		for _, text := range b.Thrown() {
			t.Errorf("the page of %s (%s) has an error: %s", name, dialect, text)
		}
	})
	if err := b.Open(ctx, link); err != nil {
		t.Fatalf("%s cannot open the lobby: %v", name, err)
	}
	if err := b.Wait(ctx, `document.querySelector("#entrance:not(.loading)")`); err != nil {
		t.Fatalf("the entrance of %s has not loaded: %v", name, err)
	}
	return g
}

// waitJoined waits until the guest is in the meeting.
func (g *guest) waitJoined() {
	g.Helper()
	g.until("is in the meeting", g.joined)
}

func (g *guest) joined(s stats) error {
	if s.State != "joined" || s.Dialect != g.dialect {
		return fmt.Errorf("state %q, dialect %q, problem %q, status %q, waiting %q", s.State, s.Dialect, s.Problem, s.Status, s.Waiting)
	}
	return nil
}

// pictures reports whether screenshots are also saved for passing tests.
func pictures() bool { return os.Getenv("DRAGOMAN_E2E_PICTURES") != "" }

// save saves a screenshot and the console log.
func (g *guest) save(when string) {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	dir := filepath.Join(os.TempDir(), "dragoman-e2e", g.Name())
	_, err := Eval[string](ctx, g.Tab, `document.body.style.display = ""`)
	if err := errors.Join(err, g.Save(ctx, dir, when)); err != nil {
		g.Logf("save %s: %v", g.name, err)
	}
	g.Logf("the screenshot and console log of %s are in %s", g.name, dir)
}

// until waits until the lobby's stats satisfy met.
func (g *guest) until(what string, met func(s stats) error) stats {
	g.Helper()
	s, err := g.wait(what, met)
	if err != nil {
		g.Fatal(err)
	}
	return s
}

// together waits concurrently until a condition holds for each guest.
func together(all []*guest, what string, met func(g *guest) func(s stats) error) {
	ends := make(chan error)
	for _, g := range all {
		go func() {
			_, err := g.wait(what, met(g))
			ends <- err
		}()
	}
	var errs []error
	for range all {
		errs = append(errs, <-ends)
	}
	if err := errors.Join(errs...); err != nil {
		all[0].Helper()
		all[0].Fatal(err)
	}
}

// pollDelay returns a channel that fires when a page may be polled again, given how long its last response took.
// On a busy host, constant polling starves the page and the server times it out.
func pollDelay(took time.Duration) <-chan time.Time {
	return time.After(max(200*time.Millisecond, 4*took))
}

func (g *guest) wait(what string, met func(s stats) error) (stats, error) {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), testkit.Timeout)
	defer cancel()
	err := errors.New("the page does not answer")
	begin := time.Now()
	for {
		asked := time.Now()
		s, now := Eval[stats](ctx, g.Tab, "window.lobby.stats()")
		next := pollDelay(time.Since(asked))
		if now == nil {
			now = met(s)
		}
		if now == nil {
			g.Logf("%s (%s) %s after %s", g.name, g.dialect, what, time.Since(begin).Round(time.Millisecond))
			return s, nil
		}
		if ctx.Err() == nil {
			err = now
		}
		select {
		case <-next:
		case <-ctx.Done():
			return s, fmt.Errorf("%s (%s) %s: %w", g.name, g.dialect, what, err)
		}
	}
}

func (g *guest) run(expression string) {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), testkit.Timeout)
	defer cancel()
	if _, err := Eval[any](ctx, g.Tab, "(async () => { await ("+expression+"); return true })()"); err != nil {
		g.Fatalf("%s (%s) %s: %v", g.name, g.dialect, expression, err)
	}
}

// find returns another participant, or its screen, which may be listed under its own name.
func (s stats) find(name string, screen bool) (person, error) {
	for _, p := range s.Participants {
		if p.Screen == screen && (p.Name == name || screen && p.Name == name+" (screen)") {
			return p, nil
		}
	}
	return person{}, fmt.Errorf("no %q (screen: %t) among %+v", name, screen, s.Participants)
}

// meets waits until a browser decodes the others' audio and video.
func (g *guest) meets(others ...*guest) {
	g.Helper()
	meet([]*guest{g}, others)
}

// meet waits concurrently until each of all decodes the audio and video of others.
func meet(all, others []*guest) {
	all[0].Helper()
	names := make([]string, len(others))
	for i, o := range others {
		names[i] = o.name
	}
	together(all, "sees and hears "+strings.Join(names, ", "), func(g *guest) func(s stats) error {
		var each []func(s stats) error
		for _, o := range others {
			if o != g {
				each = append(each, decodes(o))
			}
		}
		return func(s stats) error {
			var errs []error
			for _, met := range each {
				errs = append(errs, met(s))
			}
			return errors.Join(errs...)
		}
	})
}

// decodes returns a condition that holds once a participant's audio and video are decoded.
func decodes(o *guest) func(s stats) error {
	first := -1
	return func(s stats) error {
		p, err := s.find(o.name, false)
		if err != nil {
			return err
		}
		if first < 0 {
			first = p.Frames
		}
		if p.Frames < first+minFrames || p.Width == 0 || !p.NonSilent || !p.Seen {
			return fmt.Errorf("%s: %d frames more than %d, %dx%d, non-silent %t, shown %t, connection %s",
				o.name, p.Frames-first, first, p.Width, p.Height, p.NonSilent, p.Seen, p.Connection)
		}
		return nil
	}
}

// chats reports whether the page offers chat for its dialect.
func (g *guest) chats() bool {
	g.Helper()
	return g.until("reports its capabilities", func(stats) error { return nil }).Can.Chat
}

func (g *guest) reads(from *guest, text string) {
	g.Helper()
	g.until("reads "+text, func(s stats) error {
		for _, line := range s.Chat {
			if line.Name == from.name && line.Text == text {
				return nil
			}
		}
		return fmt.Errorf("chat is %+v", s.Chat)
	})
}

// leaves makes the guest leave and waits until the others see that.
func (g *guest) leaves(others ...*guest) {
	g.Helper()
	g.run("window.lobby.leave()")
	for _, o := range others {
		o.waitForLeave(g)
	}
}

// waitForLeave waits until another participant is no longer listed.
func (g *guest) waitForLeave(other *guest) {
	g.Helper()
	g.until("sees "+other.name+" leave", func(s stats) error {
		if _, err := s.find(other.name, false); err == nil {
			return fmt.Errorf("%s is still there: %+v", other.name, s.Participants)
		}
		return nil
	})
}

// allMediaFlows returns a condition that holds once more audio and video arrive from all other guests.
func allMediaFlows(g *guest, all []*guest) func(s stats) error {
	var each []func(s stats) error
	for _, o := range all {
		if o != g {
			each = append(each, mediaFlows(o.name))
		}
	}
	return func(s stats) error {
		var errs []error
		for _, met := range each {
			errs = append(errs, met(s))
		}
		return errors.Join(errs...)
	}
}

// eval evaluates an expression and fails the test on error.
func eval[T any](g *guest, expression string) T {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), testkit.Timeout)
	defer cancel()
	v, err := Eval[T](ctx, g.Tab, expression)
	if err != nil {
		g.Fatalf("%s (%s) %s: %v", g.name, g.dialect, expression, err)
	}
	return v
}

// mediaFlows returns a condition that holds once more video and audio arrive from a participant, who may have a
// new session while the old one is still listed.
func mediaFlows(name string) func(s stats) error {
	last, more, heard := map[string]person{}, 0, false
	return func(s stats) error {
		for _, p := range s.Participants {
			if p.Name != name {
				continue
			}
			if before, known := last[p.ID]; known && p.Frames > before.Frames {
				more += p.Frames - before.Frames
				// The first two frames and their audio may have been in flight already.
				heard = heard || more > 2 && p.AudioEnergy > before.AudioEnergy+1e-4
			}
			last[p.ID] = p
		}
		if more < 5 || !heard {
			return fmt.Errorf("%s: %d more frames, with audio: %t", name, more, heard)
		}
		return nil
	}
}
