//go:build long

package doctor

import "testing"

func TestInstalledFFmpegStreams(t *testing.T) {
	if f := checkLiveFFmpeg(t.Context(), "ffmpeg"); f.Grade != "ok" {
		t.Errorf("%+v", f)
	}
}
