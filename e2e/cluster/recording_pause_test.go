//go:build long && !race

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// The voices of a paused meeting, in Hz. Ben does not consent, and only Cem is on the paused node.
const annVoice, encoderVoice, cemVoice, benVoice = 500, 1300, 2200, 3200

// TestRecordingSurvivesPausedNode pauses the second of three nodes in each role. The roles run concurrently, because
// they mostly wait.
func TestRecordingSurvivesPausedNode(t *testing.T) {
	roles := map[string]struct{ owner, recorder int }{"owner": {1, 2}, "recorder": {0, 1}, "both": {1, 1}, "participant": {0, 2}}
	for _, pause := range []time.Duration{7 * time.Second, 60 * time.Second, 200 * time.Second} {
		t.Run(fmt.Sprint(pause.Seconds(), "s"), func(t *testing.T) {
			var all sync.WaitGroup
			for name, role := range roles {
				all.Go(func() { t.Run(name, func(t *testing.T) { recordWithPause(t, role.owner, role.recorder, pause) }) })
			}
			all.Wait()
		})
	}
}

func recordWithPause(t *testing.T, owner, recorder int, pause time.Duration) {
	const before, after = 10 * time.Second, 10 * time.Second
	c := newTestCluster(t)
	for _, name := range []string{"n0", "n1", "n2"} {
		c.add(name, recorderEnv(filepath.Join(c.dir, name))...)
	}
	c.waitForCluster()
	front, paused := c.nodes[0], c.nodes[1]
	m, room := &recordedMeeting{testCluster: c, front: front, leave: func() {}}, ""
	for i := 0; room == "" || c.owner(room) != c.nodes[owner]; i++ {
		room = fmt.Sprint("paused-", i)
		_, err := front.operator().Create(t.Context(), admin.Spec{ID: room, Settings: admin.Settings{Settings: bridge.Settings{Consent: bridge.ConsentAsk}}})
		c.check(err)
	}
	ann, cem := front.speak(room, "Ann", annVoice), paused.speak(room, "Cem", cemVoice)
	front.speak(room, "Ben", benVoice)
	front.encode(room, encoderVoice)
	r, err := c.nodes[recorder].operator().StartRecording(t.Context(), admin.StartRecording{Room: room, Format: recording.Ogg})
	c.check(err, ann.Say(t.Context(), "", bridge.ChatConsentYes), cem.Say(t.Context(), "", bridge.ChatConsentYes))
	m.id, m.begin = r.ID, time.Now()
	m.continueFor(before)

	pausedAt := time.Since(r.Created)
	paused.signal(syscall.SIGSTOP)
	m.continueFor(pause)
	paused.signal(syscall.SIGCONT)
	c.waitForCluster()
	if pause > 30*time.Second { // Cem's connection has timed out, and this client does not reconnect
		c.check(paused.speak(room, "Cem", cemVoice).Say(t.Context(), "", bridge.ChatConsentYes))
	}
	m.continueFor(15*time.Second + after) // a room that has lost its recorder stops after 12 s
	m.stop()

	done := m.await("the result has all parts", func(r admin.MediaRecording) bool { return r.State == recording.Complete && r.RetryAt.IsZero() })
	file := m.download(done.Files[0].Name, "result.ogg")
	length := time.Duration(len(capturetest.FFmpeg(t, "-i", file, "-ar", "1000", "-ac", "1", "-f", "s8", "-"))) * time.Millisecond
	for name, voice := range map[string]int{"Ann": annVoice, "the encoder": encoderVoice, "Cem": cemVoice} {
		beeps := capturetest.Beeps(t, file, voice, 0, length)
		first, _ := slices.BinarySearch(beeps, pausedAt)
		last, _ := slices.BinarySearch(beeps, length-after)
		missing := m.ended.Sub(m.begin) - time.Duration(len(beeps))*capturetest.Period
		t.Logf("%s: %d beeps in %v, %v missing", name, len(beeps), length, missing.Round(time.Second))
		if min(first, len(beeps)-last) < 3 || voice != cemVoice && missing > 16*time.Second {
			t.Errorf("the recording lacks %s: beeps at %v", name, beeps)
		}
	}
	if beeps := capturetest.Beeps(t, file, benVoice, 0, length); len(beeps) > 0 {
		t.Errorf("the recording has Ben at %v", beeps)
	}
	if all, err := front.operator().Recordings(t.Context(), recording.Filter{}); all.Total != 1 {
		t.Errorf("%d recordings: %v", all.Total, err)
	}
}

func (c *testCluster) voice(frequency float64) synth.Config {
	media := clips{capturetest.Audio(c.TB, frequency), capturetest.Video(c.TB, "VP8", "red", 64, 36)}
	return synth.Config{Real: media, FewCodecs: true, FPS: int(time.Second / capturetest.VideoInterval)}
}

// speak joins a participant who beeps at a frequency.
func (n *node) speak(room, name string, frequency float64) driver.Driver {
	c := n.t
	d := dialect(c.TB, "ahoy").New(driver.Options{Addr: n.ports.HTTP, Path: "/ahoy", Name: name, Media: c.voice(frequency)})
	c.Cleanup(d.Close)
	c.do(name+" joins", func(ctx context.Context) error {
		return cmp.Or(d.Join(ctx, room, bridge.NoRole), d.Publish(ctx, bridge.Camera))
	})
	return d
}

// encode connects a WHIP encoder that beeps at a frequency, with a key that consents.
func (n *node) encode(room string, frequency float64) {
	c, ctx := n.t, n.t.Context()
	key, err := n.operator().CreateStreamKey(ctx, admin.StreamKeyRequest{Room: room, Name: "Encoder", Consent: true})
	c.check(err)
	devices := synth.NewClient(c.voice(frequency))
	c.Cleanup(devices.Close)
	peer, err := devices.Peer()
	c.check(err)
	c.Cleanup(func() { _ = peer.Close() })
	c.check(peer.Publish(true, false))
	offer, err := peer.Offer(ctx)
	c.check(err)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.ports.HTTP+"/whip/"+room, strings.NewReader(offer))
	c.check(err)
	request.Header = http.Header{"Content-Type": {"application/sdp"}, "Authorization": {"Bearer " + key.Key}}
	response, err := http.DefaultClient.Do(request)
	c.check(err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if c.check(err); response.StatusCode != http.StatusCreated {
		c.Fatalf("WHIP: %s: %s", response.Status, answer)
	}
	c.do("the encoder connects", func(ctx context.Context) error {
		return cmp.Or(peer.Accept(ctx, string(answer)), peer.WaitConnected(ctx))
	})
}
