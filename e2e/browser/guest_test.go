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

	"dragoman/bridge/bridgetest"
	"dragoman/e2e/node"
)

// person is what the lobby tells of somebody else.
type person struct {
	ID, Name      string
	Screen, Muted bool
	Seen          bool
	Trouble       string
	Frames        int
	Width, Height int
	AudioEnergy   float64
	NonSilent     bool
	Connection    string
}

// stats is what the lobby of a tab tells of itself, see lobby.js.
type stats struct {
	State, Dialect, Problem, Status string
	Trouble, Waiting                string
	Locked                          bool
	Can                             struct{ Chat bool }
	Participants                    []person
	Chat                            []struct{ Name, Text string }
}

// guest is somebody in the lobby.
type guest struct {
	*testing.T
	*Tab
	name, dialect string
	encrypt       cipher
}

// enough frames have to be decoded for a picture to be there.
const enough = 20

// small is the height of pictures whose size is of no interest.
const small = "120"

// crowd opens the lobby for one of many in a room, who is yet to join. The page is drawn only
// for screenshots: without a graphics card, drawing costs more than decoding.
func crowd(t *testing.T, in *shared, n *node.Node, name, dialect string) *guest {
	t.Helper()
	g := openIn(t, in, n, name, dialect, url.Values{"room": {"meeting"}, "height": {small}})
	g.run(`document.body.style.display = "none"`)
	g.run(telephone)
	return g
}

// telephone makes a page send narrow sound in long packets, at a rate at which Opus takes its
// cheaper mode. Sound as browsers send it by themselves, which pairs have, is a third of what a
// crowd costs.
const telephone = `(() => {
	const set = RTCPeerConnection.prototype.setRemoteDescription;
	RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
		return set.call(this, { type, sdp: sdp.replaceAll("useinbandfec=1", "useinbandfec=0;ptime=120;maxplaybackrate=8000;maxaveragebitrate=80000") });
	};
})()`

// frugal makes a page send five pictures of a canvas a second: for rooms in which more than five
// people decode each other on one machine.
const frugal = `(() => {
	const get = navigator.mediaDevices.getUserMedia;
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

// join presses the button, and waits until the guest is in the meeting.
func (g *guest) join() *guest {
	g.Helper()
	g.run(`window.lobby.join()`)
	g.entered()
	return g
}

// enter opens the lobby and joins, with a small picture.
func enter(t *testing.T, n *node.Node, room, name, dialect string) *guest {
	t.Helper()
	g := open(t, n, name, dialect, url.Values{"room": {room}, "autojoin": {"1"}, "height": {small}})
	g.entered()
	return g
}

// look enters without camera and microphone.
func look(t *testing.T, n *node.Node, room, name, dialect string) *guest {
	t.Helper()
	g := open(t, n, name, dialect, url.Values{"room": {room}, "autojoin": {"1"}, "audio": {"0"}, "video": {"0"}})
	g.entered()
	return g
}

// open opens the lobby; q is the rest of its address.
func open(t *testing.T, n *node.Node, name, dialect string, q url.Values) *guest {
	t.Helper()
	return openIn(t, &chromium, n, name, dialect, q)
}

func openIn(t *testing.T, in *shared, n *node.Node, name, dialect string, q url.Values) *guest {
	t.Helper()
	q.Set("name", name)
	q.Set("dialect", dialect)
	return follow(t, in, n.URL()+"/?"+q.Encode(), name, dialect)
}

// follow opens the lobby by a link.
func follow(t *testing.T, in *shared, link, name, dialect string) *guest {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), bridgetest.Timeout)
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
		t.Fatalf("%s opens the lobby: %v", name, err)
	}
	if err := b.Wait(ctx, `document.querySelector("[name=dialect]:checked")`); err != nil {
		t.Fatalf("%s is offered a dialect: %v", name, err)
	}
	return g
}

// entered waits until a browser is in the meeting.
func (g *guest) entered() {
	g.Helper()
	g.until("is in the meeting", g.joined)
}

func (g *guest) joined(s stats) error {
	if s.State != "joined" || s.Dialect != g.dialect {
		return fmt.Errorf("state %q, dialect %q, problem %q, status %q, waiting %q", s.State, s.Dialect, s.Problem, s.Status, s.Waiting)
	}
	return nil
}

// pictures reports whether somebody wants to look at tests that pass, too.
func pictures() bool { return os.Getenv("DRAGOMAN_E2E_PICTURES") != "" }

// save keeps a picture of the page and what it said.
func (g *guest) save(when string) {
	ctx, cancel := context.WithTimeout(context.Background(), bridgetest.Timeout)
	defer cancel()
	dir := filepath.Join(os.TempDir(), "dragoman-e2e", g.Name())
	_, err := Eval[string](ctx, g.Tab, `document.body.style.display = ""`)
	if err := errors.Join(err, g.Save(ctx, dir, when)); err != nil {
		g.Logf("save %s: %v", g.name, err)
	}
	g.Logf("a picture and the console of %s are in %s", g.name, dir)
}

// until waits until the lobby's numbers satisfy met.
func (g *guest) until(what string, met func(s stats) error) stats {
	g.Helper()
	s, err := g.wait(what, met)
	if err != nil {
		g.Fatal(err)
	}
	return s
}

// together waits until it is so for all of several guests, at the same time.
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

// pause ends when a page may be asked again that has taken so long to answer. One that is
// asked all the time does little else on a busy machine, and servers give it up.
func pause(took time.Duration) <-chan time.Time { return time.After(max(200*time.Millisecond, 4*took)) }

func (g *guest) wait(what string, met func(s stats) error) (stats, error) {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), bridgetest.Timeout)
	defer cancel()
	err := errors.New("the page does not answer")
	begin := time.Now()
	for {
		asked := time.Now()
		s, now := Eval[stats](ctx, g.Tab, "window.lobby.stats()")
		next := pause(time.Since(asked))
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
	ctx, cancel := context.WithTimeout(g.Context(), bridgetest.Timeout)
	defer cancel()
	if _, err := Eval[any](ctx, g.Tab, "(async () => { await ("+expression+"); return true })()"); err != nil {
		g.Fatalf("%s (%s) %s: %v", g.name, g.dialect, expression, err)
	}
}

// find returns somebody else, or somebody else's screen, which may have a name of
// its own.
func (s stats) find(name string, screen bool) (person, error) {
	for _, p := range s.Participants {
		if p.Screen == screen && (p.Name == name || screen && p.Name == name+" (screen)") {
			return p, nil
		}
	}
	return person{}, fmt.Errorf("no %q (screen: %t) among %+v", name, screen, s.Participants)
}

// meets waits until a browser decodes the others' pictures and sound.
func (g *guest) meets(others ...*guest) {
	g.Helper()
	meet([]*guest{g}, others)
}

// meet waits until browsers decode the pictures and the sound of all others that they
// are to see, at the same time.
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

// decodes returns what is so when somebody's picture and sound come.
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
		if p.Frames < first+enough || p.Width == 0 || !p.NonSilent || !p.Seen {
			return fmt.Errorf("%s: %d frames more than %d, %dx%d, non-silent %t, shown %t, connection %s",
				o.name, p.Frames-first, first, p.Width, p.Height, p.NonSilent, p.Seen, p.Connection)
		}
		return nil
	}
}

// chats reports whether a dialect has a chat, as the page says.
func (g *guest) chats() bool {
	g.Helper()
	return g.until("says what it can", func(stats) error { return nil }).Can.Chat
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

// leaves lets one go; the others see that.
func (g *guest) leaves(others ...*guest) {
	g.Helper()
	g.run("window.lobby.leave()")
	for _, o := range others {
		o.misses(g)
	}
}

// misses waits until somebody is not there any more.
func (g *guest) misses(other *guest) {
	g.Helper()
	g.until("sees "+other.name+" leave", func(s stats) error {
		if _, err := s.find(other.name, false); err == nil {
			return fmt.Errorf("%s is still there: %+v", other.name, s.Participants)
		}
		return nil
	})
}

// goOn returns what is so when more pictures and sound come of all others.
func goOn(g *guest, all []*guest) func(s stats) error {
	var each []func(s stats) error
	for _, o := range all {
		if o != g {
			each = append(each, goesOn(o.name))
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

// eval evaluates an expression that has to have a value.
func eval[T any](g *guest, expression string) T {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), bridgetest.Timeout)
	defer cancel()
	v, err := Eval[T](ctx, g.Tab, expression)
	if err != nil {
		g.Fatalf("%s (%s) %s: %v", g.name, g.dialect, expression, err)
	}
	return v
}

// goesOn returns what is so when more pictures of somebody come, and sound with them. They may have a
// new seat while the old one is still there.
func goesOn(name string) func(s stats) error {
	last, more, heard := map[string]person{}, 0, false
	return func(s stats) error {
		for _, p := range s.Participants {
			if p.Name != name {
				continue
			}
			if before, known := last[p.ID]; known && p.Frames > before.Frames {
				more += p.Frames - before.Frames
				// The first two may have been on their way, with their sound.
				heard = heard || more > 2 && p.AudioEnergy > before.AudioEnergy+1e-4
			}
			last[p.ID] = p
		}
		if more < 5 || !heard {
			return fmt.Errorf("%s: %d more frames, with sound: %t", name, more, heard)
		}
		return nil
	}
}
