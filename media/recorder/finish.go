package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// resultName is the name of a composed file, without its extension, among the captured files.
const resultName = "result"

// directory returns the absolute path of the captured files.
func (j *job) directory() string { return j.service.dir.absolute(capturePath(j.id, "")) }

// repair completes files that were not closed. If it fails, they are still offered for download.
func (j *job) repair() {
	if _, err := capture.Repair(j.directory()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		j.service.log.Warn("repairing a recording failed", "recording", j.id, "err", err)
	}
}

// finisher creates and stores a recording's result. Its steps can be repeated after a crash.
type finisher struct {
	*job
	e      recording.Entry // the final entry
	result string          // the file, among the captured ones, that belongs at Path; empty: none
	failed bool
}

// finish returns the final entry. It reports false if it was interrupted.
func (j *job) finish() (recording.Entry, bool) {
	f := &finisher{job: j, e: j.current()}
	e := &f.e
	if !e.State.Finished() { // otherwise another node has reported the failure
		e.State = e.Outcome
	}
	entries, err := fs.ReadDir(j.service.dir.root.FS(), capturePath(j.id, ""))
	if e.Holder, e.Unrepaired = "", err != nil && !errors.Is(err, fs.ErrNotExist); e.Unrepaired { // a sweeper tries again
		f.fail("reading", rootCause(err))
		return f.e, true
	}
	e.Files = f.listCaptured(entries)
	if len(e.Files) == 0 {
		e.Volume, e.Path, e.Location = "", "", ""
		if e.State != recording.Failed {
			e.State = recording.Aborted
			f.addReason("no audio or video was captured")
		}
		return f.e, true
	}
	if err := f.createResult(); err != nil {
		f.fail("composing", err)
	}
	if err := f.store(); err != nil {
		f.fail("storing", err)
	}
	if !e.HasResult {
		e.Path = filePath(*e, 0)
		if e.Location = j.service.dir.absolute(e.Path); e.Volume == "" {
			e.Location = j.service.locate(nil, e.Path)
		}
	}
	return f.e, j.ctx.Err() == nil || !f.failed
}

func (f *finisher) addReason(reason string) {
	if !strings.Contains(f.e.Reason, reason) {
		f.e.Reason = strings.TrimPrefix(f.e.Reason+"; "+reason, "; ")
	}
}

func (f *finisher) fail(step string, err error) {
	f.e.State, f.failed = recording.Failed, true
	f.addReason(step + " the recording failed: " + strings.ReplaceAll(err.Error(), f.service.dir.name, "recorder.dir"))
}

// listCaptured returns the captured files, the most useful one first, or none if they have no media.
func (f *finisher) listCaptured(entries []fs.DirEntry) (files []recording.File) {
	hasMedia := false
	for _, entry := range entries {
		name := entry.Name()
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && !strings.HasPrefix(name, resultName) {
			files = append(files, recording.File{Name: name, Type: mediaType(name), Size: info.Size()})
			hasMedia = hasMedia || name != capture.IndexFile && name != capture.MixFile
		}
	}
	if !hasMedia {
		return nil
	}
	if index, err := capture.ReadIndex(f.directory()); err == nil {
		f.e.Duration = index.Duration
		f.e.Started = cmp.Or(f.e.Started, index.Start)
	}
	rank := func(file recording.File) int64 {
		switch {
		case file.Name == capture.MixFile && f.e.Scope == recording.Room:
			return 1 << 62
		case file.Name == capture.MixFile || file.Name == capture.IndexFile:
			return -1
		}
		return file.Size
	}
	slices.SortStableFunc(files, func(a, b recording.File) int { return cmp.Compare(rank(b), rank(a)) })
	return files
}

// sourceFiles returns the captured files of publications.
func (f *finisher) sourceFiles() []recording.File {
	return slices.DeleteFunc(slices.Clone(f.e.Files), func(file recording.File) bool {
		return file.Name == capture.MixFile || file.Name == capture.IndexFile
	})
}

func (f *finisher) createResult() error {
	sources := f.sourceFiles()
	switch format := f.e.Format; {
	case format == recording.Native:
		f.result = sources[0].Name
	case format == recording.Ogg:
		f.result = capture.MixFile
	case format == recording.WebM && f.e.Scope != recording.Room && len(sources) == 1 && path.Ext(sources[0].Name) == ".webm":
		f.result = sources[0].Name
	case f.service.cfg.FFmpeg == "":
		f.addReason("the captured files were not composed, because the server has no FFmpeg")
	default:
		name := resultName + "." + string(cmp.Or(format, recording.MP4))
		if done, _ := f.service.dir.exists(capturePath(f.id, name)); !done { // an error recurs below
			if err := f.compose(name); err != nil {
				return err
			}
		}
		f.result = name
	}
	return nil
}

func composeOptions(r recording.Request, ffmpeg string) capture.ComposeOptions {
	o := capture.ComposeOptions{FFmpeg: ffmpeg, Format: capture.Format(r.Format), Layout: capture.Layout(r.Layout), Light: r.Light}
	e := r.Encoding
	o.Width, o.Height, o.FrameRate = e.Width, e.Height, e.FrameRate
	o.Encoder = capture.EncoderOptions{
		VideoBitrate: e.VideoBitrate, KeyFrameSeconds: e.KeyFrameSeconds, Profile: e.Profile, AudioBitrate: e.AudioBitrate, SampleRate: e.SampleRate,
	}
	if r.Scope != recording.Room {
		o.Layout = capture.Single
	}
	if r.AudioOnly && r.Format == recording.MP4 {
		o.Format = capture.AudioMP4
	}
	return o
}

// compose waits until no other composition runs on this node.
func (f *finisher) compose(name string) error {
	select {
	case f.service.turn <- struct{}{}:
		defer func() { <-f.service.turn }()
	case <-f.ctx.Done():
		return f.ctx.Err()
	}
	if f.service.isDiskFull() {
		return errors.New(diskFull)
	}
	limit := time.Hour + 20*f.e.Duration // FFmpeg gets only idle CPU time
	ctx, stop := context.WithTimeoutCause(f.ctx, limit, fmt.Errorf("FFmpeg has not finished within %s", limit.Round(time.Minute)))
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	f.service.tasks.Go(func() {
		for sleep(ctx, diskInterval) {
			if f.service.isDiskFull() {
				cancel(errors.New(diskFull))
			}
		}
	})
	defer cancel(nil)
	done, err := capture.Compose(ctx, f.directory(), f.service.dir.absolute(capturePath(f.id, name)), composeOptions(f.e.Request, f.service.cfg.FFmpeg))
	for _, warning := range done.Warnings[:min(len(done.Warnings), 3)] {
		f.addReason(warning)
	}
	return err
}
