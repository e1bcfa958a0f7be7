//go:build long && !race

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
	"dragoman/e2e/testkit/seaweedfs"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

const beepFrequency = 1000 // Hz

// clips implements synth.RealMedia.
type clips struct{ audio, video capturetest.Clip }

func (c clips) Audio(at time.Duration) []byte        { return c.audio.At(at) }
func (c clips) Video(_ int, at time.Duration) []byte { return c.video.At(at) }

// recordedMeeting is a recording of one participant, who flashes and beeps every two seconds.
type recordedMeeting struct {
	*testCluster
	front        *node // has the participant, and serves the test's requests
	ann          driver.Driver
	leave        func()
	id           string
	begin, ended time.Time
}

func (c *testCluster) check(errs ...error) {
	c.Helper()
	if err := errors.Join(errs...); err != nil {
		c.Fatal(err)
	}
}

func (n *node) operator() *ctl.Client {
	client := inprocess.Operator("http://" + n.ports.Admin)
	client.HTTP.Timeout = time.Minute // a stop syncs the files
	return client
}

func recorderEnv(dir string, more ...string) []string {
	return append([]string{"DRAGOMAN_RECORDER_DIR=" + dir, "DRAGOMAN_RECORDER_MIN_FREE=0"}, more...)
}

func bucketEnv(endpoint string) []string {
	const key = "DRAGOMAN_RECORDER_S3_"
	return []string{key + "ENDPOINT=" + endpoint, key + "BUCKET=" + seaweedfs.Bucket, key + "ACCESS_KEY=" + seaweedfs.AccessKey, key + "SECRET=" + seaweedfs.Secret}
}

// recordMeeting starts a recording in a room that asks for consent, so that a lost consent shows as missing media.
func (c *testCluster) recordMeeting(front, owner, recorder *node) *recordedMeeting {
	m, room := &recordedMeeting{testCluster: c, front: front}, ""
	for i := 0; room == "" || c.owner(room) != owner; i++ {
		room = fmt.Sprint("recorded-", i)
		_, err := front.operator().Create(c.Context(), admin.Spec{ID: room, Settings: admin.Settings{Settings: bridge.Settings{Consent: bridge.ConsentAsk}}})
		c.check(err)
	}
	media := clips{capturetest.Audio(c.TB, beepFrequency), capturetest.Video(c.TB, "VP8", "red", 320, 180)}
	m.ann = dialect(c.TB, "ahoy").New(driver.Options{
		Addr: front.ports.HTTP, Path: "/ahoy", Name: "Ann", Media: synth.Config{Real: media, FewCodecs: true, FPS: int(time.Second / capturetest.VideoInterval)},
	})
	m.leave = sync.OnceFunc(m.ann.Close)
	c.Cleanup(m.leave)
	c.do("Ann joins", func(ctx context.Context) error {
		return cmp.Or(m.ann.Join(ctx, room, bridge.NoRole), m.ann.Publish(ctx, bridge.Camera))
	})
	r, err := recorder.operator().StartRecording(c.Context(), admin.StartRecording{Room: room})
	c.check(err, m.ann.Say(c.Context(), "", bridge.ChatConsentYes))
	m.id, m.begin = r.ID, time.Now()
	m.continueFor(6 * time.Second)
	return m
}

func (*recordedMeeting) continueFor(d time.Duration) {
	time.Sleep(d) //nolint:forbidigo // a period of the recording
}

func (m *recordedMeeting) await(what string, done func(admin.MediaRecording) bool) (r admin.MediaRecording) {
	m.Helper()
	defer func() {
		if m.Failed() {
			m.Logf("%+v", r)
		}
	}()
	m.within(10*time.Minute, what, func() bool { // FFmpeg has the lowest priority
		var err error
		m.continueFor(100 * time.Millisecond)
		if r, err = m.front.operator().Recording(m.Context(), m.id); r.State == recording.Failed || r.State == recording.Aborted {
			m.Fatalf("the recording has ended before %s", what)
		}
		return err == nil && done(r)
	})
	return r
}

func (m *recordedMeeting) awaitReason(text string) {
	m.Helper()
	m.await("the reason has "+text, func(r admin.MediaRecording) bool { return strings.Contains(r.Reason, text) })
}

// recorder returns the node that captures.
func (m *recordedMeeting) recorder() *node {
	m.Helper()
	r := m.await("the recording is active", func(r admin.MediaRecording) bool { return r.State == recording.Active })
	return m.named(r.Node[:2])
}

func (m *recordedMeeting) stop() {
	m.Helper()
	m.ended = time.Now()
	_, err := m.front.operator().ControlRecording(m.Context(), m.id, recording.Stop)
	m.check(err)
	m.leave()
}

// checkResult checks that there is one complete MP4 file, which lacks at most maxGap of the meeting.
func (m *recordedMeeting) checkResult(minParts int, maxGap time.Duration) {
	m.Helper()
	r := m.await("the MP4 file is complete", func(r admin.MediaRecording) bool {
		return r.State == recording.Complete && r.RetryAt.IsZero() && filepath.Ext(r.Files[0].Name) == ".mp4"
	})
	file := m.download(r.Files[0].Name, "result.mp4")
	capturetest.FFmpeg(m.TB, "-i", file, "-f", "null", "-")
	length := time.Duration(len(capturetest.FFmpeg(m.TB, "-i", file, "-ar", "1000", "-ac", "1", "-f", "s8", "-"))) * time.Millisecond
	beeps, flashes := capturetest.Beeps(m.TB, file, beepFrequency, 0, length), capturetest.Flashes(m.TB, file, image.Pt(40, 40), 0, length)
	missing, gaps := m.ended.Sub(m.begin)-length, m.measureGaps(r)
	m.Logf("%v long, %v missing, %d beeps, %d flashes, video gaps between the parts %v", length, missing.Round(10*time.Millisecond), len(beeps), len(flashes), gaps)
	signals := int(length/capturetest.Period) - 2 // the first may precede a key frame, and the last may be cut
	if missing > time.Second {                    // a part that ends abruptly also lacks the media that was buffered
		signals -= 2
	}
	if len(gaps)+1 < minParts || max(missing, slices.Max(append(gaps, 0))) > maxGap || min(len(beeps), len(flashes)) < signals {
		m.Errorf("the result is incomplete: beeps at %v, flashes at %v: %+v", beeps, flashes, r)
	}
	if all, err := m.front.operator().Recordings(m.Context(), recording.Filter{}); all.Total != 1 {
		m.Errorf("%d recordings: %v", all.Total, err)
	}
}

func (m *recordedMeeting) download(name, as string) string {
	f, err := os.Create(filepath.Join(m.TempDir(), as))
	m.check(err)
	m.check(m.front.operator().DownloadRecording(m.Context(), m.id, name, f), f.Close())
	return f.Name()
}

// measureGaps returns the times from the end of each part to the first frame of the next. An overlap is negative.
func (m *recordedMeeting) measureGaps(r admin.MediaRecording) (gaps []time.Duration) {
	var end time.Time
	for _, file := range slices.SortedFunc(slices.Values(r.Files), func(a, b recording.File) int { return cmp.Compare(a.Name, b.Name) }) {
		if !strings.HasSuffix(file.Name, capture.IndexFile) {
			continue
		}
		x, err := capture.ReadIndex(filepath.Dir(m.download(file.Name, capture.IndexFile)))
		m.check(err)
		first := slices.IndexFunc(x.Events, func(e capture.Event) bool { return e.Type == capture.EventSize })
		if first < 0 {
			m.Fatalf("%s has no video", file.Name)
		}
		if !end.IsZero() {
			gaps = append(gaps, (x.Start.Sub(end) + time.Duration(x.Events[first].Millis)*time.Millisecond).Round(10*time.Millisecond))
		}
		end = x.Start.Add(x.Duration)
	}
	return gaps
}

// startRecorders starts three nodes that record, and a first one that cannot. The participant stays on that one, so
// that all gaps are the recorder's.
func startRecorders(t *testing.T, storage string) *testCluster {
	c := newTestCluster(t)
	env := []string{"DRAGOMAN_DRAIN_TIMEOUT=1m"}
	if storage == "S3" {
		env = append(env, bucketEnv(seaweedfs.Start(t).EndpointURL().String())...)
	}
	c.nodes = []*node{{t: c, name: "n0", extra: append(recorderEnv(t.TempDir(), env...), "DRAGOMAN_RECORDER_MIN_FREE=1000000GiB")}}
	if storage == "previous release" { // with separate directories
		c.nodes[0].binary = previousRelease
	}
	c.nodes[0].start()
	for _, name := range []string{"n1", "n2", "n3"} {
		dir := filepath.Join(c.dir, name)
		if storage == "shared" {
			dir = filepath.Join(c.dir, storage)
		}
		c.add(name, recorderEnv(dir, env...)...)
	}
	c.waitForCluster()
	return c
}

func TestRecordingSurvivesRollingRestart(t *testing.T) {
	for _, storage := range []string{"separate", "shared", "S3", "previous release"} {
		t.Run(storage, func(t *testing.T) {
			c := startRecorders(t, storage)
			m := c.recordMeeting(c.nodes[0], c.nodes[1], c.nodes[1])
			for left := slices.Clone(c.nodes[1:]); len(left) > 0; {
				i := max(0, slices.Index(left, m.recorder())) // the worst order
				n := left[i]
				left = slices.Delete(left, i, i+1)
				n.signal(syscall.SIGTERM)
				t.Logf("%s has drained in %v", n.name, c.within(45*time.Second, "the node exits", func() bool { return len(c.live()) == 3 }))
				c.check(os.RemoveAll(filepath.Join(c.dir, n.name))) // as in a container without a volume
				n.start()
				c.waitForCluster()
			}
			m.continueFor(2 * time.Second)
			m.stop()
			m.checkResult(3, 2*time.Second)
		})
	}
}

func TestRecordingSurvivesItsNode(t *testing.T) {
	for _, one := range []struct {
		storage string
		owner   int // node 1 records
		signal  syscall.Signal
	}{{"separate", 0, syscall.SIGKILL}, {"shared", 1, syscall.SIGKILL}, {"S3", 1, syscall.SIGKILL}, {"separate", 0, syscall.SIGSTOP}, {"shared", 1, syscall.SIGSTOP}} {
		t.Run(fmt.Sprint(one.storage, " ", one.signal), func(t *testing.T) {
			c := startRecorders(t, one.storage)
			lost := c.nodes[1]
			m := c.recordMeeting(c.nodes[0], c.nodes[one.owner], lost)
			lost.signal(one.signal)
			t.Logf("continued after %v", c.within(10*time.Second, "another node continues", func() bool { return m.recorder() != lost }))
			if m.continueFor(6 * time.Second); one.signal == syscall.SIGSTOP { // like a host that has lost power
				lost.signal(syscall.SIGKILL)
			}
			if m.stop(); one.storage == "S3" {
				m.await("the second part is delivered alone", func(r admin.MediaRecording) bool { return r.State == recording.Complete })
			}
			if one.storage != "shared" {
				m.awaitReason("is missing")
				lost.start()
			}
			m.checkResult(2, 10*time.Second)
		})
	}
}
