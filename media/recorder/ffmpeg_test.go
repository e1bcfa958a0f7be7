//go:build long

package recorder

import (
	"os/exec"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func TestFormatsWithFFmpeg(t *testing.T) {
	w := newWorld(t, bridge.Settings{})
	s, ann := w.node("a", func(c *Config) { c.FFmpeg = "ffmpeg" }), w.join("Ann")
	for want, req := range map[string]recording.Request{
		"h264 aac": {}, "vp8 opus": {Format: recording.WebM}, "aac": {Format: recording.MP4, AudioOnly: true}, "mp3": {Format: recording.MP3},
		"opus": {Format: recording.WebM, AudioOnly: true},
	} {
		r := w.record(s, ann, req)
		w.wantState(r, recording.Complete, "")
		codecs, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "error", "-show_entries", "stream=codec_name", "-of", "default=nw=1:nk=1", r.Location).Output()
		if got := strings.Join(strings.Fields(string(codecs)), " "); got != want || err != nil {
			t.Errorf("%s has the codecs %q, want %q: %v", r.Path, got, want, err)
		}
	}
}
