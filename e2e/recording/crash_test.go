//go:build long && !race

package recording

import (
	"bufio"
	"bytes"
	"encoding/json"
	"image"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge/recording"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// These variables make TestKill run a node with that data directory and FFmpeg, for its parent process.
const dataEnv, ffmpegEnv = "RECORDING_TEST_DATA", "RECORDING_TEST_FFMPEG"

// advertiseEnv is the address of a proxy for the ICE-TCP port of that node.
const advertiseEnv = "RECORDING_TEST_ADVERTISE"

func startNode(tb testing.TB, dir, ffmpeg string) *node.Node {
	return node.Start(tb, node.Options{MixProgram: capture.OwnProgram(), Config: func(c *config.Config) {
		c.DataDir, c.Recorder.Dir, c.Recorder.MinFree = dir, filepath.Join(dir, "recordings"), 0
		c.Recorder.FFmpeg = ffmpeg
		if addr := os.Getenv(advertiseEnv); addr != "" {
			c.Media.Advertise, c.Media.ICELite = []string{addr}, true
		}
	}})
}

// startProcess runs a node in a child process.
func startProcess(tb testing.TB, dir, ffmpeg string) (*exec.Cmd, serve.Ports) {
	self, err := os.Executable()
	check(tb, err)
	cmd := exec.Command(self, "-test.run=^TestKill$")
	cmd.Env, cmd.Stderr = append(os.Environ(), dataEnv+"="+dir, ffmpegEnv+"="+ffmpeg), tb.Output()
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	check(tb, errIn, errOut, cmd.Start())
	tb.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = in.Close()
	})
	line, err := bufio.NewReader(out).ReadBytes('\n')
	var ports serve.Ports
	check(tb, err, json.Unmarshal(line, &ports))
	return cmd, ports
}

func TestKill(t *testing.T) {
	if dir := os.Getenv(dataEnv); dir != "" {
		check(t, json.NewEncoder(os.Stdout).Encode(startNode(t, dir, os.Getenv(ffmpegEnv)).Ports()))
		_, _ = os.Stdin.Read(make([]byte, 1)) // the parent holds it open
		return
	}
	data, media := t.TempDir(), newClips(t, "red", 1000)
	process, ports := startProcess(t, data, "ffmpeg")
	join(t, "ahoy", ports.HTTP, "Ann", synth.Config{Real: media})
	id := startRecording(t, node.Operator("http://"+ports.Admin))
	time.Sleep(10900 * time.Millisecond) //nolint:forbidigo // a period of the recording; just before a flush
	killed := time.Now()
	check(t, process.Process.Kill())
	_ = process.Wait()

	operator := node.Operator(startNode(t, data, "ffmpeg").Admin())
	_, err := operator.ControlRecording(t.Context(), id, "stop") // it would wait for Ann
	check(t, err)
	r, dir := download(t, operator, id)
	x, err := capture.ReadIndex(dir)
	check(t, err)
	result, recorded := filepath.Join(dir, r.Files[0].Name), killed.Sub(x.Start)
	if r.State != "failed" || r.Reason == "" || filepath.Ext(result) != ".mp4" || len(x.Files) == 0 {
		t.Fatalf("%+v", r)
	}
	source := x.Files[len(x.Files)-1]
	for name, start := range map[string]time.Duration{r.Files[0].Name: 0, capture.MixFile: 0, source.Name: source.Start} {
		pcm := capturetest.FFmpeg(t, "-i", filepath.Join(dir, name), "-ar", "1000", "-ac", "1", "-f", "s8", "-")
		missing := recorded - start - time.Duration(len(pcm))*time.Millisecond
		if t.Logf("%s lacks the last %v", name, missing.Round(10*time.Millisecond)); missing > 5*time.Second {
			t.Errorf("%s lacks the last %v", name, missing)
		}
	}
	frames := bytes.Count(capturetest.FFmpeg(t, "-i", filepath.Join(dir, source.Name), "-an", "-c", "copy", "-f", "framecrc", "-"), []byte("\n0,"))
	flashes := capturetest.Flashes(t, result, image.Pt(20, 20), recorded-5*time.Second-capturetest.Period, time.Minute)
	if len(flashes) == 0 || time.Duration(frames)*capturetest.VideoInterval < recorded-source.Start-5*time.Second {
		t.Errorf("%d frames; the last flashes are at %v", frames, flashes)
	}
}

// TestUnfinishedRecordingOfEarlierReleases starts on the files of nodes of 0.4.0 and 0.5.0 that were killed during a recording.
func TestUnfinishedRecordingOfEarlierReleases(t *testing.T) {
	for _, commit := range []string{"4e2bb01", "8a28161"} {
		t.Run(commit, func(t *testing.T) {
			data := t.TempDir()
			check(t, os.CopyFS(data, os.DirFS("../testdata/"+commit+"/unfinished")))
			operator := node.Operator(startNode(t, data, "ffmpeg").Admin())
			all, err := operator.Recordings(t.Context(), recording.Filter{})
			check(t, err)
			id := all.Recordings[0].ID
			_, _ = operator.ControlRecording(t.Context(), id, recording.Stop) // it may wait for Ann, or have ended
			r, dir := download(t, operator, id)
			checkSync(t, filepath.Join(dir, r.Files[0].Name), "Ann", 1000, image.Pt(20, 20), 2*time.Second)
		})
	}
}
