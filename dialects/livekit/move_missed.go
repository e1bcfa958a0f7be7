package livekit

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A client that has missed room_moved reconnects with the refreshed token of its previous room. The store holds the token
// that it has missed, which replaces that one. The application's own token still joins the room that it names.

const (
	moveLife         = 24 * time.Hour
	moveStoreTimeout = time.Second // a running room must not depend on the store
	maxMissedMoves   = 8
)

// storedMove is the record of a client's latest move out of a room.
type storedMove struct {
	At    time.Time `json:"at"`
	Token string    `json:"token"`
}

// moveKey is the same only for the successors of one token of the application, so that no other token gains their grants.
func (p connectParams) moveKey() bridge.Secret {
	return bridge.Secret(fmt.Sprintf("livekit move %s %d %s", p.memberID(p.room), p.issued.Unix(), p.key.Key))
}

// switchRoom makes the connection one of another room, and returns and stores its token for that room. joined is the
// client's join of the previous room, by the clock of that room's owner.
func (ms *membership) switchRoom(ctx context.Context, to bridge.RoomID, joined time.Time) (string, error) {
	h := ms.handler
	key := h.moveKey()
	h.room, h.Video.Room, h.Video.RoomAdmin = to, string(to), false
	h.RoomConfig = nil // it describes the previous room
	token, err := ms.signToken(ctx)
	if err != nil || h.server.env.Store == nil {
		return token, err
	}
	move := storedMove{At: time.Now(), Token: token}
	if joined.After(move.At) {
		move.At = joined
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveStoreTimeout)
	defer cancel()
	value, err := json.Marshal(move)
	if err == nil {
		err = h.server.env.Store.Tickets().Put(ctx, persist.TicketSession, key, value, time.Now().Add(moveLife))
	}
	if err != nil {
		ms.log().Warn("could not store a participant's move; its client would reconnect to the previous room", "err", err)
	}
	return token, nil
}

// storePendingMove stores a move whose event the closed connection has not handled.
func (ms *membership) storePendingMove(ctx context.Context) {
	if to := ms.session.MainRoom(); to != ms.handler.room && ms.self.Shows.Has(bridge.ShowsMoves) && !ms.isCompanion() {
		_, _ = ms.switchRoom(ctx, to, ms.self.Joined) // the token can no longer be sent
	}
}

// followMoves replaces a refreshed token with that of the room to which its client has been moved since.
func (srv *server) followMoves(ctx context.Context, p *connectParams) error {
	if !p.refreshed || srv.env.Store == nil {
		return nil
	}
	for range maxMissedMoves {
		token, found := srv.loadMissedToken(ctx, p)
		if !found {
			break
		}
		token, err := srv.verifyLogin(ctx, token)
		if err != nil {
			return err
		}
		p.accessToken, p.room, p.missedMove = token, bridge.RoomID(token.Video.Room), true
	}
	return nil
}

func (srv *server) loadMissedToken(ctx context.Context, p *connectParams) (_ accessToken, found bool) {
	ctx, cancel := context.WithTimeout(ctx, moveStoreTimeout)
	defer cancel()
	var move storedMove
	value, err := srv.env.Store.Tickets().Get(ctx, p.moveKey())
	if err != nil || json.Unmarshal(value, &move) != nil || p.joined.After(move.At) {
		return accessToken{}, false
	}
	token, err := srv.verifyToken(move.Token)
	if move.At.After(token.joined) { // the token of a pending move has the join of the previous room
		token.joined = move.At
	}
	return token, err == nil
}
