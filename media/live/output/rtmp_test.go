package output_test

import (
	"context"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib/pkg/message"

	"dragoman/bridge"
	"dragoman/media/live"
	"dragoman/media/live/output"
	"dragoman/media/live/output/outputtest"
)

const testURL = "rtmp://live.example.org/live/planted-key"

// destination is a server in memory, with a policy that leads to it.
type destination struct {
	*outputtest.Server
	t      *testing.T
	policy *output.Policy
	roots  *x509.CertPool
}

func newDestination(t *testing.T) *destination {
	return &destination{Server: outputtest.NewServer(t), t: t, policy: parsePolicy(t, "*")}
}

// start starts an output, and waits until it is idle.
func (d *destination) start(url string, o output.Options) *output.RTMP {
	if d.policy.Lookup == nil {
		d.policy.Lookup = d.Lookup
	}
	if d.policy.Dial == nil {
		d.policy.Dial = d.Dial
	}
	if o.Format == (live.Format{}) {
		o.Format = outputtest.Format
	}
	out := output.StartRTMP(output.RTMPConfig{Options: o, Destination: parseURL(d.t, url), Policy: d.policy, RootCAs: d.roots})
	d.t.Cleanup(func() { out.Close(context.Background()) })
	synctest.Wait()
	return out
}

func TestRTMPStartsAtKeyFrame(t *testing.T) {
	for name, want := range map[string][2]int{"both": {100, 187}, "video": {100, 0}, "audio": {0, 234}} {
		synctest.Test(t, func(t *testing.T) {
			var changes, requests atomic.Int32
			d := newDestination(t)
			d.Set(outputtest.Behavior{Greeting: []message.Message{&message.UserControlPingRequest{}}})
			out := d.start(testURL, output.Options{Format: formats[name], OnChange: func() { changes.Add(1) }, RequestKeyFrame: func() { requests.Add(1) }})
			checkStatus(t, out, bridge.OutputActive, "")
			out.Write(live.Frame{Key: true, NALUs: [][]byte{{0x67}, {0x68}}}) // an invalid SPS
			play(out, 101, 106)
			out.Close(t.Context())
			synctest.Wait()
			status, s := checkStatus(t, out, bridge.OutputFinished, ""), d.Streams()[0]
			if (len(s.Video) != want[0] || len(s.Audio) != want[1]) || want[0] > 0 && (s.Video[0] != 0 || s.Keys[0] != 0) || !s.IsUnpublished || s.Pongs != 1 {
				t.Errorf("%s: %d video and %d audio frames in %+v", name, len(s.Video), len(s.Audio), s)
			}
			if status.Bytes == 0 || status.Dropped != 0 || changes.Load() != 2 || int(requests.Load()) != min(want[0], 1) {
				t.Errorf("%s: %+v after %d changes and %d key frame requests", name, status, changes.Load(), requests.Load())
			}
		})
	}
}

func TestFirstFailureIsFinal(t *testing.T) {
	for reason, b := range map[string]outputtest.Behavior{
		"cannot connect to live.example.org on port 1935": {IsDown: true},
		"did not respond within 10s":                      {IsMute: true},
		"refused the stream; check the stream key":        {RefusedKey: "planted-key"},
		"right after the start; check the stream key":     {DropsEarly: true},
		"check the path":                 {RefuseApplication: func(string) string { return "planted" }},
		"requires a user and a password": {RefuseApplication: requirePassword},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDestination(t)
			d.Set(b)
			out := d.start(testURL, output.Options{})
			play(out, 0, 11)
			out.Pause()
			out.Resume()
			out.Close(t.Context())
			checkStatus(t, out, bridge.OutputFailed, reason)
			if n := len(d.Dialed()); n != 1 && !b.DropsEarly {
				t.Errorf("%s: %d attempts", reason, n)
			}
		})
	}
}

// requirePassword responds as Wowza does, for the user jo with the password "p@ss".
func requirePassword(app string) string {
	hash := func(s string) string { sum := md5.Sum([]byte(s)); return base64.StdEncoding.EncodeToString(sum[:]) }
	m := regexp.MustCompile(`^live\?authmod=adobe&user=jo&challenge=(.*)&response=(.*)&opaque=o\+==$`).FindStringSubmatch(app)
	switch {
	case !strings.Contains(app, "authmod"):
		return "[ AccessManager.Reject ] : [ code=403 need auth; authmod=adobe ] : "
	case m == nil:
		return "[ AccessManager.Reject ] : [ authmod=adobe ] : ?reason=needauth&user=jo&salt=s+==&challenge=c==&opaque=o+=="
	case m[2] != hash(hash("jos+==p@ss")+"o+=="+m[1]):
		return "[ AccessManager.Reject ] : [ authmod=adobe ] : ?reason=authfailed&opaque=o+=="
	}
	return ""
}

func TestUserAndPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		d.Set(outputtest.Behavior{RefuseApplication: requirePassword})
		checkStatus(t, d.start("rtmp://jo:p%40ss@example.org/live/a", output.Options{}), bridge.OutputActive, "")
		checkStatus(t, d.start("rtmp://jo:planted@example.org/live/b", output.Options{}), bridge.OutputFailed, "refused the user or the password")
	})
}

func TestRTMPSVerifiesCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		text, roots := outputtest.NewCertificate(t)
		certificate, err := tls.X509KeyPair(text, text)
		if err != nil {
			t.Fatal(err)
		}
		d.Set(outputtest.Behavior{TLS: &tls.Config{Certificates: []tls.Certificate{certificate}}})
		d.roots = x509.NewCertPool()
		checkStatus(t, d.start("rtmps://live.example.org/live/key", output.Options{}), bridge.OutputFailed, "certificate")
		d.roots = roots
		checkStatus(t, d.start("rtmps://other.example.org/live/key", output.Options{}), bridge.OutputFailed, "certificate")
		checkStatus(t, d.start(testURL, output.Options{}), bridge.OutputFailed, "rtmps://")
		checkStatus(t, d.start("rtmps://live.example.org/live/key", output.Options{}), bridge.OutputActive, "")
		if d.Dialed()[0] != "203.0.113.7:443" {
			t.Errorf("dialed %v", d.Dialed())
		}
	})
}

func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		out := d.start(testURL, output.Options{})
		for round := range 2 { // each outage has the whole period
			from := float64(40 * round)
			play(out, from, from+6)
			d.Set(outputtest.Behavior{IsDown: true})
			play(out, from+6, from+31)
			checkStatus(t, out, bridge.OutputActive, "cannot connect")
			d.Set(outputtest.Behavior{})
			play(out, from+31, from+40)
			if s := checkStatus(t, out, bridge.OutputActive, ""); s.Retries == 0 || s.LastRetry.IsZero() {
				t.Errorf("status %+v", s)
			}
			if s := d.Streams()[round+1]; len(s.Video) < 125 || s.Video[0] != 0 || s.Keys[0] != 0 {
				t.Errorf("after the outage: %v", s.Video)
			}
		}
		d.Set(outputtest.Behavior{IsDown: true})
		play(out, 80, 113)
		checkStatus(t, out, bridge.OutputFailed, "cannot connect")
	})
}

func TestSuccessorWaitsForPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		first := d.start(testURL, output.Options{})
		play(first, 0, 1)
		second := d.start(testURL, output.Options{Generation: 1, Previous: first.Status()})
		time.Sleep(20 * time.Second) // virtual time
		checkStatus(t, second, bridge.OutputActive, "no other encoder")
		first.HandOver(t.Context())
		play(second, 0, 5)
		before, after := checkStatus(t, first, bridge.OutputActive, ""), checkStatus(t, second, bridge.OutputActive, "")
		if after.Started != before.Started || after.Bytes <= before.Bytes {
			t.Errorf("%+v continues %+v", after, before)
		}
	})
}

func TestSlowDestinationSkipsToKeyFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		out := d.start(testURL, output.Options{})
		start := time.Now()
		play(out, 0, 3)
		d.Set(outputtest.Behavior{IsStalled: true})
		play(out, 3, 11)
		d.Set(outputtest.Behavior{})
		play(out, 11, 14)
		synctest.Wait()
		status, s := checkStatus(t, out, bridge.OutputActive, ""), d.Streams()[0]
		if time.Since(start) > 14*time.Second {
			t.Error("Write has blocked")
		}
		for i := 1; i < len(s.Video); i++ {
			if s.Video[i]-s.Video[i-1] != outputtest.FrameInterval && !slices.Contains(s.Keys, s.Video[i]) {
				t.Errorf("the frame at %v follows a gap, and is no key frame", s.Video[i])
			}
		}
		if all := len(outputtest.Frames(outputtest.Format, 0, 14*time.Second)); findLongestGap(s.Video) < 4*time.Second || int(status.Dropped)+len(s.Video)+len(s.Audio) != all {
			t.Errorf("%d dropped, %d video and %d audio frames of %d", status.Dropped, len(s.Video), len(s.Audio), all)
		}

		d.Set(outputtest.Behavior{IsStalled: true})
		play(out, 14, 28)
		if out.Status().Retries == 0 {
			t.Error("a write has no timeout")
		}
	})
}

func TestPauseAndResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		out := d.start(testURL, output.Options{})
		play(out, 0, 1)
		synctest.Wait()
		out.Pause()
		out.Pause()
		play(out, 1, 61)
		out.HandOver(t.Context())
		out.Resume()
		out = d.start(testURL, output.Options{Generation: 1, Previous: out.Status()})
		checkStatus(t, out, bridge.OutputPaused, "")
		if s := d.Streams(); len(s) != 1 || len(s[0].Video) != 25 || !s[0].IsClosed {
			t.Fatalf("during the pause: %+v", s)
		}
		d.Set(outputtest.Behavior{IsDown: true})
		out.Resume()
		synctest.Wait()
		checkStatus(t, out, bridge.OutputStarting, "cannot connect")
		d.Set(outputtest.Behavior{})
		out.Resume()
		play(out, 61, 64)
		synctest.Wait()
		checkStatus(t, out, bridge.OutputActive, "")
		if s := d.Streams(); len(s) != 2 || len(s[1].Video) != 50 {
			t.Errorf("after the pause: %+v", s)
		}
	})
}

func TestCloseIsPrompt(t *testing.T) {
	for _, b := range []outputtest.Behavior{{IsMute: true}, {IsStalled: true}, {IsDown: true}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDestination(t)
			if !b.IsStalled {
				d.Set(b)
			}
			out := d.start(testURL, output.Options{Generation: 1})
			d.Set(b)
			play(out, 0, 3)
			start := time.Now()
			out.Close(t.Context())
			checkStatus(t, out, bridge.OutputFinished, "")
			if took := time.Since(start); took > time.Second || took > 0 && !b.IsStalled {
				t.Errorf("%+v: Close took %v", b, took)
			}
		})
	}
}

func TestTalkativeDestinationIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDestination(t)
		d.Set(outputtest.Behavior{Greeting: slices.Repeat([]message.Message{&message.DataAMF0{ChunkStreamID: 4, Payload: []any{strings.Repeat("a", 60000)}}}, 20)})
		out := d.start(testURL, output.Options{})
		checkStatus(t, out, bridge.OutputActive, "closed the connection")
	})
}
