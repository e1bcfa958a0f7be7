//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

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

// TestRecorded replays recorded meetings of two lobby users, first on a fresh node and then again on the same one,
// for all dialects concurrently.
func TestRecorded(t *testing.T) {
	t.Parallel()
	replayRecordings(t, 2)
}

func replayRecordings(t *testing.T, times int) {
	files, err := filepath.Glob("../dialects/*/testdata/recorded/*.jsonl")
	if err != nil || len(files) < 5 {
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
			t.Run(s.Dialect, func(t *testing.T) {
				for i := range times {
					if r := tryWithMedia(t, s, n.URL()); !r.Same() {
						t.Fatalf("run %d: %s", i+1, formatReport(t, name, r))
					}
				}
			})
		})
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
		if d.Name == "livekit" { // its times and ids differ in a replay; see TestRecorderRedactsLiveKit
			continue
		}
		t.Run(d.Name, func(t *testing.T) {
			t.Parallel()
			rec := record.NewRecording(d.Name, "two meet")
			proxy := httptest.NewServer(rec.Proxy(server))
			defer proxy.Close()
			runShortMeeting(t, d, proxy.Listener.Addr().String(), rec)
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

// TestRecorderRedactsLiveKit records a meeting of clients of LiveKit's SDK.
func TestRecorderRedactsLiveKit(t *testing.T) {
	t.Parallel()
	server, err := transport.Remote(node.Start(t, node.Options{}).URL())
	if err != nil {
		t.Fatal(err)
	}
	d, _ := driver.Lookup("livekit")
	rec := record.NewRecording(d.Name, "two meet")
	rec.Decode(map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}})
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
func runShortMeeting(t *testing.T, d driver.Dialect, addr string, rec *record.Recording) {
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
	return replay.Try(ctx, s, media, replay.Options{})
}

func formatReport(t *testing.T, name string, r *replay.Report) string {
	t.Helper()
	var b strings.Builder
	if err := (report.Text{}).Write(&b, report.Result{Name: name, Report: r}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
