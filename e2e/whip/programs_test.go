//go:build long && !race

package whip

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// program is the output of a running process.
type program struct {
	pipe  *os.File
	lines *bufio.Scanner
}

// findProgram returns the path of a program in bin, or else its name for a search of the PATH.
func findProgram(name string) string {
	if local, err := exec.LookPath(filepath.Join("../../bin", name, "bin", name)); err == nil {
		return local
	}
	return name
}

// start runs a program until the test ends.
func start(t *testing.T, name, args string) program {
	t.Helper()
	r, w, err := os.Pipe()
	check(t, err)
	defer w.Close()
	cmd := exec.CommandContext(t.Context(), findProgram(name), strings.Fields(args)...)
	cmd.Stdout, cmd.Stderr = w, w
	check(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Wait(), r.Close() })
	return program{r, bufio.NewScanner(r)}
}

// await reads the output until n lines have matched a pattern, and returns it.
func (p program) await(t *testing.T, n int, pattern string) string {
	t.Helper()
	check(t, p.pipe.SetReadDeadline(time.Now().Add(testkit.Timeout)))
	var all strings.Builder
	for re := regexp.MustCompile(pattern); n > 0; {
		if !p.lines.Scan() {
			t.Fatalf("the output lacks %q: %v\n%s", pattern, p.lines.Err(), all.String()[max(0, all.Len()-3000):])
		}
		if all.WriteString(p.lines.Text() + "\n"); re.Match(p.lines.Bytes()) {
			n--
		}
	}
	return all.String()
}

// publishH264 publishes video of 96×96 pixels, and Opus of 160 kbit/s with a tone in the left channel.
func publishH264(t *testing.T, n *node.Node) {
	start(t, "ffmpeg", "-v error -re -f lavfi -i testsrc=s=96x96:r=10 -re -f lavfi -i sine=r=48000,pan=stereo|c0=c0 -c:v libx264 -pix_fmt yuv420p "+
		"-profile:v baseline -tune zerolatency -g 10 -threads 1 -c:a libopus -b:a 160k -vbr off -f whip "+n.URL()+"/whip/demo?name=Stage")
}

// startMediamtx plays the room, and returns the arguments with which FFmpeg reads it from mediamtx.
func startMediamtx(t *testing.T, n *node.Node, query, codec string) string {
	t.Helper()
	key := must(node.Operator(n.Admin()).CreateStreamKey(t.Context(), admin.StreamKeyRequest{Room: "demo", Play: true}))(t)
	addr, file := vacant.Addr(t), filepath.Join(t.TempDir(), "mediamtx.yml")
	check(t, os.WriteFile(file, fmt.Appendf(nil, `
rtspAddress: %s
rtspTransports: [tcp]
rtmp: false
hls: false
webrtc: false
srt: false
paths:
  demo:
    source: whep://any:%s@%s/whep/demo/?%s
`, addr, key.Key, n.Ports().HTTP, query), 0o600))
	start(t, "mediamtx", file).await(t, 1, `2 tracks.*`+codec)
	return "-analyzeduration 1000000 -fpsprobesize 0 -threads 1 -rtsp_transport tcp -i rtsp://" + addr + "/demo "
}

const (
	showFrames = "-nostats -an -vf showinfo -f null -"
	blackFrame = `s:320x180 .* mean:\[(0|16) 12\d 12\d\]`
)

func TestMediamtxDecodesEveryPlaceholder(t *testing.T) {
	n := node.Start(t, node.Options{})
	for _, codec := range []string{"VP8", "H264", "VP9", "AV1"} {
		t.Run(codec, func(t *testing.T) {
			start(t, "ffmpeg", startMediamtx(t, n, "codec="+codec, codec)+showFrames).await(t, 3, blackFrame)
		})
	}
}

func TestMediamtxKeepsItsFeed(t *testing.T) {
	n := node.Start(t, node.Options{})
	reader := start(t, "ffmpeg", startMediamtx(t, n, "codec=h264", "H264")+showFrames)
	reader.await(t, 1, blackFrame)
	publishH264(t, n)
	reader.await(t, 5, "s:96x96")
	connect(t, n.URL()+"/whip/demo?source=screen", "") // VP8
	if out := reader.await(t, 40, "s:96x96"); strings.Contains(out, "s:320x180") {
		t.Error("the screen has interrupted the camera")
	}

	input := startMediamtx(t, n, "participant=Stage", "H264")
	start(t, "ffmpeg", input+"-nostats -vn -c copy -flush_packets 1 -f framecrc -").await(t, 25, ` 400, 0x`) // bytes in 20 ms
	stats := start(t, "ffmpeg", input+"-nostats -vn -t 1 -af astats -f null -")
	stats.await(t, 1, `RMS level dB: -2\d\.`)
	stats.await(t, 1, `RMS level dB: -(inf|[6-9]\d|\d{3})`)
}

func TestGStreamerWithoutFormatParameters(t *testing.T) {
	n := node.Start(t, node.Options{})
	player := start(t, "/usr/bin/python3", "testdata/player.py "+n.URL()+"/whep/demo")
	player.await(t, 2, "width=320")
	publishH264(t, n)
	player.await(t, 10, "width=96")
}
