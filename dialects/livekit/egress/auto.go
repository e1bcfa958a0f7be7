package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

// Plan is a validated RoomEgress: the egresses that a room starts automatically (PROTOCOL.md 16).
type Plan struct {
	encoded []byte
	samples []*egressSpec // one for each kind
}

// ParsePlan validates the egress of a room configuration. It returns nil if that starts nothing.
func (s *Service) ParsePlan(e *livekit.RoomEgress) (*Plan, error) {
	requests := slices.DeleteFunc([]egressRequest{
		roomEgress(e, ""), participantEgress(e, "", "sample"), trackEgress(e, "", "sample", bridge.Video),
	}, func(q egressRequest) bool { return q == nil })
	if len(requests) == 0 {
		return nil, nil
	}
	if s.env.Recorder == nil {
		return nil, twirp.InvalidArgumentError("egress", "cannot be used, because "+RecordingOff)
	}
	if err := cmp.Or(checkEgressFields(&livekit.RoomConfiguration{Egress: e}), checkOneFormEach(e)); err != nil {
		return nil, err
	}
	encoded, err := proto.Marshal(e)
	plan := &Plan{encoded: encoded}
	for _, q := range requests {
		sample, invalid := parseEgress(q)
		plan.samples, err = append(plan.samples, sample), cmp.Or(err, s.checkEgressWebhooks(q.GetWebhooks()), invalid)
	}
	return plan, err
}

// Authorize checks the token of a CreateRoom call. The server SDKs send only roomCreate. A participant may have that grant
// too, and must not choose where a room is streamed. The plan may be nil.
func (p *Plan) Authorize(ctx context.Context, room bridge.RoomID) error {
	if p == nil || !slices.ContainsFunc(p.samples, func(s *egressSpec) bool { return s.IsStream() }) {
		return nil
	}
	return api.RequireGrant(ctx, func(g *auth.ClaimGrants) bool { return !g.Video.RoomJoin || canRecordIn(room)(g) })
}

// SetPlan passes a plan, which may be nil, to the recorder.
func (s *Service) SetPlan(ctx context.Context, room bridge.RoomID, plan *Plan) error {
	if plan == nil {
		return nil
	}
	var samples []recording.Request
	for _, sample := range plan.samples {
		sample.Room = room
		req := sample.expandNames(sample.Request, nil)
		if err := s.checkOutputs(ctx, req.Outputs); err != nil {
			return err
		}
		samples = append(samples, req)
	}
	return s.env.Recorder.SetPlan(ctx, room, api.Name, plan.encoded, samples...)
}

// openingTime is how long an empty room counts as being created by a concurrent join, which may not have set the
// plan yet.
const openingTime = 2 * time.Second

// PlanBeforeJoin creates the room of a token whose configuration has an egress, so that the plan precedes the first
// participant. As on a LiveKit server, a failure does not affect the client, and an existing room is not changed.
func (s *Service) PlanBeforeJoin(ctx context.Context, e *livekit.RoomEgress, spec *bridge.Spec) {
	if spec == nil || e == nil {
		return
	}
	info, err := s.env.Host.Lookup(ctx, spec.ID)
	opening := err == nil && info.Members == 0 && time.Since(info.Created) < openingTime && s.rooms.AdmitsTokens(info)
	if !opening && bridge.CodeOf(err) != bridge.NotFound {
		return
	}
	if err := s.createWithPlan(ctx, *spec, e); err != nil {
		s.env.Log.Warn("the egress of a token's room configuration was not started", "room", string(spec.ID), "err", err)
	}
}

// refusedPlan starts a plan that has only the reason why an egress was refused. No protobuf message starts like this.
const refusedPlan = "\x00"

// createWithPlan creates a room, unless it exists, and sets its plan. For an invalid egress it sets a plan that
// fails at the first join, so that the application receives egress_ended.
func (s *Service) createWithPlan(ctx context.Context, spec bridge.Spec, e *livekit.RoomEgress) error {
	plan, refusal := s.ParsePlan(e)
	if s.env.Recorder == nil || plan == nil && refusal == nil {
		return refusal
	}
	if err := s.env.Host.Create(ctx, spec); err != nil && bridge.CodeOf(err) != bridge.Exists {
		return err
	}
	if refusal == nil {
		if refusal = s.SetPlan(ctx, spec.ID, plan); refusal == nil {
			return nil
		}
	}
	reason := bridge.MessageOf(refusal)
	if e, ok := errors.AsType[twirp.Error](refusal); ok {
		reason = e.Msg()
	}
	return errors.Join(refusal, s.env.Recorder.SetPlan(ctx, spec.ID, api.Name, []byte(refusedPlan+reason)))
}

// Hooks has the methods of the dialect that the recorder calls.
type Hooks struct{}

// PlanRecordings implements dialects.RecordingPlanner.
func (Hooks) PlanRecordings(plan []byte, c persist.RoomChange) (all []recording.Request) {
	if reason, refused := strings.CutPrefix(string(plan), refusedPlan); refused {
		return []recording.Request{{Key: api.Name + "/refused", Dialect: api.Name, Refusal: reason}}
	}
	e, p := &livekit.RoomEgress{}, c.Participant
	if proto.Unmarshal(plan, e) != nil {
		return nil
	}
	room, at := string(c.Room.ID), bridge.Snapshot{Room: c.Room, Participants: []bridge.Participant{p}}
	add := func(key string, q egressRequest) {
		if q == nil {
			return
		}
		s, err := parseEgress(q)
		if err != nil { // ParsePlan has refused such a plan
			return
		}
		s.Key = api.Name + "/" + key
		if req, err := s.resolve(at, c.At); err == nil {
			all = append(all, req)
		}
	}
	add("room", roomEgress(e, room))
	pub := publicationOf(c.Event)
	if pub.ID.IsZero() || p.ID.IsZero() {
		return all
	}
	at.Publications = []bridge.Publication{pub}
	if pub.Source == bridge.Camera {
		add(fmt.Sprint(p.ID, "/", p.Joined.UnixMilli()), participantEgress(e, room, api.IdentityOf(p)))
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if sid := api.TrackSID(pub, t); pub.State(t) != bridge.Absent {
			add(sid, trackEgress(e, room, sid, t))
		}
	}
	return all
}

// publicationOf returns the publication that an event adds or changes. It is zero for other events.
func publicationOf(e bridge.Event) bridge.Publication {
	switch e := e.(type) {
	case bridge.Published:
		return e.Pub
	case bridge.PublicationChanged:
		return e.Pub
	}
	return bridge.Publication{}
}
