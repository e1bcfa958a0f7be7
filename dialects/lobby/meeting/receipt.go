package meeting

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/json"
	"time"

	"dragoman/bridge"
)

// storeTimeout limits each optional access to the store during a join. A running room must not depend on the store.
const storeTimeout = 2 * time.Second

// receipt describes a membership. The page holds it, so that any node can determine whether that membership was ended
// during an outage, even after a crash. It admits no client. It is encrypted, because its grant names the issuer's
// account, and because a forged one could probe other rooms.
type receipt struct {
	Room   bridge.RoomID        `json:"room"`
	ID     bridge.ParticipantID `json:"id"`
	Joined time.Time            `json:"joined"`
	Ends   time.Time            `json:"ends,omitzero"`
	Grant  bridge.Grant         `json:"grant"`
	Named  bridge.RoomID        `json:"named,omitempty"` // the room that the page joins; it differs from Room after a move
	Issued time.Time            `json:"issued,omitzero"`
	SignIn bridge.Grant         `json:"sign_in"` // zero for an anonymous guest
}

// predates reports whether the receipt is known to be older than a time.
func (r receipt) predates(t time.Time) bool { return !r.Issued.IsZero() && r.Issued.Before(t) }

func (srv *Server) receiptCipher() cipher.AEAD {
	key := sha256.Sum256(srv.Env.IDs.Key("lobby receipt"))
	block, _ := aes.NewCipher(key[:])              // the key size is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the block is AES
	return aead
}

func (ms *membership) sendReceipt() error {
	data, err := json.Marshal(receipt{
		Room: ms.session.MainRoom(), ID: ms.self.ID, Joined: ms.self.Joined, Ends: ms.room.Ends, Grant: ms.session.Grant(),
		Named: ms.room.ID, Issued: time.Now(), SignIn: ms.handler.signIn,
	})
	if err != nil {
		return err
	}
	return ms.send("receipt", ms.handler.server.receiptCipher().Seal(nil, nil, data, nil))
}

// openReceipt fails after the restart of a node without a store, which then has another key.
func (srv *Server) openReceipt(encrypted []byte) (was receipt, ok bool) {
	data, err := srv.receiptCipher().Open(nil, nil, encrypted, nil)
	if err == nil {
		err = json.Unmarshal(data, &was)
	}
	return was, err == nil
}

// findEnd returns why the membership of a receipt has ended, or "" if it was only interrupted. The receipt may be zero. A
// moderator's decisions of the last maxAge may be missed.
func (srv *Server) findEnd(ctx context.Context, was receipt, maxAge time.Duration) string {
	if was.Room == "" {
		return ""
	}
	if srv.isRevoked(ctx, was.Grant) {
		return endRevoked
	}
	if last := srv.readRecord(ctx, was.Room, maxAge).record.FindEnd(was.ID, was.Joined); last != nil {
		return describeEnd(last)
	}
	if !was.Ends.IsZero() && time.Now().After(was.Ends) {
		return "time_limit"
	}
	return ""
}
