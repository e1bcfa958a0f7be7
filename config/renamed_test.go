package config

import (
	"strings"
	"testing"
)

func TestOldNameOfTranscriptsIsRefused(t *testing.T) {
	expect := func(text, advice string) {
		t.Helper()
		if _, err := Load(Options{File: file(t, text)}); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: got %v, want %q", text, err, advice)
		}
	}
	expect("recording: {taps: 1}", `rename this section to "transcripts"`)

	t.Setenv("DRAGOMAN_RECORDING_PORT", "tcp://192.0.2.1:80") // Kubernetes sets this for a service
	if _, err := Load(Options{File: file(t, "transcripts: {taps: 1}")}); err != nil {
		t.Error(err)
	}
	t.Setenv("DRAGOMAN_RECORDING_TAPS", "2")
	expect("transcripts: {taps: 1}", "rename it to DRAGOMAN_TRANSCRIPTS_TAPS")
}
