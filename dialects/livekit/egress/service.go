// Package egress implements LiveKit's Egress service with the node's recorder (PROTOCOL.md 16). An egress is a
// recording that this dialect has started; the service cannot see other recordings.
package egress

import (
	"context"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// Service implements livekit.Egress.
type Service struct {
	env        dialects.Env
	rooms      api.Rooms
	hasWebhook func(*livekit.WebhookConfig) bool
}

// New returns the service. hasWebhook reports whether a receiver is configured.
func New(env dialects.Env, rooms api.Rooms, hasWebhook func(*livekit.WebhookConfig) bool) *Service {
	return &Service{env, rooms, hasWebhook}
}

// RecordingOff explains why an egress is refused on a node without a recorder.
const RecordingOff = "recording is disabled on this server: set recorder.dir"

func canRecord(p *auth.ClaimGrants) bool { return p.Video.RoomRecord }

// canRecordIn confines a token that names a room to that room. The tokens of the server SDKs name none.
func canRecordIn(room bridge.RoomID) func(*auth.ClaimGrants) bool {
	return func(p *auth.ClaimGrants) bool {
		own, _ := bridge.Normalize(p.Video.Room) // an invalid name matches no room
		return p.Video.RoomRecord && (p.Video.Room == "" || own != "" && own == room)
	}
}

// StartEgress implements livekit.Egress.
func (s *Service) StartEgress(ctx context.Context, q *livekit.StartEgressRequest) (*livekit.EgressInfo, error) {
	return s.start(ctx, q)
}

// StartRoomCompositeEgress implements livekit.Egress.
func (s *Service) StartRoomCompositeEgress(ctx context.Context, q *livekit.RoomCompositeEgressRequest) (*livekit.EgressInfo, error) {
	return s.start(ctx, q)
}

// StartParticipantEgress implements livekit.Egress.
func (s *Service) StartParticipantEgress(ctx context.Context, q *livekit.ParticipantEgressRequest) (*livekit.EgressInfo, error) {
	return s.start(ctx, q)
}

// StartTrackCompositeEgress implements livekit.Egress.
func (s *Service) StartTrackCompositeEgress(ctx context.Context, q *livekit.TrackCompositeEgressRequest) (*livekit.EgressInfo, error) {
	return s.start(ctx, q)
}

// StartTrackEgress implements livekit.Egress.
func (s *Service) StartTrackEgress(ctx context.Context, q *livekit.TrackEgressRequest) (*livekit.EgressInfo, error) {
	return s.start(ctx, q)
}

func (s *Service) start(ctx context.Context, q egressRequest) (*livekit.EgressInfo, error) {
	room, invalid := bridge.Normalize(q.GetRoomName())
	if err := api.RequireGrant(ctx, canRecordIn(room)); err != nil {
		return nil, err
	}
	if invalid != nil {
		return nil, twirp.InvalidArgumentError("room_name", "is missing or invalid")
	}
	if err := s.checkEgressWebhooks(q.GetWebhooks()); err != nil {
		return nil, err
	}
	spec, err := parseEgress(q)
	if err != nil {
		return nil, api.TwirpError(err)
	}
	var req recording.Request
	err = s.inRoom(ctx, room, func(at bridge.Snapshot) (err error) {
		req, err = spec.resolve(at, time.Now())
		return err
	})
	if err == nil {
		err = s.checkOutputs(ctx, req.Outputs)
	}
	if err != nil {
		return nil, api.TwirpError(err)
	}
	r, err := s.env.Recorder.Start(ctx, req)
	if err != nil {
		return nil, api.TwirpError(err)
	}
	return egressInfo(r), nil
}

// inRoom calls f with the state of a room, if applications may record that room.
func (s *Service) inRoom(ctx context.Context, room bridge.RoomID, f func(bridge.Snapshot) error) error {
	return s.rooms.AsModerator(ctx, room, func(x *bridge.Session) error {
		if !s.rooms.AdmitsTokens(x.At.Room) {
			return twirp.FailedPrecondition.Error("cannot start an egress: a client without a credential has created this room; see dialects.livekit.open_rooms")
		}
		return f(x.At)
	})
}

// StopEgress implements livekit.Egress.
func (s *Service) StopEgress(ctx context.Context, q *livekit.StopEgressRequest) (*livekit.EgressInfo, error) {
	r, err := s.find(ctx, q.GetEgressId())
	if err != nil {
		return nil, err
	}
	stopped, err := s.env.Recorder.Control(ctx, r.ID, recording.Stop)
	if err == nil {
		return egressInfo(stopped), nil
	}
	if bridge.CodeOf(err) != bridge.Closed {
		return nil, api.TwirpError(err)
	}
	if r, err = s.find(ctx, q.GetEgressId()); err != nil {
		return nil, err
	}
	if r.State.Finished() {
		return nil, twirp.FailedPrecondition.Errorf("egress with status %s cannot be stopped", egressStatuses[r.State])
	}
	return egressInfo(r), nil
}

// find returns an egress that the caller may access.
func (s *Service) find(ctx context.Context, egressID string) (r recording.Recording, err error) {
	if err := api.RequireGrant(ctx, canRecord); err != nil {
		return r, err
	}
	missing := twirp.NotFoundError("egress does not exist")
	var id bridge.UUID
	text, prefixed := strings.CutPrefix(egressID, egressPrefix)
	if raw, err := hex.DecodeString(text); !prefixed || err != nil || id.UnmarshalBinary(raw) != nil {
		return r, missing
	}
	r, err = s.env.Recorder.Get(ctx, id)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return r, api.TwirpError(err)
	}
	if err != nil || r.Dialect != api.Name || api.RequireGrant(ctx, canRecordIn(r.Room)) != nil {
		return r, missing
	}
	return r, nil
}

// ListEgress implements livekit.Egress. As on a LiveKit server, egress_id overrides the other filters.
func (s *Service) ListEgress(ctx context.Context, q *livekit.ListEgressRequest) (*livekit.ListEgressResponse, error) {
	if q.GetEgressId() != "" {
		r, err := s.find(ctx, q.GetEgressId())
		if err != nil {
			return nil, err
		}
		return &livekit.ListEgressResponse{Items: []*livekit.EgressInfo{egressInfo(r)}}, nil
	}
	room, invalid := bridge.Normalize(q.GetRoomName())
	if err := api.RequireGrant(ctx, canRecordIn(room)); err != nil {
		return nil, err
	}
	out := &livekit.ListEgressResponse{}
	if invalid != nil && q.GetRoomName() != "" {
		return out, nil
	}
	filter := recording.Filter{Room: room, Dialect: api.Name, Unfinished: q.GetActive()}
	if token := q.GetPageToken().GetToken(); token != "" {
		offset, err := strconv.ParseUint(token, 10, 31)
		if err != nil {
			return nil, twirp.InvalidArgumentError("page_token", "is not from this server")
		}
		filter.Offset = int(offset)
	}
	page, total, err := s.env.Recorder.List(ctx, filter)
	for _, r := range page {
		out.Items = append(out.Items, egressInfo(r))
	}
	if next := filter.Offset + len(page); next < total {
		out.NextPageToken = &livekit.TokenPagination{Token: strconv.Itoa(next)}
	}
	return out, api.TwirpError(err)
}

// StartWebEgress implements livekit.Egress.
func (*Service) StartWebEgress(ctx context.Context, _ *livekit.WebEgressRequest) (*livekit.EgressInfo, error) {
	if err := api.RequireGrant(ctx, canRecord); err != nil {
		return nil, err
	}
	return nil, api.ErrUnimplemented("StartWebEgress")
}
