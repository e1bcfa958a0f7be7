package meeting

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// storeTimeout limits each optional access to the store during a join. A running room must not depend on the store.
const storeTimeout = 2 * time.Second

// receipt describes a membership. The page holds it, so that any node can determine whether that membership was ended
// during an outage, even after a crash. It admits no client, and is signed so that it cannot probe other rooms.
type receipt struct {
	Room   bridge.RoomID        `json:"room"`
	ID     bridge.ParticipantID `json:"id"`
	Joined time.Time            `json:"joined"`
	Ends   time.Time            `json:"ends,omitzero"`
	Grant  bridge.Grant         `json:"grant"`
}

func (srv *Server) signReceipt(data []byte) []byte {
	mac := hmac.New(sha256.New, srv.Env.IDs.Key("lobby receipt"))
	mac.Write(data)
	return mac.Sum(nil)
}

func (ms *membership) sendReceipt() error {
	data, err := json.Marshal(receipt{ms.session.MainRoom(), ms.self.ID, ms.self.Joined, ms.room.Ends, ms.session.Grant()})
	if err != nil {
		return err
	}
	return ms.send("receipt", append(ms.handler.server.signReceipt(data), data...))
}

// findEnd returns why the membership of a signed receipt has ended, or "" if it was only interrupted.
func (srv *Server) findEnd(ctx context.Context, signed []byte) string {
	var was receipt
	n := min(len(signed), sha256.Size)
	if !hmac.Equal(signed[:n], srv.signReceipt(signed[n:])) || json.Unmarshal(signed[n:], &was) != nil {
		return "" // a node without a store has another key after a restart
	}
	if bridge.CodeOf(srv.Env.Revocations.CheckGrant(ctx, was.Grant)) == bridge.Forbidden {
		return "revoked"
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	record, err := srv.Env.Store.Checkpoints().Read(ctx, was.Room)
	if err != nil {
		srv.Env.Log.Warn("could not read the room's record; a reconnecting page will join again", "room", was.Room, "err", err)
	}
	if last := record.FindEnd(was.ID, was.Joined); last != nil {
		return notice.SessionEvent(last)
	}
	if !was.Ends.IsZero() && time.Now().After(was.Ends) {
		return "time_limit"
	}
	return ""
}
