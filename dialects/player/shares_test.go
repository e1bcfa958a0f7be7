package player

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base32"
	"encoding/binary"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

func TestSharesAreBoundedAndListedWhileValid(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		share := func(by bridge.UserID) error {
			time.Sleep(time.Second) // virtual time
			_, err := w.player.Share(t.Context(), w.rec.ID, by, 0)
			return err
		}
		expectListed := func(want int) {
			t.Helper()
			if all, err := w.player.ListShared(t.Context(), w.rec.ID); err != nil || len(all) != want {
				t.Fatalf("%d links, want %d: %v", len(all), want, err)
			}
		}
		for range recording.MaxShares {
			w.ok(share("file:ann"))
		}
		if err := share("file:ann"); bridge.CodeOf(err) != bridge.TooMany {
			t.Fatal(err)
		}
		expectListed(recording.MaxShares)
		time.Sleep(time.Hour) // virtual time
		expectListed(0)
		w.ok(share("file:ann"))
		w.ok(share("file:ben"))
		_, err := w.player.env.Revocations.Revoke(t.Context(), "file:ben", 0)
		w.ok(err)
		expectListed(1)
	})
}

// Keys that are in use have a random nonce.
func TestKeyWithARandomNonceOpens(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		block, err := aes.NewCipher(w.player.env.IDs.Key("recording link"))
		w.ok(err)
		aead, err := cipher.NewGCMWithRandomNonce(block)
		w.ok(err)
		plain, err := binary.Append(nil, binary.BigEndian, newClaims("", time.Now(), time.Hour))
		w.ok(err)
		if _, ok := w.player.openKey(w.rec.ID, bridge.Secret(base32.StdEncoding.EncodeToString(aead.Seal(nil, nil, plain, w.rec.ID[:])))); !ok {
			t.Error("the key was refused")
		}
	})
}
