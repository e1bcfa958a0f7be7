//go:build long && !race

package browser

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// lkClient is LiveKit's own client in a browser or in Node; see livekit/page.js.
type lkClient struct{ *guest }

// decoded is the page's report about another participant.
type decoded struct {
	Name, Identity, SID       string
	Announced, Codec          string // media types of the camera
	Frames, Width, Height     int
	ScreenFrames, ScreenWidth int
	Shares, Muted, Speaking   bool
	Energy                    float64
}

// report is the state that the page reports.
type report struct {
	Joined         bool
	Reconnects     int
	Moved          string // the room of the last RoomEvent.Moved
	Layers         []bool // which layers of its own camera are sent
	Problems, Data []string
	Chat           []struct{ Name, Text string }
	Participants   []decoded
}

func (p report) find(name string) (decoded, error) {
	for _, o := range p.Participants {
		if o.Name == name {
			return o, nil
		}
	}
	return decoded{}, fmt.Errorf("no %q among %+v", name, p.Participants)
}

// The packages of livekit/package.json with the newest livekit-client, and with one that waits after a full reconnect.
const newestClient, oldClient = "livekit-client", "livekit-client-old"

// serve serves the page and LiveKit's newest client.
func serve(t testing.TB) string {
	t.Helper()
	return serveClient(t, newestClient)
}

func serveClient(t testing.TB, npmPackage string) string {
	t.Helper()
	client := "livekit/node_modules/" + npmPackage + "/dist/livekit-client.umd.js"
	if _, err := os.Stat(client); err != nil {
		t.Fatalf("LiveKit's client is missing: npm ci --ignore-scripts in e2e/browser/livekit; \"make test-long\" does (%v)", err)
	}
	mux := http.NewServeMux()
	for _, name := range []string{"livekit/index.html", "livekit/page.js", client, strings.Replace(client, "umd", "e2ee.worker", 1)} {
		mux.HandleFunc("GET /"+name[strings.LastIndexByte(name, '/')+1:], func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, name) })
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "livekit/index.html") })
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// openLKClient opens the page in Chromium.
func openLKClient(t *testing.T, root, name string) lkClient {
	t.Helper()
	return openLKClientIn(t, &chromium, root, name)
}

func openLKClientIn(t *testing.T, in *shared, root, name string) lkClient {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	b := in.tab(t, name+"-livekit")
	f := lkClient{&guest{T: t, Tab: b, name: name, dialect: "livekit"}}
	t.Cleanup(func() {
		if t.Failed() || pictures() {
			f.save("end")
		}
	})
	if err := b.Open(ctx, root); err != nil {
		t.Fatal(err)
	}
	if err := b.Wait(ctx, "window.client"); err != nil {
		t.Fatalf("the page: %v\n%s", err, b.Console())
	}
	return f
}

// waitReport waits until the page's report satisfies met.
func (f lkClient) waitReport(what string, met func(p report) error) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), testkit.Timeout)
	defer cancel()
	begin := time.Now()
	var last error // the last error before the timeout
	for {
		asked := time.Now()
		p, err := Eval[report](ctx, f.Tab, "window.client.stats()")
		next := pollDelay(time.Since(asked))
		if err == nil {
			err = met(p)
		}
		if err == nil {
			f.Logf("%s (livekit) %s after %s", f.name, what, time.Since(begin).Round(time.Millisecond))
			return
		}
		if ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			last = fmt.Errorf("%w; problems %q", err, p.Problems)
		}
		select {
		case <-next:
		case <-ctx.Done():
			f.Fatalf("%s (livekit) %s: %v", f.name, what, last)
		}
	}
}

// sees waits until the audio and video of the others are decoded.
func (f lkClient) sees(others ...*guest) {
	f.Helper()
	first := map[string]decoded{}
	f.waitReport("sees and hears "+names(others), func(p report) error {
		var errs []error
		for _, o := range others {
			d, err := p.find(o.name)
			if err != nil {
				errs = append(errs, err)
				continue
			}
			if _, known := first[o.name]; !known {
				first[o.name] = d
			}
			if was := first[o.name]; d.Frames < was.Frames+minFrames || d.Width == 0 || d.Energy <= was.Energy {
				errs = append(errs, fmt.Errorf("%+v, and was %+v", d, was))
			}
		}
		return errors.Join(errs...)
	})
}

func names(all []*guest) string {
	var out []string
	for _, g := range all {
		out = append(out, g.name)
	}
	return strings.Join(out, ", ")
}

// samples returns a video frame and audio packets from the browser's encoders.
func (f lkClient) samples(width int) (picture []byte, sound [][]byte) {
	f.Helper()
	got := eval[struct {
		Picture string
		Sound   []string
	}](f.guest, fmt.Sprintf("window.client.samples(%d, %d)", width, width*9/16))
	picture, err := base64.StdEncoding.DecodeString(got.Picture)
	for _, s := range got.Sound {
		packet, wrong := base64.StdEncoding.DecodeString(s)
		sound, err = append(sound, packet), errors.Join(err, wrong)
	}
	if err != nil || len(picture) == 0 || len(sound) == 0 {
		f.Fatalf("the browser encoded %d bytes of video and %d audio packets: %v", len(picture), len(sound), err)
	}
	return picture, sound
}

// joinWithSDKPeer joins the page to a room, and also a Go SDK client that sends samples from the browser's
// encoders.
func (f lkClient) joinWithSDKPeer(lk lkguest.Door, room string) *livekittest.Client {
	f.Helper()
	token, err := lk.Token(room, "lara", livekittest.JoinOptions{Name: f.name})
	if err != nil {
		f.Fatal(err)
	}
	f.run(fmt.Sprintf("window.client.join(%q, %q)", lk.URL, token))
	picture, sound := f.samples(640)
	ctx, cancel := context.WithTimeout(f.Context(), testkit.Timeout)
	defer cancel()
	luc, err := lk.Dial(ctx, room, "luc", livekittest.JoinOptions{Name: "Luc", Picture: picture, Sound: sound, Media: synth.Config{FPS: 15}})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(luc.Leave)
	if err := errors.Join(luc.Publish(livekittest.Microphone), luc.Publish(livekittest.Camera)); err != nil {
		f.Fatal(err)
	}
	return luc
}

// TestLiveKitAlone runs the page and the SDK against LiveKit itself, to validate their reports.
func TestLiveKitAlone(t *testing.T) {
	t.Parallel()
	quiet.SDK()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	lk, lara := livekittest.Start(t, livekittest.Options{}), openLKClient(t, serve(t), "Lara")
	luc := lara.joinWithSDKPeer(lk.Door(), "r")
	lara.sees(&guest{name: "Luc"})
	for _, err := range []error{
		luc.WaitSound(ctx, "lara", livekittest.Microphone),
		luc.Wait(ctx, "frames", func() bool { return luc.Received("lara", livekittest.Camera).Foreign >= minFrames }),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	lara.run(`window.client.say("hello")`)
	lara.run(`window.client.mute(true)`)
	luc.Say("hello, too")
	if err := errors.Join(
		luc.WaitTold(ctx, livekittest.Told{What: livekittest.Said, Name: "Lara", Text: "hello"}),
		luc.WaitTold(ctx, livekittest.Told{What: livekittest.Muted, Name: "Lara", Text: livekittest.Microphone.String()}),
		luc.Mute(livekittest.Microphone, true),
	); err != nil {
		t.Fatal(err)
	}
	lara.waitReport("receives the chat message and the mute", func(p report) error {
		d, err := p.find("Luc")
		if err == nil && (!d.Muted || len(p.Chat) != 1 || p.Chat[0].Text != "hello, too" || p.Chat[0].Name != "Luc") {
			err = fmt.Errorf("%+v, %+v", d, p.Chat)
		}
		return err
	})
	luc.Leave()
	lara.waitReport("misses Luc", func(p report) error {
		if len(p.Participants) > 0 {
			return fmt.Errorf("%+v", p.Participants)
		}
		return nil
	})
}

// TestLiveKit runs a federated meeting of three lobby dialects, LiveKit's browser client and its Go SDK. All
// receive each other's media, chat, screens, mutes and leaves.
func TestLiveKit(t *testing.T) {
	quiet.SDK()
	lk := livekittest.Start(t, livekittest.Options{})
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		p := livekit.DefaultSettings()
		p.Name, p.URL, p.Key, p.Secret, p.Rooms = "lk", lk.URL(), livekittest.Key, bridge.Secret(lk.Secret()), []string{"*"}
		c.LiveKit = []livekit.Settings{p}
	}})
	play(t, n, lk.Door())
}

// play runs the meeting. The LiveKit clients join at lk.
func play(t *testing.T, n *node.Node, lk lkguest.Door) {
	t.Helper()
	m := &mixed{T: t, lara: openLKClient(t, serve(t), "Lara")}
	m.luc = m.lara.joinWithSDKPeer(lk, "meeting")
	for _, dialect := range []string{"ahoy", "k3k", "spreed"} {
		m.local = append(m.local, openForCrowd(t, &chromium, n, dialects[dialect].name, dialect).join())
	}
	m.meet()
	if pictures() {
		m.lara.save("meeting")
	}
	m.talk()
	m.share()
	m.mute()
	m.leave()
	t.Logf("\n%s", m)
}

// mixed is a meeting of three lobby participants and two LiveKit participants.
type mixed struct {
	*testing.T
	local []*guest
	lara  lkClient            // in a browser
	luc   *livekittest.Client // with the Go SDK
	got   []string            // lines of the result matrix
}

// note adds a line to the result matrix.
func (m *mixed) note(who, what, whose string) {
	m.got = append(m.got, fmt.Sprintf("%-6s %-8s of %s", who, what, whose))
}

// String returns the result matrix.
func (m *mixed) String() string { return strings.Join(m.got, "\n") }

// remoteGuests returns Lara and Luc as guests, which lobby pages look up by name.
func (m *mixed) remoteGuests() []*guest { return []*guest{m.lara.guest, m.second()} }

func (m *mixed) second() *guest { return &guest{T: m.T, name: "Luc", dialect: "livekit"} }

// do waits until the Go SDK client has received something from each listed participant.
func (m *mixed) do(what string, of []*guest, f func(ctx context.Context, identity, name string) error) {
	m.Helper()
	ctx, cancel := context.WithTimeout(m.Context(), testkit.Timeout)
	defer cancel()
	for _, o := range of {
		id, err := m.luc.WaitNamed(ctx, o.name)
		if err == nil {
			err = f(ctx, id, o.name)
		}
		if err != nil {
			m.Fatalf("Luc (livekit) %s of %s: %v", what, o.name, err)
		}
	}
	m.note("Luc", what, names(of))
}

func (m *mixed) meet() {
	m.Helper()
	meet(m.local, append(m.remoteGuests(), m.local...))
	for _, g := range m.local {
		m.note(g.name, "decodes", "all")
	}
	m.lara.sees(append([]*guest{m.second()}, m.local...)...)
	m.note("Lara", "decodes", "all")
	// The SDK has no decoder, so frames from real encoders count if they are complete and in order.
	m.do("receives", append([]*guest{m.lara.guest}, m.local...), func(ctx context.Context, id, _ string) error {
		frames := func() int { f := m.luc.Received(id, livekittest.Camera); return f.Foreign }
		before := frames()
		return errors.Join(m.luc.WaitSound(ctx, id, livekittest.Microphone),
			m.luc.Wait(ctx, "frames", func() bool { return frames() >= before+minFrames }))
	})
}

func (m *mixed) talk() {
	m.Helper()
	for _, g := range m.local {
		g.run(`window.lobby.say("hello from ` + g.name + `")`)
	}
	m.lara.run(`window.client.say("hello from Lara")`)
	m.luc.Say("hello from Luc")
	for _, g := range m.local {
		for _, o := range append(m.remoteGuests(), m.local...) {
			if o != g {
				g.reads(o, "hello from "+o.name)
			}
		}
		m.note(g.name, "reads", "all")
	}
	for _, o := range append([]*guest{m.second()}, m.local...) {
		m.lara.waitReport("reads "+o.name, func(p report) error {
			for _, line := range p.Chat {
				if line.Name == o.name && line.Text == "hello from "+o.name {
					return nil
				}
			}
			return fmt.Errorf("chat is %+v", p.Chat)
		})
	}
	m.note("Lara", "reads", "all")
	m.do("reads", append([]*guest{m.lara.guest}, m.local...), func(ctx context.Context, _, name string) error {
		return m.luc.WaitTold(ctx, livekittest.Told{What: livekittest.Said, Name: name, Text: "hello from " + name})
	})
}

// share checks that a lobby participant's screen reaches the LiveKit browser client, and the reverse.
func (m *mixed) share() {
	m.Helper()
	from := m.local[1]
	canvas := `(() => {
		const c = document.createElement("canvas");
		c.width = 800; c.height = 600;
		const g = c.getContext("2d");
		let n = 0;
		window.drawing = setInterval(() => { g.fillStyle = n % 2 ? "navy" : "teal"; g.fillRect(0, 0, 800, 600); g.fillStyle = "white"; g.font = "80px sans-serif"; g.fillText(String(n++), 40, 120); }, 50);
		return c.captureStream(15);
	})()`
	from.run(`window.lobby.share(` + canvas + `)`)
	m.lara.waitReport("sees the screen of "+from.name, func(p report) error {
		d, err := p.find(from.name)
		if err == nil && (d.ScreenFrames < minFrames || d.ScreenWidth < 400) {
			err = fmt.Errorf("%+v", d)
		}
		return err
	})
	from.run(`(clearInterval(window.drawing), window.lobby.unshare())`)
	m.lara.waitReport("sees the screen of "+from.name+" end", func(p report) error {
		d, err := p.find(from.name)
		if err == nil && d.Shares {
			err = fmt.Errorf("%+v", d)
		}
		return err
	})
	m.note("Lara", "screen", from.name)
	m.lara.run(`window.client.share(` + canvas + `)`)
	together(m.local, "sees the screen of Lara", func(*guest) func(s stats) error {
		return func(s stats) error {
			p, err := s.find("Lara", true)
			if err == nil && (p.Frames < minFrames || p.Width < 400) {
				err = fmt.Errorf("%d frames, %dx%d", p.Frames, p.Width, p.Height)
			}
			return err
		}
	})
	m.lara.run(`(clearInterval(window.drawing), window.client.unshare())`)
	together(m.local, "sees the screen of Lara end", func(*guest) func(s stats) error {
		return func(s stats) error {
			if _, err := s.find("Lara", true); err == nil {
				return errors.New("the screen is still listed")
			}
			return nil
		}
	})
	m.note(names(m.local), "screen", "Lara")
}

func (m *mixed) mute() {
	m.Helper()
	for _, on := range []bool{true, false} {
		m.lara.run(fmt.Sprintf("window.client.mute(%t)", on))
		together(m.local, fmt.Sprintf("sees Lara muted: %t", on), func(g *guest) func(s stats) error {
			return func(s stats) error {
				p, err := s.find("Lara", false)
				if err == nil && p.Muted != (on && g.features().showsMute) {
					err = fmt.Errorf("shown as mute: %t", p.Muted)
				}
				return err
			}
		})
		for _, g := range m.local {
			g.run(fmt.Sprintf(`window.lobby.mute("audio", %t)`, on))
			m.lara.waitReport(fmt.Sprintf("sees %s muted: %t", g.name, on), func(p report) error {
				d, err := p.find(g.name)
				if err == nil && d.Muted != on {
					err = fmt.Errorf("%+v", d)
				}
				return err
			})
		}
	}
	m.note("all", "mute", "all")
}

func (m *mixed) leave() {
	m.Helper()
	out := m.local[0]
	out.leaves(m.local[1:]...)
	m.local = m.local[1:]
	m.lara.waitReport("misses "+out.name, func(p report) error {
		if _, err := p.find(out.name); err == nil {
			return errors.New("the participant is still listed")
		}
		return nil
	})
	ctx, cancel := context.WithTimeout(m.Context(), testkit.Timeout)
	defer cancel()
	if err := m.luc.WaitTold(ctx, livekittest.Told{What: livekittest.Left, Name: out.name}); err != nil {
		m.Fatal(err)
	}
	m.lara.run("window.client.leave()")
	for _, g := range m.local {
		g.waitForLeave(m.lara.guest)
	}
	meet(m.local, append([]*guest{m.second()}, m.local...))
	m.luc.Leave()
	for _, g := range m.local {
		g.waitForLeave(m.second())
	}
	m.note("all", "leave", "all")
}
