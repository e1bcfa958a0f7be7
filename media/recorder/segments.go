package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
)

const playlistExtension = ".m3u8"

func isPlaylist(name string) bool { return path.Ext(name) == playlistExtension }

// segmentStorage is the storage of one stream's Segments output. It never replaces a file of another recording.
type segmentStorage interface {
	output.Storage
	// isTaken reports whether one of the names belongs to another file or stream.
	isTaken(ctx context.Context, names []string) (bool, error)
	close()
}

func newTakenError(name string) error {
	return bridge.Errorf(bridge.Exists, "the file %q already exists", name)
}

func (s *Service) choosePlace(h recording.HLS) recording.Place {
	switch {
	case h.Place != "":
		return h.Place
	case h.S3 != nil:
		return recording.InOwnBucket
	case s.bucket != nil:
		return recording.InBucket
	}
	return recording.InDirectory
}

func (s *Service) openSegments(id bridge.UUID, h recording.HLS) (segmentStorage, error) {
	switch place := s.choosePlace(h); {
	case place == recording.InDirectory:
		return &segmentDirectory{dir: s.dir, journal: journalPath(id), isFull: s.diskFull.Load}, nil
	case place == recording.InBucket && s.bucket != nil:
		return &segmentBucket{bucket: s.bucket, id: id}, nil
	case place == recording.InBucket:
		return nil, bridge.Errorf(bridge.Unavailable, "the segments are in S3, but this node has no recorder.s3")
	case h.S3 == nil:
		return nil, bridge.Errorf(bridge.Unavailable, "%v", errNoCredentials)
	}
	if err := s.checkBucket(h.S3); err != nil { // the list may have changed
		return nil, err
	}
	b, err := newBucket(*h.S3, "")
	return &segmentBucket{bucket: b, id: id, isExternal: true}, err
}

// completeNames fills in the empty names of an output. base is the name for a path that has none.
func completeNames(h recording.HLS, base string) recording.HLS {
	withBase := func(name, base string) string {
		if name == "" || strings.HasSuffix(name, "/") {
			return name + base
		}
		return strings.TrimSuffix(name, playlistExtension)
	}
	if h.Playlist == "" && h.Prefix == "" { // a directory of its own, for thousands of files
		h.Playlist, base = base+"/", "stream"
	}
	playlist := withBase(cmp.Or(h.Playlist, h.Prefix), base)
	h.Prefix, h.Playlist = withBase(cmp.Or(h.Prefix, playlist), base), playlist+playlistExtension
	if h.LivePlaylist != "" {
		h.LivePlaylist = withBase(h.LivePlaylist, base+"-live") + playlistExtension
	}
	return h
}

// nameSegments returns outputs in which a new Segments output has its final names. If one of them is taken, or on request, all
// get the recording's id.
func (s *Service) nameSegments(ctx context.Context, r recording.Recording, outputs []recording.Output, isTaken bool) (_ []recording.Output, err error) {
	i := slices.IndexFunc(outputs, func(o recording.Output) bool { return o.Kind == recording.Segments })
	if i < 0 {
		return outputs, nil
	}
	outputs = slices.Clone(outputs)
	h := completeNames(outputs[i].HLS, defaultName(r))
	if h.Place = s.choosePlace(h); !isTaken {
		if isTaken, err = s.areNamesTaken(ctx, r.ID, h); err != nil {
			return nil, err
		}
	}
	if suffix := "-" + r.ID.String(); isTaken {
		h.Prefix, h.Playlist = strings.TrimSuffix(h.Prefix, suffix)+suffix, withID(h.Playlist, r.ID)
		if h.LivePlaylist != "" {
			h.LivePlaylist = withID(h.LivePlaylist, r.ID)
		}
	}
	outputs[i].HLS = h
	outputs[i] = s.locateSegments(outputs[i])
	return outputs, nil
}

func (s *Service) locateSegments(o recording.Output) recording.Output {
	locate := func(name string) string {
		switch {
		case name == "":
			return ""
		case o.HLS.Place == recording.InDirectory:
			return s.dir.absolute(name)
		}
		return s.locate(o.HLS.S3, name)
	}
	o.PlaylistLocation, o.LivePlaylistLocation = locate(o.HLS.Playlist), locate(o.HLS.LivePlaylist)
	return o
}

func (s *Service) areNamesTaken(ctx context.Context, id bridge.UUID, h recording.HLS) (bool, error) {
	storage, err := s.openSegments(id, h)
	if err != nil {
		return false, err
	}
	defer storage.close()
	first := h.Prefix + "_00000.ts"
	if h.FMP4 {
		first = h.Prefix + "_init.mp4"
	}
	return storage.isTaken(ctx, slices.DeleteFunc([]string{h.Playlist, h.LivePlaylist, first}, func(name string) bool { return name == "" }))
}

// findSegments returns a stream's Segments output if it is in a place.
func findSegments(r recording.Request, place recording.Place) (o recording.Output, ok bool) {
	i := slices.IndexFunc(r.Outputs, func(o recording.Output) bool { return o.Kind == recording.Segments && o.HLS.Place == place })
	if i < 0 {
		return o, false
	}
	return r.Outputs[i], true
}

// addSegmentVolume notes that this node's directory gets a stream's segments, so that a deletion finds them.
func (s *Service) addSegmentVolume(e *recording.Entry) {
	if o, ok := findSegments(e.Request, recording.InDirectory); ok && o.State.Running() && !slices.Contains(e.SegmentVolumes, s.dir.volume) {
		e.SegmentVolumes = append(slices.Clip(e.SegmentVolumes), s.dir.volume)
	}
}

// removeSegments removes a stream's segments and playlists from this node's directory and from the operator's bucket.
func (s *Service) removeSegments(ctx context.Context, e recording.Entry) error {
	if !e.IsStream() {
		return nil
	}
	if o, ok := findSegments(e.Request, recording.InBucket); ok && s.bucket != nil {
		return (&segmentBucket{bucket: s.bucket, id: e.ID}).removeAll(ctx, o.HLS)
	}
	return s.dir.removeJournaled(journalPath(e.ID))
}

// journalPath returns the file that lists the files which a stream has created in the directory. Each line has a size, or -1 for a
// playlist, and a name. A playlist cannot serve that purpose: it lags behind the segments, and does not name its owner.
func journalPath(id bridge.UUID) string { return journalPrefix + id.String() }

const (
	journalPrefix = capturesDir + "/.segments-"
	// journalHead covers the lines of a stream's header, first segment and playlists, in bytes.
	journalHead = 8 * maxPath
)

type journalLine struct {
	size int64
	name string
}

// readJournal returns the lines within the first limit bytes.
func (d *directory) readJournal(journal string, limit int64) (lines []journalLine, err error) {
	f, err := d.root.Open(journal)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, limit))
	for line := range strings.Lines(string(data)) {
		line, isComplete := strings.CutSuffix(line, "\n")
		number, name, _ := strings.Cut(line, " ")
		if size, err := strconv.ParseInt(number, 10, 64); err == nil && isComplete {
			lines = append(lines, journalLine{size, name})
		}
	}
	return lines, err
}

func (d *directory) removeJournaled(journal string) error {
	lines, err := d.readJournal(journal, math.MaxInt64)
	for i := 0; i < len(lines) && err == nil; i++ {
		// An application may have replaced a segment.
		if info, missing := d.root.Lstat(lines[i].name); missing == nil && (lines[i].size < 0 || lines[i].size == info.Size()) {
			err = d.removeResult(lines[i].name)
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(d.root.RemoveAll(journal+".tmp"), d.root.RemoveAll(journal))
}

// segmentDirectory stores segments in recorder.dir.
type segmentDirectory struct {
	dir       *directory
	journal   string
	isFull    func() bool
	playlists []string // those that the stream has created, also on its predecessors
}

func (d *segmentDirectory) close() {}

// isTaken also reads the journals: a stream keeps the names of files that were moved away, because its deletion removes them.
func (d *segmentDirectory) isTaken(_ context.Context, names []string) (bool, error) {
	for _, name := range names {
		if taken, err := d.dir.exists(name); err != nil {
			return false, newPathError(err)
		} else if taken {
			return true, nil
		}
	}
	journals, _ := fs.Glob(d.dir.root.FS(), journalPrefix+"*-????????????") // the pattern is valid, and omits temporary files
	return slices.ContainsFunc(journals, func(journal string) bool {
		lines, _ := d.dir.readJournal(journal, journalHead) // an unreadable journal deletes nothing
		return slices.ContainsFunc(lines, func(l journalLine) bool { return slices.Contains(names, l.name) })
	}), nil
}

func (d *segmentDirectory) ownsPlaylist(name string) (bool, error) {
	if !isPlaylist(name) || slices.Contains(d.playlists, name) {
		return isPlaylist(name), nil
	}
	lines, err := d.dir.readJournal(d.journal, math.MaxInt64)
	if !slices.Contains(lines, journalLine{-1, name}) {
		return false, err
	}
	d.playlists = append(d.playlists, name)
	return true, nil
}

// Get implements output.Storage.
func (d *segmentDirectory) Get(_ context.Context, name string) ([]byte, error) {
	if owns, err := d.ownsPlaylist(name); !owns {
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	return d.dir.root.ReadFile(name)
}

// Put implements output.Storage.
func (d *segmentDirectory) Put(_ context.Context, name string, data []byte) error {
	if d.isFull() && !isPlaylist(name) { // a playlist can still end
		return bridge.Errorf(bridge.Unavailable, "%v", errDiskFull)
	}
	switch err := d.write(name, data); {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrExist), errors.Is(err, syscall.ENOTDIR):
		return newTakenError(name)
	default:
		return &bridge.Error{Code: bridge.Unavailable, Msg: rootCause(err).Error(), Err: err}
	}
}

func (d *segmentDirectory) write(name string, data []byte) error {
	root, temporary := d.dir.root, d.journal+".tmp"
	replaces, err := d.ownsPlaylist(name)
	if err != nil {
		return err
	}
	_ = root.Remove(temporary)   // after a crash, it is a second name of a segment
	defer root.Remove(temporary) //nolint:errcheck // it may have been renamed
	if err := root.WriteFile(temporary, data, fileMode); err != nil {
		return err
	}
	if replaces {
		return d.dir.replace(temporary, name)
	}
	if err := d.dir.linkNew(temporary, name); err != nil {
		return err
	}
	line := journalLine{int64(len(data)), name}
	if isPlaylist(name) {
		line.size = -1
	}
	if err = d.appendToJournal(line); err != nil {
		_ = root.Remove(name) // otherwise the retry fails
	}
	return err
}

func (d *segmentDirectory) appendToJournal(line journalLine) error {
	f, err := d.dir.root.OpenFile(d.journal, os.O_WRONLY|os.O_CREATE|os.O_APPEND, fileMode)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%d %s\n", line.size, line.name)
	return cmp.Or(err, f.Close())
}
