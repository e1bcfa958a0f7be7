//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkproto"
	"dragoman/dialects/transcript/record"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/stage"
	"dragoman/e2e/testkit"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
	"dragoman/e2e/transcript/transcripttest"
	"dragoman/media/synth"
)

// TestRecorded replays recorded meetings of two pages, the lobby's or a vendor's, first on a fresh node and then again on the same one,
// for all dialects concurrently.
func TestRecorded(t *testing.T) {
	t.Parallel()
	replayRecordings(t, 2)
}

func replayRecordings(t *testing.T, times int) {
	files, err := filepath.Glob("../dialects/*/testdata/recorded/*.jsonl")
	if err != nil || len(files) < 6 {
		t.Fatalf("%d recordings, %v: want one of each dialect", len(files), err)
	}
	n := node.Start(t, node.Options{})
	var dialects sync.WaitGroup
	defer dialects.Wait()
	for _, name := range files {
		s, err := transcript.Load(name)
		if err != nil {
			t.Fatal(err)
		}
		transcripttest.SetTimeout(s)
		// Parallel subtests would queue behind all other meetings. These take longest and mostly wait.
		dialects.Go(func() {
			t.Run(s.Dialect+"/"+filepath.Base(name), func(t *testing.T) {
				target := n.URL()
				if strings.HasSuffix(name, "livekit/testdata/recorded/meeting.jsonl") { // recorded at a LiveKit server, which has no path prefix
					target += "/livekit"
				}
				for i := range times {
					if r := tryWithMedia(t, s, target); !r.Same() {
						t.Fatalf("run %d: %s", i+1, formatReport(t, name, r))
					}
				}
			})
		})
	}
}

// TestLiveKitReplayFindsDifferences changes one expected state in the recording from a LiveKit server.
func TestLiveKitReplayFindsDifferences(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../dialects/livekit/testdata/recorded/meeting.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	// The client sends an unmute instead of its mute, so the muted state never arrives.
	text := strings.Replace(string(data), `{"mute":{"muted":true,`, `{"mute":{`, 1)
	s, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	transcripttest.SetTimeout(s)
	muted := slices.IndexFunc(s.Steps, func(s transcript.Step) bool {
		text := transcript.Stringify(s.Msg.V)
		return strings.HasPrefix(text, `{"participant"`) && strings.Contains(text, `"muted":true`)
	})
	s.Steps = s.Steps[:muted+1]
	s.Steps[muted].Within = transcript.Duration(time.Second)
	r := tryWithMedia(t, s, node.Start(t, node.Options{}).URL()+"/livekit")
	if !slices.ContainsFunc(r.Findings, func(f replay.Finding) bool { return f.Counts() && f.Line == s.Steps[muted].Line }) {
		t.Error(formatReport(t, "livekit", r))
	}
}

// TestRecorder records a meeting of two scripted clients of each dialect, and replays the recording twice on the
// same node.
func TestRecorder(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	server, err := transport.Remote(n.URL())
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range driver.Dialects() {
		t.Run(d.Name, func(t *testing.T) {
			t.Parallel()
			rec := record.NewTranscriber(d.Name, "two meet")
			rec.Decode(codecsOf(d.Name))
			proxy := httptest.NewServer(rec.Proxy(server))
			defer proxy.Close()
			runShortMeeting(t, d, proxy.Listener.Addr().String(), rec)
			if n := rec.Outsiders(0); n != 0 {
				t.Errorf("%d recorded clients count as outsiders", n)
			}
			s := rec.Script()
			var file strings.Builder
			if err := s.Write(&file); err != nil {
				t.Fatal(err)
			}
			s, err := transcript.Read(strings.NewReader(file.String()))
			if err != nil {
				t.Fatalf("%v in\n%s", err, file.String())
			}
			transcripttest.SetTimeout(s)
			for range 2 {
				if r := tryWithMedia(t, s, n.URL()); !r.Same() {
					t.Fatalf("%s\n%s", formatReport(t, d.Name, r), file.String())
				}
			}
		})
	}
}

// TestRecorderFindsOutsiders records one client of each dialect, which meets a client that has bypassed the recorder.
func TestRecorderFindsOutsiders(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	server, err := transport.Remote(n.URL())
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range driver.Dialects() {
		t.Run(d.Name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			rec := record.NewTranscriber(d.Name, "one among others")
			rec.Decode(codecsOf(d.Name))
			proxy := httptest.NewServer(rec.Proxy(server))
			defer proxy.Close()
			room := "outsider of " + d.Name
			if err := joinSparse(t, n, d, room, "Anna").Publish(ctx, bridge.Camera); err != nil {
				t.Fatal(err)
			}
			ben := d.New(driver.Options{Addr: proxy.Listener.Addr().String(), Path: "/" + d.Name, Name: "Ben", Media: synth.Config{Sparse: true}})
			defer ben.Close()
			if err := ben.Join(ctx, room, bridge.NoRole); err != nil {
				t.Fatal(err)
			}
			if _, err := ben.Sees(ctx, "Anna", bridge.Camera); err != nil {
				t.Fatal(err)
			}
			if err := rec.Close(); err != nil {
				t.Fatal(err)
			}
			if count, err := rec.MarkOutsiders(); count != 1 || err != nil {
				t.Errorf("%d outsiders, %v; want 1", count, err)
			}
			if r := tryWithMedia(t, rec.Script(), n.URL()); r.Err == nil || !strings.Contains(r.Err.Error(), "did not connect through the recorder: 1") {
				t.Errorf("the replay ends with %v", r.Err)
			}
		})
	}
}

// TestRecorderRedactsLiveKit records a meeting of clients of LiveKit's SDK.
func TestRecorderRedactsLiveKit(t *testing.T) {
	t.Parallel()
	server, err := transport.Remote(node.Start(t, node.Options{}).URL())
	if err != nil {
		t.Fatal(err)
	}
	d, _ := driver.Lookup("livekit")
	rec := record.NewTranscriber(d.Name, "two meet")
	rec.Decode(codecsOf(d.Name))
	proxy := httptest.NewServer(rec.Proxy(server))
	defer proxy.Close()
	runShortMeeting(t, d, proxy.Listener.Addr().String(), rec)
	var file strings.Builder
	if err := rec.Script().Write(&file); err != nil || !strings.Contains(file.String(), "addTrack") {
		t.Fatalf("%v in\n%s", err, file.String())
	}
	for _, leak := range []string{"eyJhbGci", "ice-pwd", `"binary"`, "omitted"} {
		if strings.Contains(file.String(), leak) {
			t.Errorf("%s is in\n%s", leak, file.String())
		}
	}
}

// runShortMeeting runs a short meeting with audio, video, a chat message, a mute and a screen share.
func runShortMeeting(t *testing.T, d driver.Dialect, addr string, rec *record.Transcriber) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil && !errors.Is(err, driver.ErrUnable) {
			t.Fatal(err)
		}
	}
	sees := func(c driver.Driver, who string, src bridge.Source) {
		t.Helper()
		_, err := c.Sees(ctx, who, src)
		must(err)
	}
	var both []driver.Driver
	for _, name := range []string{"Anna", "Ben"} {
		c := d.New(driver.Options{Addr: addr, Path: "/" + d.Name, Name: name, Media: synth.Config{Sparse: true}})
		defer c.Close()
		must(c.Join(ctx, "team room of "+d.Name, bridge.NoRole))
		// Otherwise the second join can overtake the end of the first, in the recording or in a replay.
		if f, ok := c.(interface{ Flush(context.Context) error }); ok && both == nil {
			must(f.Flush(ctx))
		}
		both = append(both, c)
	}
	a, b := both[0], both[1]
	// Publish after both have joined, so that each learns of the other's media from an event and not by chance
	// from the initial state.
	must(a.Publish(ctx, bridge.Camera))
	if d.Name == "nkmedia" { // subscribing also creates a member, and concurrently created members arrive in any order
		sees(b, "Anna", bridge.Camera)
	}
	must(b.Publish(ctx, bridge.Camera))
	sees(b, "Anna", bridge.Camera)
	sees(a, "Ben", bridge.Camera)
	must(a.Say(ctx, "", "hello"))
	for _, on := range []bool{true, false} {
		must(a.Mute(ctx, on))
		what := driver.Unmuted
		if on {
			what = driver.Muted
		}
		if b.Shows(what) {
			must(b.Saw(ctx, driver.Sight{What: what, Who: "Anna"}))
		}
		if d.Name == "asn" { // the server merges two changes that the party has yet to receive, so a replay might get neither
			must(a.Saw(ctx, driver.Sight{What: what, Who: "Anna"}))
		}
	}
	if !d.NoScreen {
		must(a.Publish(ctx, bridge.Screen))
		sees(b, "Anna", bridge.Screen)
	}
	must(rec.Close()) // leaving causes concurrent events; the recorded lobby meetings cover it
}

// tryWithMedia plays a script on a server, with real media.
func tryWithMedia(t *testing.T, s *transcript.Script, address string) *replay.Report {
	t.Helper()
	w, err := transport.Remote(address)
	if err != nil {
		t.Fatal(err)
	}
	media := stage.New(w)
	defer media.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	return replay.Try(ctx, s, media, replay.Options{Codecs: codecsOf(s.Dialect), Sign: lkproto.Signer("devkey", "secret")})
}

func codecsOf(dialect string) map[string]transcript.Codec {
	if dialect != "livekit" {
		return nil
	}
	return map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}}
}

func formatReport(t *testing.T, name string, r *replay.Report) string {
	t.Helper()
	var b strings.Builder
	if err := (report.Text{}).Write(&b, report.Result{Name: name, Report: r}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
