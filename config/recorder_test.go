package config

import (
	"strings"
	"testing"
	"time"
)

func TestRecorderIsValidated(t *testing.T) {
	bucket := RecorderS3{Bucket: "b", AccessKey: "a", Secret: "s"}
	for key, edit := range map[string]func(*Recorder){
		"recorder.keep":         func(r *Recorder) { r.Keep = 30 * time.Minute },
		"recorder.max_active":   func(r *Recorder) { r.MaxActive = 0 },
		"recorder.s3_endpoints": func(r *Recorder) { r.S3Endpoints = []string{"https://user:hush@s3.example.org"} },
		"recorder.s3.bucket":    func(r *Recorder) { r.S3.Region = "here" },
		"recorder.s3.secret":    func(r *Recorder) { r.S3.Bucket = "b" },
		"recorder.dir":          func(r *Recorder) { r.S3 = bucket },
	} {
		c := Default()
		edit(&c.Recorder)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), key) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", key, err)
		}
	}
}
