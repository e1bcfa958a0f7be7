package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"dragoman/config"
)

func TestCheckRecorder(t *testing.T) {
	s3 := httptest.NewServer(http.NotFoundHandler())
	defer s3.Close()
	c := &checkup{cfg: config.Default()}
	want := func(grades string) {
		t.Helper()
		var got []string
		for _, f := range checkRecorder(t.Context(), c) {
			got = append(got, f.What+" "+f.Grade)
		}
		if strings.Join(got, ", ") != grades {
			t.Errorf("got %q, want %q", got, grades)
		}
	}
	want("")
	r := &c.cfg.Recorder
	r.Dir, r.FFmpeg, r.MinFree = t.TempDir()+"/new", "", 0
	want("recorder.dir ok, recorder.ffmpeg warn")
	r.FFmpeg, r.S3 = "true", config.RecorderS3{Endpoint: s3.URL, Region: "here", Bucket: "missing", AccessKey: "a", Secret: "b"}
	r.Dir = os.Args[0] // not a directory
	want("recorder.dir fail, recorder.ffmpeg fail, recorder.s3 fail")
}

func TestFFmpegGetsOnlyTheLibraryPath(t *testing.T) {
	for variable, fails := range map[string]bool{"LD_LIBRARY_PATH": false, "DRAGOMAN_STORE_KEY": true} {
		t.Setenv(variable, t.TempDir())
		program := t.TempDir() + "/ffmpeg"
		script := "#!/bin/sh\n[ -n \"$" + variable + "\" ] || exit 127\nfor last; do :; done; echo composed > \"$last\"\n"
		if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		if f := checkFFmpeg(t.Context(), program); (f.Grade == "fail") != fails {
			t.Errorf("an FFmpeg that needs %s: %+v", variable, f)
		}
	}
}

func TestMissingFontsAreNamed(t *testing.T) {
	if f := checkFonts([]string{t.TempDir()}); f.Grade != "warn" || !strings.Contains(fmt.Sprint(f), "Japanese, Korean") {
		t.Errorf("%+v", f)
	}
}
