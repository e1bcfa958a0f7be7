package recorder

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live"
	"dragoman/media/live/output"
)

var _ recording.Streamer = (*Service)(nil)

const (
	maxOutputID       = 64      // bytes
	maxLabel          = 1 << 10 // bytes
	maxSegmentSeconds = 60
	// maxOutputs bounds the outputs that a stream lists. The oldest ended RTMP outputs are dropped.
	maxOutputs = 32
)

var (
	errBusy         = bridge.Errorf(bridge.Unavailable, "the server is too busy to start a stream: try again later").WithReason("refusal.streamBusy")
	errOutputKind   = bridge.Errorf(bridge.BadRequest, "the kind of an output must be rtmp, segments or watch")
	errDestinations = bridge.Errorf(bridge.TooMany, "a stream can have at most %d destinations", recording.MaxDestinations)
)

// CanStream implements recording.Streamer.
func (s *Service) CanStream(kind recording.OutputKind) error {
	switch err := s.checkStreaming(); {
	case err != nil:
		return err
	case kind == recording.RTMP && s.cfg.Destinations.IsEmpty():
		return bridge.Errorf(bridge.NotSupported, "the operator has allowed no RTMP destination (recorder.stream_hosts)").WithReason("refusal.noStreamHosts")
	case kind != recording.RTMP && kind != recording.Segments && kind != recording.Watch:
		return errOutputKind
	}
	return nil
}

func (s *Service) checkStreaming() error {
	switch {
	case !s.cfg.Streaming:
		return bridge.Errorf(bridge.NotSupported, "streaming is not enabled on this server (recorder.streaming)").WithReason("refusal.streamingOff")
	case s.findFFmpeg() == "":
		return bridge.Errorf(bridge.NotSupported, "streaming needs FFmpeg, which the server does not have (recorder.ffmpeg)").WithReason("refusal.streamNeedsFFmpeg")
	}
	return nil
}

// hasCapacityFor reports whether the node can afford a stream's picture. Concurrent requests with one key count once, because
// only one of them starts. It needs s.mu.
func (s *Service) hasCapacityFor(st *stream, isRunning bool) bool {
	starting := map[string]bool{}
	for _, j := range s.jobs {
		if o := j.stream; o != nil && o.claim != st.claim && j.isCapturing() && time.Since(o.opened) < live.LoadRamp {
			starting[o.claim] = true
		}
	}
	return s.cfg.AdmitPicture == nil || s.cfg.AdmitPicture(len(starting), isRunning)
}

// admitStream refuses the job of a stream for which the node is too busy. It needs s.mu.
func (s *Service) admitStream(j *job) error {
	if j.stream == nil || !j.isCapturing() || s.hasCapacityFor(j.stream, j.epoch > 0) {
		return nil
	}
	if j.epoch == 0 {
		s.streams.refused.Add(1)
	}
	return errBusy
}

// checkCapacity refuses another picture of a stream whose outputs had all ended.
func (st *stream) checkCapacity() error {
	s := st.service
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasCapacityFor(st, false) {
		return errBusy
	}
	return nil
}

// CheckOutput implements recording.Streamer.
func (s *Service) CheckOutput(ctx context.Context, o recording.Output) error {
	_, err := s.normalizeOutput(ctx, o)
	return err
}

// normalizeStream is normalize for the parts of a request that only a stream has.
func (s *Service) normalizeStream(ctx context.Context, req recording.Request) (_ []recording.Output, err error) {
	if !req.IsStream() {
		return nil, nil
	}
	if err := cmp.Or(s.checkStreaming(), pictureConfig(req).Validate()); err != nil {
		return nil, err
	}
	return s.selectNewOutputs(ctx, nil, req.Outputs, false)
}

// selectNewOutputs validates the outputs that a stream is to get, and omits those that are already running.
func (s *Service) selectNewOutputs(ctx context.Context, present, requested []recording.Output, joins bool) (added []recording.Output, err error) {
	if len(requested) > maxOutputs {
		return nil, errDestinations
	}
	for _, raw := range requested {
		o, err := s.normalizeOutput(ctx, raw)
		if err != nil {
			return nil, err
		}
		switch isRunning, err := findDuplicate(slices.Concat(present, added), o, joins); {
		case err != nil:
			return nil, err
		case !isRunning:
			o.ID = cmp.Or(o.ID, bridge.NewUUID().String())
			added = append(added, o)
		}
	}
	isNoDestination := func(o recording.Output) bool { return o.Kind != recording.RTMP || !o.State.Running() }
	if len(slices.DeleteFunc(slices.Concat(present, added), isNoDestination)) > recording.MaxDestinations {
		return nil, errDestinations
	}
	return added, nil
}

// findDuplicate reports whether an output is already running. joins accepts any running output with its ID.
func findDuplicate(present []recording.Output, o recording.Output, joins bool) (isRunning bool, err error) {
	for _, p := range present {
		hasID, isSame := p.ID == o.ID, hasSameTarget(p, o)
		switch running := p.State.Running(); {
		case running && (hasID && joins && p.Kind == o.Kind || isSame && (hasID || o.ID == "")):
			return true, nil
		case p.Kind == recording.Segments && (o.Kind == recording.Segments || hasID): // its files are deleted with the stream
			return false, bridge.Errorf(bridge.BadRequest, "a stream can have only one segment output, which cannot be replaced")
		case running && (hasID || isSame):
			return false, bridge.Errorf(bridge.Exists, "the stream already has an output with this ID or URL")
		}
	}
	return false, nil
}

func hasSameTarget(a, b recording.Output) bool {
	return a.Kind == b.Kind && (a.Kind == recording.Watch || isSameDestination(a.URL, b.URL))
}

func isSameDestination(a, b bridge.Secret) bool {
	first, firstErr := output.ParseURL(a)
	second, secondErr := output.ParseURL(b)
	return firstErr == nil && secondErr == nil && first == second
}

// normalizeOutput validates an output, and returns it with only the fields that apply to its kind.
func (s *Service) normalizeOutput(ctx context.Context, raw recording.Output) (o recording.Output, err error) {
	if err := cmp.Or(s.checkStreaming(), checkOutputID(raw)); err != nil {
		return o, err
	}
	o = recording.Output{ID: raw.ID, Kind: raw.Kind, Label: raw.Label, State: bridge.OutputStarting}
	switch o.Kind {
	case recording.RTMP:
		destination, err := output.ParseURL(raw.URL)
		if err != nil {
			return o, err
		}
		o.URL, o.Address = raw.URL, destination.Address()
		return o, s.cfg.Destinations.Check(ctx, destination)
	case recording.Segments:
		o.HLS, err = s.normalizeHLS(raw.HLS)
		return o, err
	case recording.Watch:
		o.ID = recording.WatchOutputID
		return o, nil
	}
	return o, errOutputKind
}

func checkOutputID(o recording.Output) error {
	switch {
	case len(o.ID) > maxOutputID || !utf8.ValidString(o.ID) || strings.ContainsFunc(o.ID, unicode.IsControl):
		return bridge.Errorf(bridge.BadRequest, "the ID of an output must have at most %d bytes, and no control characters", maxOutputID)
	case o.ID == recording.WatchOutputID && o.Kind != recording.Watch:
		return bridge.Errorf(bridge.BadRequest, "the ID %q is reserved for the watch page", o.ID)
	case len(o.Label) > maxLabel:
		return bridge.Errorf(bridge.BadRequest, "the label of an output is longer than %d bytes", maxLabel)
	}
	return nil
}

func (s *Service) normalizeHLS(h recording.HLS) (_ recording.HLS, err error) {
	h.Place = ""
	for _, name := range []*string{&h.Prefix, &h.Playlist, &h.LivePlaylist} {
		if *name, err = cleanPath(*name); err != nil {
			return h, err
		}
	}
	switch named := completeNames(h, "unnamed"); {
	case h.Seconds < 0 || h.Seconds > maxSegmentSeconds:
		return h, bridge.Errorf(bridge.BadRequest, "the duration of a segment must be between 1 and %d seconds", maxSegmentSeconds)
	case named.LivePlaylist == named.Playlist:
		return h, bridge.Errorf(bridge.BadRequest, "the playlist and the live playlist must have different names")
	}
	return h, s.checkBucket(h.S3)
}

// withoutSecrets returns outputs in the form of a Recording.
func withoutSecrets(outputs []recording.Output) []recording.Output {
	outputs = slices.Clone(outputs)
	for i := range outputs {
		outputs[i].URL, outputs[i].HLS.S3 = "", nil
	}
	return outputs
}

// endOutputs returns outputs of which none is running. They have failed if there is a reason.
func endOutputs(outputs []recording.Output, failure string) []recording.Output {
	outputs = withoutSecrets(outputs)
	for i, o := range outputs {
		outputs[i] = endOutput(o, failure)
	}
	return outputs
}

func endOutput(o recording.Output, failure string) recording.Output {
	if o.State.Running() {
		if o.State, o.Reason, o.Ended = bridge.OutputFinished, failure, time.Now().UTC(); failure != "" {
			o.State = bridge.OutputFailed
		}
	}
	return o
}

func isOutputRunning(o recording.Output) bool { return o.State.Running() }

// needsDisk reports whether a request writes to recorder.dir.
func (s *Service) needsDisk(r recording.Request) bool {
	return r.HasFile() || slices.ContainsFunc(r.Outputs, func(o recording.Output) bool {
		return o.Kind == recording.Segments && o.State.Running() && s.choosePlace(o.HLS) == recording.InDirectory
	})
}
