package recorder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// resultName returns the name of a composed file in the recording's directory.
func resultName(format recording.Format) string {
	return "result." + string(cmp.Or(format, recording.MP4))
}

// directory returns the absolute path of the captured files.
func (j *job) directory() string { return j.service.dir.absolute(capturePath(j.id, "")) }

// finisher is one attempt to create and store a recording's result. Its steps can be repeated after a crash.
type finisher struct {
	*job
	was        recording.Entry // before the attempt
	e          recording.Entry // the final entry
	parts      []string        // see listParts
	result     string          // the file, among the captured ones, that belongs at Path; empty: none
	uncomposed bool            // there is no FFmpeg
	uploaded   *meter
	named      []recording.Loss // e.Losses with their names

	step string // in which err has occurred
	err  error
}

// attempt runs a finisher. Only the last attempt of a job proceeds without the parts of an unreachable node.
func (j *job) attempt(last bool) *finisher {
	defer j.storeProgress()()
	f := &finisher{job: j, was: j.current(), step: "collecting"}
	f.err = f.collect(last)
	f.resetEntry()
	f.parts = j.service.dir.listParts(j.id)
	if !f.intact {
		f.repair()
	}
	if f.err == nil && f.e.Format != recording.Native {
		f.step, f.err = "composing", j.mixAudio(f.parts)
	}
	if err := f.listFiles(); err != nil {
		f.step, f.err = "reading", rootCause(err)
	}
	if f.canOmitMix() {
		f.err = nil
	}
	switch e := &f.e; {
	case f.err != nil:
	case len(e.Files) > 0:
		f.step, f.err = "composing", f.createResult()
	case e.LacksParts():
		f.err = errPartMissing
	case len(f.was.Files) > 0:
		f.step, f.err = "reading", fs.ErrNotExist
	default:
		e.Volume, e.Path, e.Location = "", "", ""
		if e.State != recording.Failed {
			e.State = recording.Aborted
			f.addReason(recording.ReasonEmpty)
		}
	}
	f.listLosses()
	if f.err == nil {
		f.step, f.err = "storing", f.deliver()
	}
	return f
}

// deliver stores the timeline and the files, if there are any.
func (f *finisher) deliver() error {
	if err := f.saveNames(); err != nil || len(f.e.Files) == 0 {
		return err
	}
	if err := f.saveTimeline(); err != nil {
		return err
	}
	return f.store()
}

// canOmitMix reports whether a full disk has prevented a mix that the result does not need. Without FFmpeg, only the
// upload of the captured files frees the disk.
func (f *finisher) canOmitMix() bool {
	if f.step != "composing" || !errors.Is(f.err, errDiskFull) {
		return false
	}
	uploadsCaptured := f.service.bucket != nil && f.e.Format == recording.Auto && !f.e.External && f.service.findFFmpeg() == ""
	return uploadsCaptured || f.isCapturedResult()
}

// collect brings all captured files into this node's directory.
func (f *finisher) collect(last bool) error {
	err := f.collectParts(f.ctx)
	partsOverdue := f.was.Awaits == recording.AwaitsParts && time.Since(f.was.Ended) > partsWait
	if errors.Is(err, errPartMissing) && partsOverdue && f.ctx.Err() == nil {
		err = f.save(abandonParts)
	}
	unchanged := f.was.HasResult && f.was.Awaits == recording.AwaitsParts && slices.Equal(f.was.Remnants, f.current().Remnants)
	continuesWithoutPart := errors.Is(err, errPartMissing) && last && !unchanged
	if err != nil && (!continuesWithoutPart || f.ctx.Err() != nil) {
		return err
	}
	return f.copyFiles(capturedObjects(f.was), func(file recording.File) (io.ReadSeekCloser, error) {
		return f.service.bucket.open(f.ctx, capturePath(f.id, file.Name))
	})
}

// abandonParts gives up the missing parts. They are still deleted with the recording if their node returns.
func abandonParts(e *recording.Entry) {
	for _, r := range e.Remnants {
		e.Remnants = withRemnant(e.Remnants, recording.Remnant{Volume: r.Volume, Copied: true})
	}
	e.EndReason = joinReasons(e.EndReason, recording.ReasonPartLost)
}

// upgradeEntry completes an ended entry that has its EndReason only as the start of Reason, or the Path of a captured file
// and no Target.
func upgradeEntry(e recording.Entry) recording.Entry {
	if e.EndReason == "" && e.Outcome != recording.Complete {
		e.EndReason, _, _ = strings.Cut(e.Reason, "; ")
	}
	if e.Target == "" && strings.HasPrefix(e.Path, capturesDir+"/") {
		e.Path = ""
		e.Path = intendedPath(e.Recording)
	}
	return e
}

// resetEntry derives the final entry from the current one, without the traces of earlier attempts.
func (f *finisher) resetEntry() {
	e := upgradeEntry(f.current())
	e.State, e.Reason, e.Path, e.Target = cmp.Or(e.Outcome, recording.Failed), e.EndReason, cmp.Or(e.Target, e.Path), ""
	e.Remnants = withoutVolume(e.Remnants, f.service.dir.volume)
	if f.e = e; e.LacksParts() {
		f.addReason(errPartMissing.Error())
	}
}

func (f *finisher) addReason(reason string) { f.e.Reason = joinReasons(f.e.Reason, reason) }

// repair completes files that were not closed. If it fails, they are still offered for download.
func (f *finisher) repair() {
	for _, dir := range f.parts {
		if _, err := capture.Repair(dir); err != nil {
			f.service.log.Warn("repairing a recording failed", "recording", f.id, "err", err)
		}
	}
}

// listFiles sets Files to the captured files, the most useful one first, or to none if they have no media.
func (f *finisher) listFiles() error {
	files, err := f.service.dir.listCaptured(capturePath(f.id, ""), "")
	if f.e.Files = nil; err != nil || !slices.ContainsFunc(files, isSource) {
		return err
	}
	f.e.Files = files
	if timeline, err := capture.ReadTimeline(f.parts...); err == nil {
		f.e.Duration = timeline.Duration()
	}
	f.e.Started = cmp.Or(f.e.Started, f.e.Created)
	rank := func(file recording.File) int64 {
		switch {
		case isMix(file) && f.e.Scope == recording.Room:
			return 1<<62 + file.Size
		case !isSource(file):
			return -1
		}
		return file.Size
	}
	slices.SortStableFunc(files, func(a, b recording.File) int { return cmp.Compare(rank(b), rank(a)) })
	return nil
}

// sourceFiles returns the captured files of publications.
func (f *finisher) sourceFiles() []recording.File {
	return slices.DeleteFunc(slices.Clone(f.e.Files), func(file recording.File) bool { return !isSource(file) })
}

// isCapturedResult reports whether the largest captured file already has the requested form.
func (f *finisher) isCapturedResult() bool {
	e, sources := f.e, f.sourceFiles()
	isOneWebM := len(sources) == 1 && path.Ext(sources[0].Name) == ".webm" && !e.LacksParts()
	return e.Format == recording.Native || e.Format == recording.WebM && e.Scope != recording.Room && isOneWebM
}

func (f *finisher) createResult() error {
	s, name := f.service, resultName(f.e.Format)
	done, _ := s.dir.exists(capturePath(f.id, name)) // an error recurs below
	switch {
	case f.isCapturedResult():
		name = f.sourceFiles()[0].Name
	case done:
	case f.e.Format == recording.Ogg || s.findFFmpeg() != "":
		if err := f.compose(name); err != nil {
			return err
		}
	case f.e.External || f.e.HasResult || s.checkFormat(f.e.Request) != nil:
		return capture.ErrNoFFmpeg
	default:
		name, f.uncomposed = "", true
		f.addReason("the captured files were not composed, because the server has no FFmpeg")
	}
	f.result = name
	f.addReason(strings.Join(f.e.Warnings, "; "))
	return nil
}

// saveTimeline stores the speakers and the cuts of the main file.
func (f *finisher) saveTimeline() error {
	if timeline, err := capture.ReadTimeline(f.parts...); err == nil && !f.e.External { // captured files play without an index
		timeline.AddLosses(f.e.Losses)
		return f.service.cfg.Timelines.Save(f.ctx, f.id, timeline, !f.uncomposed && !f.isCapturedResult())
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

func (f *finisher) compose(name string) error {
	s := f.service
	options := composeOptions(f.e.Request, s.cfg.FFmpeg)
	options.Workers = s.queue.countSlots()
	w, stop := s.startWork(f.ctx, options.Workers, f.e.Duration)
	defer stop()
	if err := context.Cause(w.ctx); err != nil {
		return err
	}
	options.Parts = slices.DeleteFunc(slices.Clone(f.parts), func(dir string) bool { return dir == f.directory() })
	f.setProgress(func() recording.Progress { return recording.Progress{Step: recording.Composing} })
	if f.e.Format != recording.Ogg {
		options.Finished = w.leave
		options.Progress = func(p capture.Progress) error {
			f.setProgress(w.measure(recording.Composing, p))
			return w.awaitTurn(p.Worker, p.Cost)
		}
	}
	done, err := capture.Compose(w.ctx, f.directory(), s.dir.absolute(capturePath(f.id, name)), options)
	if err != nil {
		return cmp.Or(context.Cause(w.ctx), err)
	}
	f.e.Warnings, f.e.Omitted = done.Warnings[:min(len(done.Warnings), 3)], withoutNames(done.Omitted)
	if len(f.e.Warnings)+len(f.was.Warnings) > 0 {
		_ = f.save(func(e *recording.Entry) { e.Warnings, e.Omitted = f.e.Warnings, f.e.Omitted }) // for an attempt that finds the result
	}
	return nil
}
