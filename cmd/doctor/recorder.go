package doctor

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"time"

	"dragoman/cmd/serve"
	"dragoman/media/recorder"
)

// checkRecorder checks the directory, FFmpeg and the bucket of the recording service, without writing.
func checkRecorder(ctx context.Context, c *checkup) []Finding {
	r := c.cfg.Recorder
	if r.Dir == "" {
		var found []Finding
		for _, room := range c.cfg.Rooms {
			if room.AutoRecord && !c.cfg.Dev {
				found = append(found, Finding{"recorder.dir", "warn", "not set: auto_record of room " + room.Name + " has no effect", "set recorder.dir"})
			}
		}
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	found := []Finding{checkRecorderDir(c), checkFFmpeg(ctx, r.FFmpeg)}
	if r.S3.Bucket == "" {
		return found
	}
	if err := recorder.CheckBucket(ctx, serve.RecorderBucket(r)); err != nil {
		return append(found, Finding{"recorder.s3", "fail", "cannot use bucket " + r.S3.Bucket + ": " + err.Error(), "create the bucket, or correct recorder.s3"})
	}
	return append(found, Finding{"recorder.s3", "ok", "bucket " + r.S3.Bucket + " exists and accepts the credentials", ""})
}

func checkRecorderDir(c *checkup) Finding {
	const what = "recorder.dir"
	dir := absolute(c.cfg.Recorder.Dir)
	f := checkDirectory(c, what, dir)
	if free, known := serve.DiskFree(nearestExisting(dir)); f.Grade == "ok" && known && free < uint64(c.cfg.Recorder.MinFree) {
		return Finding{what, "fail", dir + " has less free space than recorder.min_free, so no recording starts", "free some space, or set recorder.keep"}
	}
	return f
}

func checkFFmpeg(ctx context.Context, name string) Finding {
	const what = "recorder.ffmpeg"
	program, err := exec.LookPath(name)
	if err != nil {
		return Finding{what, "warn", "FFmpeg is not found: a recording is one file per stream and an audio mix, not one MP4 file", "install ffmpeg, or set recorder.ffmpeg"}
	}
	encoders, err := exec.CommandContext(ctx, program, "-hide_banner", "-encoders").Output()
	if err != nil {
		return Finding{what, "fail", program + " does not run: " + err.Error(), "install ffmpeg again, or set recorder.ffmpeg"}
	}
	for _, needed := range []string{"libx264", "aac"} {
		if !slices.Contains(strings.Fields(string(encoders)), needed) {
			return Finding{what, "fail", program + " lacks the encoder " + needed, "install a build of FFmpeg that has it"}
		}
	}
	return Finding{what, "ok", program + " can write MP4 files", ""}
}
