//go:build (long || clients) && linux

package outputtest

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"dragoman/e2e/testkit"
	"dragoman/media/live"
)

// runFFmpeg returns FFmpeg's output. A message at the level "error", such as that of a damaged frame, fails the test.
func runFFmpeg(t testing.TB, args ...string) []byte {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, "ffmpeg", append([]string{"-nostdin", "-v", "error"}, args...)...)
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil || log.Len() > 0 {
		t.Errorf("ffmpeg %s: %v\n%s", strings.Join(args, " "), err, &log)
	}
	return out
}

// Encode returns decodable frames in Format, with the timing of Frames: a test pattern of 160x90, and a tone. kbits is the
// video's constant bitrate.
func Encode(t testing.TB, d time.Duration, kbits int) []live.Frame {
	t.Helper()
	var video, audio []live.Frame
	coded := runFFmpeg(t, strings.Fields(fmt.Sprintf("-f lavfi -i testsrc=s=160x90:r=25:d=%f -pix_fmt yuv420p -c:v libx264 -preset ultrafast -threads 1 "+
		"-g 50 -b:v %[2]dk -maxrate %[2]dk -bufsize %[2]dk -x264-params aud=1:nal-hrd=cbr -f h264 -", d.Seconds(), kbits))...)
	for i, unit := range bytes.Split(coded, []byte{0, 0, 0, 1, byte(h264.NALUTypeAccessUnitDelimiter)})[1:] {
		var nalus h264.AnnexB
		if err := nalus.Unmarshal(unit[1:]); err != nil {
			t.Fatal(err)
		}
		video = append(video, live.Frame{Time: time.Duration(i) * FrameInterval, NALUs: nalus, Key: h264.IsRandomAccess(nalus)})
	}
	var packets mpeg4audio.ADTSPackets
	if err := packets.Unmarshal(runFFmpeg(t, "-f", "lavfi", "-i", fmt.Sprintf("sine=r=48000:d=%f", d.Seconds()), "-c:a", "aac", "-f", "adts", "-")); err != nil {
		t.Fatal(err)
	}
	for i, p := range packets {
		audio = append(audio, live.Frame{Time: toAudioTime(i, Format), AAC: p.AU})
	}
	return interleave(video, audio)
}

// Decoded has the times of the frames that FFmpeg has decoded.
type Decoded struct {
	Video, Audio []time.Duration
}

// Decode decodes a file, a playlist or a URL. args precede the input, such as "-t", "2".
func Decode(t testing.TB, input string, args ...string) (d Decoded) {
	t.Helper()
	out := runFFmpeg(t, append(args, "-threads", "1", "-i", input, "-fps_mode", "passthrough", "-enc_time_base", "1/48000", "-f", "framecrc", "-")...)
	isVideo := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		switch fields := strings.Fields(strings.NewReplacer(",", " ", ":", " ").Replace(line)); {
		case len(fields) < 3:
		case fields[0] == "#media_type":
			isVideo[fields[1]] = fields[2] == "video"
		case line[0] != '#':
			at := time.Duration(must(strconv.Atoi(fields[2]))(t)) * time.Second / 48000
			if isVideo[fields[0]] {
				d.Video = append(d.Video, at)
			} else {
				d.Audio = append(d.Audio, at)
			}
		}
	}
	return d
}
