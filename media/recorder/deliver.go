package recorder

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// store moves the files to their destination. If that fails, all of them stay available in the directory.
func (f *finisher) store() error {
	if f.result == "" {
		f.uploaded = f.startTransfer(recording.Uploading, f.e.Files)
		return f.uploadCaptured(f.e.Files, nil)
	}
	info, err := f.service.dir.root.Stat(localPath(capturePath(f.id, f.result)))
	if err != nil {
		return err
	}
	result := recording.File{Name: f.result, Type: mediaType(f.result), Size: info.Size()}
	others := slices.DeleteFunc(slices.Clone(f.e.Files), func(file recording.File) bool { return file.Name == f.result })
	isSplit := f.e.Format == recording.Native && len(f.sourceFiles()) > 1 // the result is only the largest part
	f.e.Files = append([]recording.File{result}, others...)
	if isSplit {
		f.addReason("the track changed its codec, and was captured in several files")
	}
	if !f.keepsCaptured(isSplit) {
		others = nil
	}
	f.uploaded = f.startTransfer(recording.Uploading, f.e.Files[:1+len(others)])
	if err := f.storeResult(others); err != nil {
		return err
	}
	if result.Name = path.Base(f.e.Path); slices.ContainsFunc(others, func(file recording.File) bool { return file.Name == result.Name }) {
		result.Name = withID(result.Name, f.id)
	}
	f.e.Files, f.e.HasResult = append([]recording.File{result}, others...), true
	return nil
}

// keepsCaptured reports whether the captured files are stored beside the result.
func (f *finisher) keepsCaptured(isSplit bool) bool {
	return f.e.NeedsCaptured() || !f.e.External && (isSplit || !f.service.cfg.DiscardTracks && f.e.Format == recording.Auto)
}

func (f *finisher) storeResult(others []recording.File) error {
	s, from := f.service, localPath(capturePath(f.id, f.result))
	switch {
	case f.e.External:
		return f.uploadExternal(from)
	case f.e.HasResult && f.e.Volume != "":
		return s.dir.root.Rename(from, f.e.Path)
	case s.bucket != nil:
		return f.uploadCaptured(others, func() error {
			return f.place(nil, func(name string) error { return s.bucket.uploadNew(f.ctx, f.newUpload(from, name)) })
		})
	}
	return f.place(nil, func(name string) error { return s.dir.linkNew(from, name) })
}

func (f *finisher) newUpload(from, to string) upload {
	return upload{dir: f.service.dir, from: from, to: to, id: f.id, sent: f.uploaded}
}

// place reserves the result's final path and writes the result there. If the path is taken, it tries one with the id.
func (f *finisher) place(target *recording.S3, write func(name string) error) (err error) {
	intended := withExtension(f.e.Path, path.Ext(f.result))
	for _, name := range []string{intended, withID(intended, f.id)} {
		location := f.service.locate(target, name)
		if err = nil; location != f.e.Location {
			err = f.save(func(e *recording.Entry) { e.Path, e.Location = name, location })
		}
		if err == nil {
			f.e.Path, f.e.Location = name, location
			err = write(name)
		}
		if !errors.Is(err, fs.ErrExist) && bridge.CodeOf(err) != bridge.Exists {
			break
		}
	}
	return err
}

func (f *finisher) uploadExternal(from string) error {
	target, err := f.service.loadCredentials(f.ctx, f.id)
	if err != nil {
		return err
	}
	b, err := newBucket(*target, "")
	if err != nil {
		return err
	}
	defer b.close()
	if err = f.place(target, func(name string) error { return b.upload(f.ctx, f.newUpload(from, name)) }); err == nil && !f.e.NeedsCaptured() {
		f.e.Volume = ""
	}
	return err
}

// uploadCaptured moves captured files to the operator's bucket, if there is one. last, which may be nil, uploads
// the result. Files that an earlier attempt has uploaded are skipped.
func (f *finisher) uploadCaptured(files []recording.File, last func() error) error {
	b := f.service.bucket
	if b == nil {
		return nil
	}
	for _, file := range files {
		name := capturePath(f.id, file.Name)
		if f.was.Uploaded && b.has(f.ctx, name, file.Size) {
			f.uploaded.Add(file.Size)
			continue
		}
		if err := b.upload(f.ctx, f.newUpload(localPath(name), name)); err != nil {
			return err
		}
		if !f.e.Uploaded {
			f.e.Uploaded = true
			_ = f.save(func(e *recording.Entry) { e.Uploaded = true }) // the final entry has it too
		}
	}
	if last != nil {
		if err := last(); err != nil {
			return err
		}
	}
	f.e.Volume = ""
	return nil
}

// capturedObjects returns the captured files of a recording that is in the operator's bucket.
func capturedObjects(e recording.Entry) []recording.File {
	switch {
	case e.Volume != "":
		return nil
	case e.HasResult:
		return e.Files[1:]
	}
	return e.Files
}

// removeUnlistedObjects removes the captured files that were in the bucket only for another composition.
func (f *finisher) removeUnlistedObjects() {
	for _, file := range capturedObjects(f.was) {
		if slices.ContainsFunc(f.e.Files, func(o recording.File) bool { return o.Name == file.Name }) {
			continue
		}
		if err := f.service.bucket.remove(f.service.storeCtx, capturePath(f.id, file.Name)); err != nil {
			f.service.log.Warn("removing a captured file from S3 failed", "recording", f.id, "file", file.Name, "err", describeS3Error(err))
		}
	}
}

// cleanUp removes the captured files that a finished recording does not list, and the requester's credentials.
func (j *job) cleanUp(e recording.Entry) {
	if e.External && e.RetryAt.IsZero() {
		j.service.deleteCredentials(j.id)
	}
	root, dir := j.service.dir.root, capturePath(j.id, "")
	listed := map[string]bool{}
	for i := range e.Files {
		if name := localPath(filePath(e, i)); e.Volume != "" && strings.HasPrefix(name, dir) {
			listed[name], listed[path.Dir(name)] = true, true
		}
	}
	entries, _ := fs.ReadDir(root.FS(), dir) // missing if the capture never started
	var err error
	for _, entry := range entries {
		if name := path.Join(dir, entry.Name()); !listed[name] {
			err = errors.Join(err, root.RemoveAll(name))
		}
	}
	if len(listed) == 0 {
		err = errors.Join(err, root.RemoveAll(dir))
	}
	if err != nil {
		j.service.log.Warn("removing the intermediate files of a recording failed", "recording", j.id, "err", err)
	}
}
