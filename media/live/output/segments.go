package output

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	defaultSegmentSeconds = 4
	liveWindow            = 5
	// playlistBudget is the average number of bytes that the event's playlist may cost per segment. A larger playlist is
	// not written after every segment, which keeps the cost of a long stream linear.
	playlistBudget = 256 << 10
)

// Storage holds the files of a Segments output. Names are relative paths with slashes. One goroutine calls it.
type Storage interface {
	// Put creates or replaces a file, so that readers never see a part of it. It must return when ctx ends. An error is
	// retried, unless it is a bridge.Error with a code other than Unavailable and Internal.
	Put(ctx context.Context, name string, data []byte) error
	// Get reads a file. A missing file is fs.ErrNotExist or bridge.NotFound.
	Get(ctx context.Context, name string) ([]byte, error)
}

// ContentType returns the media type of a file that an HLS output has written.
func ContentType(name string) string {
	switch {
	case strings.HasSuffix(name, ".ts"):
		return "video/mp2t"
	case strings.HasSuffix(name, ".m4s"), strings.HasSuffix(name, ".mp4"):
		return "video/mp4"
	}
	return "application/vnd.apple.mpegurl"
}

// SegmentsConfig configures a Segments output.
type SegmentsConfig struct {
	Options
	// HLS has clean, relative paths; Prefix and Playlist must be set. Its field S3 is not used.
	HLS     recording.HLS
	Storage Storage
}

// Segments writes HLS to a storage. It is active from its first stored segment. The segments are named PREFIX_00000.ts or
// PREFIX_TIME.ts; with fragmented MP4 they end in .m4s, and have PREFIX_init.mp4. A successor continues the playlists, and
// uses the prefix PREFIX_rGENERATION, because its predecessor may have stored segments that no playlist names.
type Segments struct {
	*hls
	cfg SegmentsConfig

	prefix      string
	event, live playlist
	header      string
	isLoaded    bool
	hasOwn      bool // has published a segment
	eventSize   int
	unwritten   int // segments that the stored event's playlist lacks
}

// StartSegments starts an output.
func StartSegments(cfg SegmentsConfig) *Segments {
	duration := time.Duration(cmp.Or(max(cfg.HLS.Seconds, 0), defaultSegmentSeconds)) * time.Second
	s := &Segments{
		hls: newHLS(cfg.Options, duration), cfg: cfg, prefix: cfg.HLS.Prefix,
		event: playlist{name: cfg.HLS.Playlist, target: duration, isEvent: true},
		live:  playlist{name: cfg.HLS.LivePlaylist, target: duration},
	}
	if cfg.Generation > 0 {
		s.prefix += fmt.Sprintf("_r%d", cfg.Generation)
	}
	if cfg.HLS.FMP4 {
		s.start(&mp4Muxer{format: cfg.Format}, s)
	} else {
		s.start(&tsMuxer{format: cfg.Format}, s)
	}
	return s
}

// ListFiles returns the names of the files that an event's playlist refers to.
func ListFiles(playlistName string, data []byte) ([]string, error) {
	entries, err := parseEntries(playlistName, data)
	var names []string
	for i, e := range entries {
		if e.header != "" && (i == 0 || e.header != entries[i-1].header) {
			names = append(names, e.header)
		}
		names = append(names, e.name)
	}
	return names, err
}

// load reads the predecessor's playlist, once.
func (s *Segments) load(ctx context.Context) error {
	if s.isLoaded || s.cfg.Generation == 0 {
		return nil
	}
	s.isLoaded = true
	var data []byte
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		if data, err = s.cfg.Storage.Get(ctx, s.event.name); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return bridge.IgnoreCode(err, bridge.NotFound)
	})
	if err != nil || len(data) == 0 {
		return err
	}
	entries, err := parseEntries(s.event.name, data)
	if err != nil {
		return &bridge.Error{Code: bridge.Internal, Msg: "cannot continue the stored playlist, because another program has changed it", Err: err}
	}
	for _, e := range entries {
		s.add(e)
	}
	return nil
}

func (s *Segments) add(e entry) {
	s.event.add(e, 0)
	s.live.add(e, liveWindow)
}

func (s *Segments) publish(ctx context.Context, e entry, header, data []byte) error {
	if err := s.load(ctx); err != nil {
		return err
	}
	if header != nil {
		s.header = s.prefix + "_init.mp4"
		if err := s.put(ctx, s.header, header); err != nil {
			return err
		}
	}
	e.name, e.header = s.nameSegment(e.date), s.header
	e.isDiscontinuity = e.isDiscontinuity || !s.hasOwn && len(s.event.entries) > 0
	if err := s.put(ctx, e.name, data); err != nil {
		return err
	}
	s.add(e)
	s.hasOwn = true
	s.unwritten++
	if err := s.putPlaylists(ctx, s.unwritten*playlistBudget >= s.eventSize); err != nil {
		return err
	}
	s.update(func(status *Status) {
		status.activate()
		status.Segments, status.Bytes = len(s.event.entries), status.Bytes+int64(len(header)+len(data))
	})
	return nil
}

func (s *Segments) nameSegment(date time.Time) string {
	suffix, extension := fmt.Sprintf("%05d", len(s.event.entries)), ".ts"
	if s.cfg.HLS.TimestampSuffix {
		suffix = strings.Replace(date.UTC().Format("20060102150405.000"), ".", "", 1)
	}
	if s.cfg.HLS.FMP4 {
		extension = ".m4s"
	}
	return s.prefix + "_" + suffix + extension
}

func (s *Segments) conclude(ctx context.Context, hasEnded bool) error {
	if !hasEnded && s.unwritten == 0 {
		return nil
	}
	if err := s.load(ctx); err != nil || len(s.event.entries) == 0 {
		return err
	}
	s.event.hasEnded, s.live.hasEnded = hasEnded, hasEnded
	return s.putPlaylists(ctx, true)
}

func (s *Segments) putPlaylists(ctx context.Context, withEvent bool) error {
	if withEvent {
		data := s.event.marshal()
		if err := s.put(ctx, s.event.name, data); err != nil {
			return err
		}
		s.eventSize, s.unwritten = len(data), 0
	}
	if s.live.name == "" {
		return nil
	}
	return s.put(ctx, s.live.name, s.live.marshal())
}

func (s *Segments) put(ctx context.Context, name string, data []byte) error {
	return s.retry(ctx, func(ctx context.Context) error { return s.cfg.Storage.Put(ctx, name, data) })
}

// retry repeats an operation of the storage until it succeeds, or retryPeriod has passed.
func (s *Segments) retry(ctx context.Context, operation func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, retryPeriod)
	defer cancel()
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		err := operation(ctx)
		if err == nil {
			return nil
		}
		failure := &bridge.Error{Code: bridge.Unavailable, Msg: "cannot store the HLS files", Err: err}
		if known, ok := errors.AsType[*bridge.Error](err); ok {
			failure.Msg += ": " + bridge.MessageOf(known)
		}
		if bridge.IgnoreCode(err, bridge.Unavailable, bridge.Internal) != nil || !sleep(ctx, backoff) {
			return failure
		}
		s.reportRetry(failure.Msg, err)
	}
}
