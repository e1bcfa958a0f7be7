package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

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
	var requests []egressRequest
	if e.GetRoom() != nil {
		requests = append(requests, e.GetRoom())
	}
	if e.GetParticipant() != nil {
		requests = append(requests, participantEgress(e.GetParticipant(), "", "sample"))
	}
	if e.GetTracks() != nil {
		requests = append(requests, trackEgress(e.GetTracks(), "", "sample"))
	}
	if len(requests) == 0 {
		return nil, nil
	}
	if s.env.Recorder == nil {
		return nil, twirp.InvalidArgumentError("egress", "cannot be used, because "+RecordingOff)
	}
	if err := cmp.Or(checkEgressFields(&livekit.RoomConfiguration{Egress: e}), s.checkEgressWebhooks(e.GetRoom().GetWebhooks())); err != nil {
		return nil, err
	}
	encoded, err := proto.Marshal(e)
	plan := &Plan{encoded: encoded}
	for _, q := range requests {
		sample, invalid := parseEgress(q)
		plan.samples, err = append(plan.samples, sample), cmp.Or(err, invalid)
	}
	return plan, err
}

// SetPlan passes a plan, which may be nil, to the recorder.
func (s *Service) SetPlan(ctx context.Context, room bridge.RoomID, plan *Plan) error {
	if plan == nil {
		return nil
	}
	var samples []recording.Request
	for _, sample := range plan.samples {
		sample.Room, sample.Path = room, sample.expandPath(nil)
		samples = append(samples, sample.Request)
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
		s, err := parseEgress(q)
		if err != nil { // ParsePlan has refused such a plan
			return
		}
		s.Key = api.Name + "/" + key
		if req, err := s.resolve(at, c.At); err == nil {
			all = append(all, req)
		}
	}
	if q := e.GetRoom(); q != nil {
		q.RoomName = room
		add("room", q)
	}
	pub := publicationOf(c.Event)
	if pub.ID.IsZero() || p.ID.IsZero() {
		return all
	}
	at.Publications = []bridge.Publication{pub}
	if auto := e.GetParticipant(); auto != nil && pub.Source == bridge.Camera {
		add(fmt.Sprint(p.ID, "/", p.Joined.UnixMilli()), participantEgress(auto, room, api.IdentityOf(p)))
	}
	for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
		if sid := api.TrackSID(pub, t); e.GetTracks() != nil && pub.State(t) != bridge.Absent {
			add(sid, trackEgress(e.GetTracks(), room, sid))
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

func participantEgress(auto *livekit.AutoParticipantEgress, room, identity string) *livekit.ParticipantEgressRequest {
	q := &livekit.ParticipantEgressRequest{RoomName: room, Identity: identity, FileOutputs: auto.GetFileOutputs()}
	switch o := auto.GetOptions().(type) {
	case *livekit.AutoParticipantEgress_Preset:
		q.Options = &livekit.ParticipantEgressRequest_Preset{Preset: o.Preset}
	case *livekit.AutoParticipantEgress_Advanced:
		q.Options = &livekit.ParticipantEgressRequest_Advanced{Advanced: o.Advanced}
	}
	return q
}

// trackEgress returns the request for one track. The file name always contains the track's sid.
func trackEgress(auto *livekit.AutoTrackEgress, room, sid string) *livekit.TrackEgressRequest {
	file := &livekit.DirectFileOutput{Filepath: auto.GetFilepath()}
	if name := file.Filepath; name != "" && !strings.HasSuffix(name, "/") && !strings.Contains(name, "{track_id}") {
		file.Filepath = strings.TrimSuffix(name, path.Ext(name)) + "-{track_id}" + path.Ext(name)
	}
	if auto.GetS3() != nil {
		file.Output = &livekit.DirectFileOutput_S3{S3: auto.GetS3()}
	}
	return &livekit.TrackEgressRequest{RoomName: room, TrackId: sid, Output: &livekit.TrackEgressRequest_File{File: file}}
}
