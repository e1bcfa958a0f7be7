package egress

import (
	"context"
	"strings"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

// UpdateStream implements livekit.Egress. Unlike a LiveKit server, it applies all of a request or nothing.
func (s *Service) UpdateStream(ctx context.Context, q *livekit.UpdateStreamRequest) (*livekit.EgressInfo, error) {
	r, err := s.findRunning(ctx, q.GetEgressId())
	if err != nil {
		return nil, err
	}
	if !r.IsStream() {
		return nil, twirp.InvalidArgument.Error("UpdateStream requires an egress that was started with a stream's URL or with segments")
	}
	if err := checkEgressFields(q); err != nil {
		return nil, err
	}
	var c recording.Change
	if c.Add, err = parseDestinations("add_output_urls", q.GetAddOutputUrls()); err != nil {
		return nil, err
	}
	for _, url := range q.GetRemoveOutputUrls() {
		c.RemoveURLs = append(c.RemoveURLs, destinationOf(url))
	}
	if len(c.Add) > 0 { // a new destination needs the same access to the room as a new egress
		if err = s.inRoom(ctx, r.Room, func(bridge.Snapshot) error { return nil }); err == nil {
			err = s.checkOutputs(ctx, c.Add)
		}
	}
	if err != nil {
		return nil, api.TwirpError(err)
	}
	return s.changeStream(ctx, r, c)
}

// UpdateLayout implements livekit.Egress.
func (s *Service) UpdateLayout(ctx context.Context, q *livekit.UpdateLayoutRequest) (*livekit.EgressInfo, error) {
	r, err := s.findRunning(ctx, q.GetEgressId())
	if err != nil {
		return nil, err
	}
	layout, light, err := parseLayout(q.GetLayout())
	switch {
	case err != nil:
		return nil, err
	case layout == "":
		return nil, twirp.RequiredArgumentError("layout")
	case r.Scope != recording.Room || r.AudioOnly:
		return nil, twirp.InvalidArgument.Error("UpdateLayout requires a room composite egress with video")
	case !r.IsStream(): // a file is composed after the capture, in one layout
		return nil, api.ErrUnimplemented("UpdateLayout of an egress that has only a file")
	case light && !r.Light, r.Light && strings.HasSuffix(q.GetLayout(), "-dark"):
		return nil, api.ErrUnimplemented("a change between -light and -dark")
	}
	return s.changeStream(ctx, r, recording.Change{Layout: layout})
}

// findRunning is like find, but also requires that the capture has not ended.
func (s *Service) findRunning(ctx context.Context, egressID string) (recording.Recording, error) {
	r, err := s.find(ctx, egressID)
	if err == nil && !r.State.Running() {
		err = errEnded(r.State)
	}
	return r, err
}

func errEnded(state recording.State) error {
	return twirp.FailedPrecondition.Errorf("egress with status %s cannot be updated", egressStatuses[state])
}

func (s *Service) changeStream(ctx context.Context, r recording.Recording, c recording.Change) (*livekit.EgressInfo, error) {
	streamer, err := s.streamer()
	if err == nil {
		r, err = streamer.ChangeStream(ctx, r.ID, c)
	}
	switch {
	case bridge.CodeOf(err) == bridge.Closed: // it has ended since findRunning
		return nil, errEnded(recording.Ending)
	case err != nil:
		return nil, api.TwirpError(err)
	}
	return egressInfo(r), nil
}

func (s *Service) streamer() (recording.Streamer, error) {
	if streamer, ok := s.env.Recorder.(recording.Streamer); ok {
		return streamer, nil
	}
	return nil, api.ErrUnimplemented("streaming")
}

// checkOutputs refuses the live outputs that this node cannot serve, or that the operator does not allow.
func (s *Service) checkOutputs(ctx context.Context, all []recording.Output) error {
	for _, o := range all {
		streamer, err := s.streamer()
		if err == nil {
			err = streamer.CanStream(o.Kind)
		}
		if err == nil {
			err = streamer.CheckOutput(ctx, o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
