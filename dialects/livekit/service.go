package livekit

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// service implements RoomService, the API with which applications manage rooms (PROTOCOL.md 16). It changes a room
// as a hidden moderator.
type service struct{ server *server }

// maxCall is the maximum size of a request body, in bytes.
const maxCall = 1 << 20

// serviceHandler authenticates the calls of a Twirp service. A call without any service grant is refused before its
// body is decoded.
func (srv *server) serviceHandler(calls http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tok, err := srv.authenticate(r.Context(), r)
		if err == nil && !mayCallServices(tok.ClaimGrants) {
			err = bridge.Errorf(bridge.Unauthenticated, "permissions denied")
		}
		if err != nil {
			_ = twirp.WriteError(w, api.TwirpError(err)) // fails only if the caller has disconnected
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxCall)
		ctx := context.WithValue(r.Context(), issuerKey{}, bridge.KeyIssuer(tok.key.Key))
		if r.Header.Get("Content-Type") == "application/protobuf" {
			ctx = context.WithValue(ctx, protobufKey{}, true)
		}
		calls.ServeHTTP(w, r.WithContext(api.WithGrants(ctx, tok.ClaimGrants)))
	})
}

func canCreate(p *auth.ClaimGrants) bool { return p.Video.RoomCreate }

// CreateRoom implements livekit.RoomService. Of an existing room, only the automatic egress changes.
func (s service) CreateRoom(ctx context.Context, q *livekit.CreateRoomRequest) (*livekit.Room, error) {
	if err := api.RequireGrant(ctx, canCreate); err != nil {
		return nil, err
	}
	c := s.server.applyPreset(q.GetRoomPreset(), &livekit.RoomConfiguration{
		EmptyTimeout: q.GetEmptyTimeout(), DepartureTimeout: q.GetDepartureTimeout(), MaxParticipants: q.GetMaxParticipants(),
		Metadata: q.GetMetadata(), Egress: q.GetEgress(), Agents: q.GetAgents(),
	})
	id, err := bridge.Normalize(q.GetName())
	if err == nil {
		err = s.server.agents.CheckDispatches(c.GetAgents()...)
	}
	if err != nil {
		return nil, api.TwirpError(err)
	}
	if err := s.ensureRoom(ctx, id, c); err != nil {
		return nil, api.TwirpError(err)
	}
	// NotFound: the room is stored but not running, so its first client chooses the agents.
	if err := s.server.agents.DispatchConfigured(ctx, id, c.GetAgents()); err != nil && (bridge.CodeOf(err) != bridge.NotFound || len(c.GetAgents()) > 0) {
		return nil, api.TwirpError(err)
	}
	return s.room(ctx, id)
}

// ensureRoom creates a room unless it exists, and sets its automatic egress.
func (s service) ensureRoom(ctx context.Context, id bridge.RoomID, c *livekit.RoomConfiguration) error {
	plan, err := s.server.egress.ParsePlan(c.GetEgress())
	if err != nil && s.server.env.Recorder == nil && c.GetEgress().GetRoom() == nil && c.GetEgress().GetRoomEgress() == nil { // as a LiveKit server without an egress service
		s.server.env.Log.Warn("the egress of CreateRoom was not started", "room", string(id), "err", err)
	} else if err = cmp.Or(err, plan.Authorize(ctx, id)); err != nil {
		return err
	}
	err = s.server.env.Host.Create(ctx, s.server.rooms.WithAccessRules(api.RoomSpec(id, c)))
	created := err == nil
	if !created && bridge.CodeOf(err) != bridge.Exists {
		return err
	}
	if err := s.server.rooms.CheckScope(ctx, id); err != nil {
		return err
	}
	if info, err := s.server.env.Host.Lookup(ctx, id); err == nil && !s.server.rooms.AdmitsTokens(info) {
		return bridge.Errorf(bridge.Exists, "cannot create the room: a client without a credential has created a room of this name")
	}
	if err = s.server.egress.SetPlan(ctx, id, plan); err != nil && created {
		_ = bridge.RunCommands(ctx, s.server.env.Host, id, Name, bridge.CloseRoom{Reason: bridge.ByEnd, ThisCopy: true}) // otherwise the room ends at its empty timeout
	}
	return err
}

func (s service) room(ctx context.Context, id bridge.RoomID) (*livekit.Room, error) {
	info, err := s.server.env.Host.Lookup(ctx, id)
	if err != nil {
		return nil, api.TwirpError(err)
	}
	return listedRoom(info), nil
}

// ListRooms implements livekit.RoomService. Unlisted rooms are returned only if requested by name.
func (s service) ListRooms(ctx context.Context, q *livekit.ListRoomsRequest) (*livekit.ListRoomsResponse, error) {
	if err := api.RequireGrant(ctx, func(p *auth.ClaimGrants) bool { return p.Video.RoomList }); err != nil {
		return nil, err
	}
	out := &livekit.ListRoomsResponse{}
	add := func(info bridge.Info) {
		if s.server.rooms.InScope(info) {
			out.Rooms = append(out.Rooms, listedRoom(info))
		}
	}
	seen := map[string]bool{}
	for _, name := range q.GetNames() {
		if seen[name] {
			continue
		}
		seen[name] = true
		info, err := s.server.env.Host.Lookup(ctx, bridge.RoomID(name))
		if code := bridge.CodeOf(err); err == nil {
			add(info)
		} else if code != bridge.NotFound && code != bridge.BadRequest && code != bridge.Closed {
			return nil, api.TwirpError(err)
		}
	}
	if len(q.GetNames()) > 0 {
		return out, nil
	}
	all, err := s.server.env.Host.List(ctx)
	out.Rooms = make([]*livekit.Room, 0, len(all))
	for _, info := range all {
		add(info)
	}
	return out, api.TwirpError(err)
}

// DeleteRoom implements livekit.RoomService.
func (s service) DeleteRoom(ctx context.Context, q *livekit.DeleteRoomRequest) (*livekit.DeleteRoomResponse, error) {
	if err := api.RequireGrant(ctx, canCreate); err != nil {
		return nil, err
	}
	if err := s.server.rooms.Do(ctx, bridge.RoomID(q.GetRoom()), bridge.CloseRoom{Reason: bridge.ByEnd}); err != nil {
		return nil, api.TwirpError(err)
	}
	s.server.env.Log.Info("room ended by DeleteRoom", "room", q.GetRoom(), "by", issuerOf(ctx))
	return &livekit.DeleteRoomResponse{}, nil
}

// publicationsOf returns the publications of one participant.
func publicationsOf(at bridge.Snapshot, owner bridge.ParticipantID) []bridge.Publication {
	return slices.DeleteFunc(slices.Clone(at.Publications), func(pub bridge.Publication) bool { return pub.Owner != owner })
}

// findParticipant returns the participant that an identity addresses, or NotFound. It ignores waiting participants.
func findParticipant(at bridge.Snapshot, identity string) (bridge.Participant, error) {
	for _, list := range [...][]bridge.Participant{at.Participants, at.Hidden} {
		if i := api.IndexOfIdentity(list, identity); i >= 0 {
			return list[i], nil
		}
	}
	return bridge.Participant{}, bridge.Errorf(bridge.NotFound, "participant does not exist")
}

// withParticipant calls f with a hidden moderator session and the participant that has the identity. The session's
// snapshot has that participant's streams, also those in a breakout room.
func (s service) withParticipant(ctx context.Context, room, identity string, f func(*bridge.Session, bridge.Participant) error) error {
	if err := api.RequireGrant(ctx, api.IsAdminOf(room)); err != nil {
		return err
	}
	only := api.SelectIdentity(bridge.RoomID(room), identity)
	return api.TwirpError(s.server.rooms.AsModeratorOf(ctx, bridge.RoomID(room), only, func(x *bridge.Session) error {
		if err := s.server.addGroups(ctx, &x.At, only); err != nil {
			return err
		}
		p, err := findParticipant(x.At, identity)
		if err != nil {
			return err
		}
		return f(x, p)
	}))
}

// GetParticipant implements livekit.RoomService.
func (s service) GetParticipant(ctx context.Context, q *livekit.RoomParticipantIdentity) (*livekit.ParticipantInfo, error) {
	if err := api.RequireGrant(ctx, api.IsAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	room := bridge.RoomID(q.GetRoom())
	at, err := s.server.readMeeting(ctx, room, api.SelectIdentity(room, q.GetIdentity()))
	if err != nil {
		return nil, api.TwirpError(err)
	}
	p, err := findParticipant(at, q.GetIdentity())
	if err != nil {
		return nil, api.TwirpError(err)
	}
	return describe(p, publicationsOf(at, p.ID)), nil
}

// RemoveParticipant implements livekit.RoomService. The participant is kicked even if the revocation fails.
func (s service) RemoveParticipant(ctx context.Context, q *livekit.RoomParticipantIdentity) (*livekit.RemoveParticipantResponse, error) {
	if err := api.RequireGrant(ctx, api.IsAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	room, revokes := bridge.RoomID(q.GetRoom()), q.GetRevokeTokenTs() > 0 && api.IsValidIdentity(q.GetIdentity())
	var revokeErr error
	if revokes { // before the kick, so that the client cannot rejoin in between
		revokeErr = s.server.revokeTokens(ctx, room, q.GetIdentity(), q.GetRevokeTokenTs())
	}
	err := s.server.rooms.AsModeratorOf(ctx, room, api.SelectIdentity(room, q.GetIdentity()), func(x *bridge.Session) error {
		all := slices.Concat(x.At.Participants, x.At.Elsewhere, x.At.Hidden, x.At.Knocking)
		id := api.ParticipantID(room, q.GetIdentity())
		if i := api.IndexOfIdentity(all, q.GetIdentity()); i >= 0 {
			id = all[i].ID
		}
		return x.Do(ctx, bridge.Kick{Target: id})
	})
	if revokes && bridge.CodeOf(err) == bridge.NotFound {
		err = nil
	}
	return &livekit.RemoveParticipantResponse{}, api.TwirpError(cmp.Or(revokeErr, err))
}

// UpdateSubscriptions implements livekit.RoomService.
func (s service) UpdateSubscriptions(ctx context.Context, q *livekit.UpdateSubscriptionsRequest) (*livekit.UpdateSubscriptionsResponse, error) {
	return &livekit.UpdateSubscriptionsResponse{}, s.withParticipant(ctx, q.GetRoom(), q.GetIdentity(), func(x *bridge.Session, p bridge.Participant) error {
		if !api.IsNative(p) {
			return bridge.Errorf(bridge.NotSupported, "cannot change the subscriptions of participants of other dialects")
		}
		sids := slices.Clone(q.GetTrackSids())
		for _, tracks := range q.GetParticipantTracks() {
			sids = append(sids, tracks.GetTrackSids()...)
		}
		sids = slices.DeleteFunc(sids, func(sid string) bool { return !isTrackSID(sid) }) // a LiveKit server ignores unknown tracks
		if len(sids) > maxPreferences {
			return bridge.Errorf(bridge.BadRequest, "a call may name at most %d tracks", maxPreferences)
		}
		return s.server.inRoomOf(ctx, x, p.ID, func(x *bridge.Session) error {
			return sendToSession(ctx, x, p, topicUpdateSubscriptions, &livekit.UpdateSubscriptionsRequest{TrackSids: sids, Subscribe: q.GetSubscribe()})
		})
	})
}

// SendData implements livekit.RoomService. The packet has no sender.
func (s service) SendData(ctx context.Context, q *livekit.SendDataRequest) (*livekit.SendDataResponse, error) {
	if err := api.RequireGrant(ctx, api.IsAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	if n := len(q.GetNonce()); n != 0 && n != 16 {
		return nil, twirp.InvalidArgumentError("nonce", "must be absent or have 16 bytes")
	}
	raw, err := proto.Marshal(&livekit.DataPacket{
		DestinationIdentities: q.GetDestinationIdentities(),
		Value:                 &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: q.GetData(), Topic: q.Topic, Nonce: q.GetNonce()}},
	})
	if err != nil {
		return nil, api.TwirpError(err)
	}
	topic := topicPacket
	if q.GetKind() == livekit.DataPacket_LOSSY {
		topic = topicLossy
	}
	send := func(x *bridge.Session) error {
		to, candidates := []bridge.ParticipantID{{}}, []bridge.Participant(nil)
		if len(q.GetDestinationIdentities())+len(q.GetDestinationSids()) > 0 { //nolint:staticcheck // old applications set this field
			to, candidates = nil, api.AllParticipants(x.At)
		}
		for _, p := range candidates {
			if api.HasIdentity(p, q.GetDestinationIdentities()...) || slices.Contains(q.GetDestinationSids(), api.ParticipantSID(p)) { //nolint:staticcheck // old applications set this field
				to = append(to, p.ID)
			}
		}
		for _, one := range to {
			if err := x.Do(ctx, bridge.Send{To: one, Topic: topic, Data: raw}); err != nil && bridge.CodeOf(err) != bridge.NotFound { // NotFound: the recipient has just left
				return err
			}
		}
		return nil
	}
	return &livekit.SendDataResponse{}, api.TwirpError(s.server.rooms.AsModeratorOf(ctx, bridge.RoomID(q.GetRoom()), selectRecipient(q), func(x *bridge.Session) error {
		return cmp.Or(send(x), s.server.inEachGroup(ctx, x.At, send))
	}))
}

// selectRecipient returns nil unless a request names one recipient, by its identity.
func selectRecipient(q *livekit.SendDataRequest) *bridge.Selection {
	if len(q.GetDestinationIdentities()) != 1 || len(q.GetDestinationSids()) > 0 { //nolint:staticcheck // old applications set this field
		return nil
	}
	return api.SelectIdentity(bridge.RoomID(q.GetRoom()), q.GetDestinationIdentities()[0])
}

// UpdateRoomMetadata implements livekit.RoomService. The metadata is stored as the room's description.
func (s service) UpdateRoomMetadata(ctx context.Context, q *livekit.UpdateRoomMetadataRequest) (*livekit.Room, error) {
	if err := api.RequireGrant(ctx, api.IsAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	about := q.GetMetadata()
	if err := s.server.rooms.Do(ctx, bridge.RoomID(q.GetRoom()), bridge.Describe{About: &about, LongAbout: true}); err != nil {
		return nil, api.TwirpError(err)
	}
	return s.room(ctx, bridge.RoomID(q.GetRoom()))
}

var _ livekit.RoomService = service{}

// mayCallServices reports whether a token has a grant for any of the server APIs.
func mayCallServices(g *auth.ClaimGrants) bool {
	v := g.Video
	managesRooms := v.RoomAdmin || v.RoomCreate || v.RoomList || v.RoomRecord
	return managesRooms || v.IngressAdmin || isSIPAdmin(g) || g.SIP != nil && g.SIP.Call
}
