package doctor

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/media/recorder"
	"dragoman/media/recorder/capture"
	"dragoman/media/scene/label"
)

// checkRecorder checks the directory, FFmpeg and the bucket of the recording service.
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
	found := []Finding{checkRecorderDir(c), checkFFmpeg(ctx, r.FFmpeg)}
	if found[1].Grade == "ok" {
		found = append(found, checkFonts(label.SystemDirs()))
	}
	found = append(found, checkUnshared(ctx, c)...)
	if r.S3.Bucket == "" {
		return found
	}
	return append(found, checkBucket(ctx, r))
}

func checkBucket(ctx context.Context, r config.Recorder) Finding {
	const what, confirm = "recorder.s3", "the key must be allowed to put, get and delete objects; make a short recording to confirm that"
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	switch err := recorder.CheckBucket(ctx, serve.RecorderBucket(r), r.S3.Prefix); {
	case errors.Is(err, recorder.ErrReadDenied):
		const causes = "the key has no access to recorder.s3.prefix, or only lacks the permission to list, which recordings do not need"
		return Finding{what, "warn", "bucket " + r.S3.Bucket + " denies a request for a missing object: " + causes + "; writing is not tested", confirm}
	case err != nil:
		return Finding{what, "fail", "cannot use bucket " + r.S3.Bucket + ": " + err.Error(), "create the bucket, or correct recorder.s3"}
	}
	return Finding{what, "ok", "bucket " + r.S3.Bucket + " accepts the credentials for reading; writing is not tested", confirm}
}

// checkUnshared counts the recordings that a cluster would lose with this node.
func checkUnshared(ctx context.Context, c *checkup) []Finding {
	const what = "recordings"
	if !c.running || !c.cfg.Cluster.Enabled() {
		return nil
	}
	switch list, err := (&ctl.Client{Base: c.admin, Key: c.adminKey}).UnsharedRecordings(ctx, ""); {
	case err != nil:
		return []Finding{{what, "warn", "cannot count those that only this node has: " + err.Error(), ""}}
	case list.Total > 0:
		return []Finding{{
			what, "warn", fmt.Sprintf("%d only on this node, and unavailable while it is stopped", list.Total),
			`set recorder.s3 or share recorder.dir; before you remove this node, run "dragoman recorder move NODE" on another one`,
		}}
	}
	return []Finding{{what, "ok", "none is only on this node", ""}}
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
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	warnings, err := capture.TryFFmpeg(ctx, program)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Finding{what, "warn", program + " did not compose a test recording in time", "FFmpeg gets only idle CPU time: repeat the check when the host is less busy"}
	case err != nil:
		return Finding{what, "fail", program + " cannot compose a test recording: " + err.Error(), "install a build with libx264 and aac that needs no variable but LD_LIBRARY_PATH, or set recorder.ffmpeg"}
	case len(warnings) > 0:
		return Finding{what, "warn", "in a test recording, " + strings.Join(warnings, "; "), "install a complete build of FFmpeg"}
	}
	return Finding{what, "ok", program + " can write MP4 files", ""}
}

// checkFonts draws a name in each of the most widely used scripts, as a composition does.
func checkFonts(dirs []string) Finding {
	const what, fix = "fonts", "install the Noto fonts; on Debian, fonts-noto-core and fonts-noto-cjk"
	painter, err := label.NewPainter(dirs)
	if err != nil {
		return Finding{what, "fail", err.Error(), fix}
	}
	var missing []string
	for _, sample := range []struct{ script, name string }{
		{"Arabic", "محمد"},
		{"Bengali", "রহিম"},
		{"Chinese", "张伟"},
		{"Devanagari", "प्रिया"},
		{"Hebrew", "שרה"},
		{"Japanese", "さくら"},
		{"Korean", "김민수"},
		{"Tamil", "அருண்"},
		{"Thai", "สมชาย"},
		{"Vietnamese", "Nguyễn"},
	} {
		if _, complete := painter.Draw(sample.name, label.Style{Size: 10, MaxWidth: 100}); !complete {
			missing = append(missing, sample.script)
		}
	}
	if len(missing) > 0 {
		return Finding{what, "warn", "recordings cannot show names in " + strings.Join(missing, ", "), fix}
	}
	return Finding{what, "ok", "recordings can show names in the most widely used scripts", ""}
}
