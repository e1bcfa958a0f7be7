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
		return f.uploadCaptured(f.e.Files, nil)
	}
	info, err := f.service.dir.root.Stat(capturePath(f.id, f.result))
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
	if f.e.External || !isSplit && (f.service.cfg.DiscardTracks || f.e.Format != recording.Auto) {
		others = nil
	}
	if err := f.storeResult(others); err != nil {
		return err
	}
	if result.Name = path.Base(f.e.Path); slices.ContainsFunc(others, func(file recording.File) bool { return file.Name == result.Name }) {
		result.Name = withID(result.Name, f.id)
	}
	f.e.Files, f.e.HasResult = append([]recording.File{result}, others...), true
	return nil
}

func (f *finisher) storeResult(others []recording.File) error {
	s, from := f.service, capturePath(f.id, f.result)
	switch {
	case f.e.External:
		return f.uploadExternal(from)
	case s.bucket != nil:
		return f.uploadCaptured(others, func() error {
			return f.place(nil, func(name string) error { return s.bucket.uploadNew(f.ctx, s.dir, from, name) })
		})
	}
	return f.place(nil, func(name string) error { return s.dir.linkNew(from, name) })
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
	if err = f.place(target, func(name string) error { return b.upload(f.ctx, f.service.dir, from, name) }); err == nil {
		f.e.Volume = ""
	}
	return err
}

// uploadCaptured moves captured files to the operator's bucket, if there is one. last, which may be nil, uploads
// the result. After a failure the uploaded files are removed, because no entry refers to them.
func (f *finisher) uploadCaptured(files []recording.File, last func() error) (err error) {
	b := f.service.bucket
	if b == nil || f.e.External {
		return nil
	}
	var uploaded []string
	for _, file := range files {
		name := capturePath(f.id, file.Name)
		if err = b.upload(f.ctx, f.service.dir, name, name); err != nil {
			break
		}
		uploaded = append(uploaded, name)
	}
	if err == nil && last != nil {
		err = last()
	}
	if err == nil {
		f.e.Volume = ""
		return nil
	}
	for _, name := range uploaded {
		if b.remove(f.ctx, name) != nil {
			break
		}
	}
	return err
}

// cleanUp removes the captured files that a finished recording does not list, and the requester's credentials.
func (j *job) cleanUp(e recording.Entry) {
	if e.External {
		_, _ = j.service.cfg.Tickets.Take(j.service.storeCtx, j.service.ticket(j.id.String())) // it expires anyway
	}
	root, dir := j.service.dir.root, capturePath(j.id, "")
	listed := map[string]bool{}
	for i := range e.Files {
		if name := filePath(e, i); e.Volume != "" && strings.HasPrefix(name, dir) {
			listed[name] = true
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
