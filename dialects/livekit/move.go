package livekit

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protojson"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// moveProtocol is the first protocol version with room_moved (PROTOCOL.md 16).
const moveProtocol = 16

// moveTime is how long MoveParticipant waits for the participant's session to move.
const moveTime = 10 * time.Second

// knowsRoomMoved reports whether the client supports room_moved. Another Dragoman server does not follow it.
func (p connectParams) knowsRoomMoved(r *http.Request) bool {
	version := int(p.initialRequest.GetClientInfo().GetProtocol())
	if !p.single {
		version, _ = strconv.Atoi(r.FormValue("protocol")) // 0 if it is invalid
	}
	return version >= moveProtocol && p.via == ""
}

// MovedID returns the value of bridge.Transfer.ID for a participant that moves to a room. The id of a LiveKit client
// depends on its room. It is zero for any other participant.
func MovedID(p bridge.Participant, to bridge.RoomID) bridge.ParticipantID {
	if !api.IsNative(p) || !p.Shows.Has(bridge.ShowsMoves) {
		return bridge.ParticipantID{}
	}
	return api.ParticipantID(to, p.Attrs[api.AttrIdentity])
}

// MoveParticipant implements livekit.RoomService. The caller administers only the source room, so a moderator arrives
// as a speaker.
func (s service) MoveParticipant(ctx context.Context, q *livekit.MoveParticipantRequest) (*livekit.MoveParticipantResponse, error) {
	if err := checkDestination(ctx, q.GetRoom(), q.GetDestinationRoom()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, moveTime)
	defer cancel()
	c, err := s.server.transferTo(ctx, q.GetDestinationRoom())
	if err != nil {
		return nil, api.TwirpError(err)
	}
	room := bridge.RoomID(q.GetRoom())
	return &livekit.MoveParticipantResponse{}, api.TwirpError(s.server.rooms.AsModeratorOf(ctx, room, api.SelectIdentity(room, q.GetIdentity()), func(x *bridge.Session) error {
		all := slices.Concat(x.At.Participants, x.At.Elsewhere, x.At.Hidden)
		i := api.IndexOfIdentity(all, q.GetIdentity())
		if i < 0 {
			return bridge.Errorf(bridge.NotFound, "participant does not exist")
		}
		p := all[i]
		if api.IsNative(p) && !p.Shows.Has(bridge.ShowsMoves) {
			return twirp.FailedPrecondition.Errorf("cannot move the participant: its client needs protocol %d or later", moveProtocol)
		}
		c.Target, c.Role, c.ID = p.ID, min(p.Role, bridge.Speaker), MovedID(p, c.Room)
		return x.Transfer(ctx, c)
	}))
}

// checkDestination checks the grants of a call that takes a participant from a room to a destination.
func checkDestination(ctx context.Context, room, destination string) error {
	err := api.RequireGrant(ctx, func(p *auth.ClaimGrants) bool {
		return api.IsAdminOf(room)(p) && p.Video.DestinationRoom == destination
	})
	if err == nil && destination == "" {
		return twirp.RequiredArgumentError("destination_room")
	}
	return err
}

// transferTo returns a command that admits a participant to a room as a token for that room would.
func (srv *server) transferTo(ctx context.Context, name string) (c bridge.Transfer, err error) {
	if c.Room, err = bridge.Normalize(name); err != nil {
		return c, err
	}
	if err := srv.rooms.CheckScope(ctx, c.Room); err != nil {
		return c, err
	}
	if info, err := srv.env.Host.Lookup(ctx, c.Room); err == nil && info.Public && !srv.rooms.IsOpen(c.Room) {
		return c, bridge.ErrPublic()
	}
	if srv.cfg.Create {
		c.Create = new(srv.rooms.WithAccessRules(api.RoomSpec(c.Room, nil)))
	}
	return c, nil
}

// onSessionMoved sends room_moved after a move to another room. A move between breakout rooms, and any move of a client
// without room_moved, has already been rendered by ordinary events, and gets a notice.
func (ms *membership) onSessionMoved(ctx context.Context, e bridge.SessionMoved) error {
	if e.Title != "" && ms.self.Shows.Has(bridge.ShowsMoves) {
		return ms.sendRoomMoved(ctx, e.At)
	}
	ms.data.scheduleConfirmation(0) // for bridge.HoldChat
	return nil
}

// sendRoomMoved replaces the client's view with that of another room. The client keeps its peer connections and its
// published tracks, and drops all remote participants by itself.
func (ms *membership) sendRoomMoved(ctx context.Context, at bridge.Snapshot) error {
	ms.forgetRoom()
	version, joined := ms.me.version, ms.self.Joined
	ms.members = nil
	ms.joined = at.Self.Joined
	ms.loadSnapshot(at)
	ms.me.version = version
	ms.log().Info("moved", "to", at.Room.ID, "as", at.Self.ID)
	token, err := ms.switchRoom(ctx, at.Room.ID, joined)
	if err != nil {
		return err
	}
	moved := &livekit.RoomMovedResponse{Room: ms.roomInfo(), Token: token, Participant: ms.nextInfo(ms.me), OtherParticipants: ms.otherInfos()}
	if err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RoomMoved{RoomMoved: moved}}); err != nil {
		return err
	}
	ms.data.sendHistory(ctx, at.Chat)
	// The identities in the client's subscription permissions have other ids in this room.
	if q := (&livekit.SubscriptionPermission{}); !ms.waiting && protojson.Unmarshal([]byte(ms.me.view().only), q) == nil {
		if err := ms.onSubscriptionPermission(ctx, q); err != nil {
			return err
		}
	}
	return ms.reconcile(ctx, at, nil)
}

// forgetRoom ends the subscriptions and delayed announcements of the room that the client has left.
func (ms *membership) forgetRoom() {
	for _, m := range ms.members.All() {
		if m.unannounced() {
			m.cancelDelay()
		}
		for _, pub := range m.pubs {
			ms.down.endTracks(pub, bridge.Publication{})
		}
	}
	if ms.hold != nil {
		clear(ms.hold.updates)
	}
}
