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
func (v connectParams) knowsRoomMoved(r *http.Request) bool {
	version := int(v.initialRequest.GetClientInfo().GetProtocol())
	if !v.single {
		version, _ = strconv.Atoi(r.FormValue("protocol")) // 0 if it is invalid
	}
	return version >= moveProtocol && v.via == ""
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
	err := api.RequireGrant(ctx, func(p *auth.ClaimGrants) bool {
		return api.IsAdminOf(q.GetRoom())(p) && p.Video.DestinationRoom == q.GetDestinationRoom()
	})
	if err != nil {
		return nil, err
	}
	if q.GetDestinationRoom() == "" {
		return nil, twirp.RequiredArgumentError("destination_room")
	}
	ctx, cancel := context.WithTimeout(ctx, moveTime)
	defer cancel()
	c, err := s.d.transferTo(ctx, q.GetDestinationRoom())
	if err != nil {
		return nil, api.TwirpError(err)
	}
	return &livekit.MoveParticipantResponse{}, api.TwirpError(s.d.rooms.AsModerator(ctx, bridge.RoomID(q.GetRoom()), func(x *bridge.Session) error {
		all := slices.Concat(x.At.Participants, x.At.Elsewhere, x.At.Hidden)
		i := slices.IndexFunc(all, func(p bridge.Participant) bool { return viewOf(p).identity == q.GetIdentity() })
		if i < 0 {
			return bridge.Errorf(bridge.NotFound, "participant does not exist")
		}
		p := all[i]
		if api.IsNative(p) && !p.Shows.Has(bridge.ShowsMoves) {
			return twirp.FailedPrecondition.Errorf("cannot move the participant: its client needs protocol %d or later, on a node of this version", moveProtocol)
		}
		c.Target, c.Role, c.ID = p.ID, min(p.Role, bridge.Speaker), MovedID(p, c.Room)
		return x.Transfer(ctx, c)
	}))
}

// transferTo returns a command that admits a participant to a room as a token for that room would.
func (d *server) transferTo(ctx context.Context, name string) (c bridge.Transfer, err error) {
	if c.Room, err = bridge.Normalize(name); err != nil {
		return c, err
	}
	if info, err := d.env.Host.Lookup(ctx, c.Room); err == nil && info.Public && !d.rooms.IsOpen(c.Room) {
		return c, bridge.ErrPublic()
	}
	if d.cfg.Create {
		c.Create = new(d.rooms.WithAccessRules(api.RoomSpec(c.Room, nil)))
	}
	return c, nil
}

// onSessionMoved sends room_moved after a move to another room. A move between breakout rooms, and any move of a client
// without room_moved, has already been rendered by ordinary events, and gets a notice.
func (t *membership) onSessionMoved(ctx context.Context, e bridge.SessionMoved) error {
	if e.Title != "" && t.self.Shows.Has(bridge.ShowsMoves) {
		return t.sendRoomMoved(ctx, e.At)
	}
	return nil
}

// sendRoomMoved replaces the client's view with that of another room. The client keeps its peer connections and its
// published tracks, and drops all remote participants by itself.
func (t *membership) sendRoomMoved(ctx context.Context, at bridge.Snapshot) error {
	t.forgetRoom()
	version := t.me.version
	t.members, t.waiting = nil, at.Waiting
	t.loadSnapshot(at)
	t.me.version = version
	t.s.room, t.s.Video.Room, t.s.Video.RoomAdmin = at.Room.ID, string(at.Room.ID), false
	t.s.RoomConfig = nil // it describes the previous room
	t.s.c.Log.Info("moved", "to", at.Room.ID, "as", at.Self.ID)
	token, err := t.signToken()
	if err != nil {
		return err
	}
	moved := &livekit.RoomMovedResponse{Room: api.RoomInfo(t.room), Token: token, Participant: t.nextInfo(t.me)}
	for _, m := range t.members {
		if m != t.me {
			moved.OtherParticipants = append(moved.OtherParticipants, t.nextInfo(m))
		}
	}
	if err := t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RoomMoved{RoomMoved: moved}}); err != nil {
		return err
	}
	return t.completeMove(ctx, at)
}

// completeMove sends the messages that follow room_moved.
func (t *membership) completeMove(ctx context.Context, at bridge.Snapshot) error {
	if err := t.refreshToken(ctx); err != nil { // the SDKs reconnect only with a token from this message
		return err
	}
	if err := t.sendActiveSpeakers(at); err != nil {
		return err
	}
	t.data.sendHistory(ctx, at.Chat)
	if err := t.sendAllQualities(); err != nil {
		return err
	}
	// The identities in the client's subscription permissions have other ids in this room.
	if q := (&livekit.SubscriptionPermission{}); !t.waiting && protojson.Unmarshal([]byte(t.me.view().only), q) == nil {
		if err := t.onSubscriptionPermission(ctx, q); err != nil {
			return err
		}
	}
	return t.down.reconcileAll(ctx)
}

// forgetRoom ends the subscriptions and delayed announcements of the room that the client has left.
func (t *membership) forgetRoom() {
	for _, m := range t.members {
		if m.unannounced() {
			m.cancelDelay()
		}
	}
	for _, at := range t.down.bySID {
		_ = t.down.peer.Drop(at.pub.ID) // the publication may have ended
		t.down.recordSent(at.pub, [2]bool{})
	}
	clear(t.down.subscribed)
	clear(t.down.settings)
	clear(t.down.omitted)
	if t.hold != nil {
		clear(t.hold.updates)
	}
	t.data.announcedEncrypted = false
}
