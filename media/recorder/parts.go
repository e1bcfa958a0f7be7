package recorder

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// A recording's first part is in its directory, and each further one in a subdirectory. In Recording.Files and in the
// bucket, a file's name starts with that of the subdirectory instead.
var (
	partName     = regexp.MustCompile(`^part-\d+$`)
	capturedName = regexp.MustCompile(`^(?:(part-\d+)-)?(index\.jsonl|mix\.ogg|source-[\w.-]+)$`)
)

func newPartName() string { return "part-" + strconv.FormatInt(time.Now().UnixMilli(), 10) }

// splitName returns a captured file's subdirectory, which may be empty, and its name there.
func splitName(name string) (part, base string) {
	if m := capturedName.FindStringSubmatch(name); m != nil {
		return m[1], m[2]
	}
	return "", name
}

// localPath converts a result of capturePath or filePath to a path in the directory.
func localPath(name string) string {
	if !strings.HasPrefix(name, capturesDir+"/") {
		return name
	}
	part, base := splitName(path.Base(name))
	return path.Join(path.Dir(name), part, base)
}

func isIndex(f recording.File) bool  { return strings.HasSuffix(f.Name, capture.IndexFile) }
func isMix(f recording.File) bool    { return strings.HasSuffix(f.Name, capture.MixFile) }
func isSource(f recording.File) bool { return !isIndex(f) && !isMix(f) }

// listCaptured returns the captured files in dir and in its parts.
func (d *directory) listCaptured(dir, prefix string) (files []recording.File, err error) {
	entries, err := fs.ReadDir(d.root.FS(), dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		switch name := prefix + entry.Name(); {
		case entry.IsDir() && partName.MatchString(name):
			more, failed := d.listCaptured(path.Join(dir, name), name+"-")
			files, err = append(files, more...), cmp.Or(err, failed)
		case entry.Type().IsRegular() && capturedName.MatchString(name):
			info, err := entry.Info()
			if err != nil {
				return nil, err
			}
			files = append(files, recording.File{Name: name, Type: mediaType(name), Size: info.Size()})
		}
	}
	return files, err
}

// listParts returns the absolute paths of a recording's parts that have an index.
func (d *directory) listParts(id bridge.UUID) (dirs []string) {
	files, _ := d.listCaptured(capturePath(id, ""), "") // the callers list the files afterwards, and report the error
	for _, file := range files {
		if part, _ := splitName(file.Name); isIndex(file) {
			dirs = append(dirs, d.absolute(capturePath(id, part)))
		}
	}
	slices.Sort(dirs)
	return dirs
}

var errPartMissing = errors.New(recording.ReasonPartMissing)

// collectParts moves the captured files of all remnants into this node's directory.
func (j *job) collectParts(ctx context.Context) (err error) {
	s := j.service
	for _, r := range withoutVolume(j.current().Remnants, s.dir.volume) {
		if !r.Copied {
			if failed := j.copyRemnant(ctx, r.Volume); failed != nil {
				if err == nil || errors.Is(err, errPartMissing) {
					err = failed
				}
				continue
			}
		}
		if s.discardRemnant(ctx, j.id, r.Volume) { // otherwise the files are deleted with the recording
			_ = j.save(func(e *recording.Entry) { e.Remnants = withoutVolume(e.Remnants, r.Volume) })
		}
	}
	return err
}

func (j *job) copyRemnant(ctx context.Context, volume string) error {
	s := j.service
	nodes := s.findVolume(ctx, volume)
	if len(nodes) == 0 {
		return errPartMissing
	}
	var files []recording.File
	for _, node := range nodes { // each confirms that it has stopped writing
		list, err := s.cfg.Cluster.Request(ctx, node, nodeRequest{ID: j.id, Op: opList, Volume: volume, Epoch: j.epoch}.encode())
		if err != nil || json.Unmarshal(list, &files) != nil {
			return errPartMissing
		}
	}
	err := j.copyFiles(files, func(f recording.File) (io.ReadSeekCloser, error) {
		return s.openOnNode(ctx, nodes[0], nodeRequest{Volume: volume, Path: capturePath(j.id, f.Name)}, f.Size)
	})
	if err != nil {
		return err
	}
	return j.save(func(e *recording.Entry) {
		e.Remnants = withRemnant(e.Remnants, recording.Remnant{Volume: volume, Copied: true})
		if e.Volume == "" { // until the upload, this node has the only copy
			e.Remnants = withRemnant(e.Remnants, recording.Remnant{Volume: s.dir.volume})
		}
	})
}

// copyFiles copies the captured files that the directory lacks. The indexes are last, so a part that has one is complete.
func (j *job) copyFiles(files []recording.File, open func(recording.File) (io.ReadSeekCloser, error)) error {
	d := j.service.dir
	var missing []recording.File
	for _, indexes := range []bool{false, true} {
		for _, f := range files {
			exists, _ := d.exists(localPath(capturePath(j.id, f.Name))) // an error recurs below
			if !exists && isIndex(f) == indexes && capturedName.MatchString(f.Name) {
				missing = append(missing, f)
			}
		}
	}
	copied := j.startTransfer(recording.Collecting, missing)
	for _, f := range missing {
		if !j.service.hasWorkSpace(uint64(f.Size) + spaceMargin) {
			return errDiskFull
		}
		from, err := open(f)
		if err != nil {
			return err
		}
		// An earlier result lacks this file.
		if err = d.root.RemoveAll(capturePath(j.id, resultName(j.current().Format))); err == nil {
			err = d.writeAtomically(localPath(capturePath(j.id, f.Name)), io.TeeReader(from, copied))
		}
		if from.Close(); err != nil {
			return err
		}
	}
	return nil
}

// writeAtomically creates a file that appears only when it is complete and on the disk.
func (d *directory) writeAtomically(name string, content io.Reader) error {
	if err := d.root.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	temporary := path.Join(path.Dir(name), "copy.tmp")
	f, err := d.root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		_ = d.root.Remove(temporary) // otherwise the next attempt replaces it
		return err
	}
	return d.root.Rename(temporary, name)
}

// discardRemnant reports whether a node has deleted a recording's files from a volume.
func (s *Service) discardRemnant(ctx context.Context, id bridge.UUID, volume string) bool {
	return s.requestDiscard(ctx, nodeRequest{ID: id, Op: opDiscard, Volume: volume})
}

func (s *Service) requestDiscard(ctx context.Context, r nodeRequest) bool {
	return slices.ContainsFunc(s.findVolume(ctx, r.Volume), func(node bridge.NodeID) bool {
		response, err := s.cfg.Cluster.Request(ctx, node, r.encode())
		return err == nil && string(response) == opDiscard
	})
}

var errInUse = bridge.Errorf(bridge.Unavailable, "the recording's files are in use")

// serveList serves opList. A holder that has lost the store learns of its successor here.
func (s *Service) serveList(r nodeRequest) ([]byte, error) {
	if j := s.findJob(r.ID); j != nil {
		if j.epoch < r.Epoch {
			j.cancel(errLost)
		}
		return nil, errInUse
	}
	files, err := s.dir.listCaptured(capturePath(r.ID, ""), "")
	if err != nil {
		return nil, err
	}
	return json.Marshal(files)
}

// serveDiscard serves opDiscard. The store decides, because the request may be outdated.
func (s *Service) serveDiscard(ctx context.Context, id bridge.UUID, result string) ([]byte, error) {
	s.discarding.Lock()
	defer s.discarding.Unlock()
	e, err := s.cfg.Store.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	if s.findJob(id) != nil || !e.Deleted && !slices.Contains(e.Remnants, recording.Remnant{Volume: s.dir.volume, Copied: true}) {
		return nil, errInUse
	}
	if result != "" {
		err = s.dir.removeResult(result)
	}
	if e.Deleted {
		err = errors.Join(err, s.dir.removeJournaled(journalPath(id)))
	}
	return []byte(opDiscard), errors.Join(err, s.removeCaptured(id))
}

func (s *Service) removeCaptured(id bridge.UUID) error {
	s.uncollected.Delete(id)
	_ = s.dir.root.Remove(holderPath(id)) // it exists only after a crash
	return s.dir.root.RemoveAll(capturePath(id, ""))
}
