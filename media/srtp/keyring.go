package srtp

import (
	"bytes"
	"slices"
)

// Keyring decrypts packets that select their master key by an MKI (RFC 3711, 3.1). All keys share the rollover
// counters and replay windows. It is not safe for concurrent use.
type Keyring struct {
	profile   Profile
	streams   int
	mkis      [][]byte
	receivers []*Receiver
}

// NewKeyring returns a Keyring without keys. streams is the limit on incoming SSRCs.
func NewKeyring(p Profile, streams int) *Keyring { return &Keyring{profile: p, streams: streams} }

// Add adds a master key. mki is empty if packets have none.
func (k *Keyring) Add(keys Keys, mki []byte) error {
	r, err := NewReceiver(k.profile, keys)
	if err != nil {
		return err
	}
	if r.Allow(k.streams); len(k.receivers) > 0 {
		r.streams, r.controls = k.receivers[0].streams, k.receivers[0].controls
	}
	k.mkis, k.receivers = append(k.mkis, mki), append(k.receivers, r)
	return nil
}

// Open is like Receiver.Open.
func (k *Keyring) Open(b []byte) ([]byte, error) {
	return k.open(b, k.profile.Overhead(), (*Receiver).Open)
}

// OpenRTCP is like Receiver.OpenRTCP.
func (k *Keyring) OpenRTCP(b []byte) ([]byte, error) { return k.open(b, cmTag, (*Receiver).OpenRTCP) }

// open removes the MKI, which precedes the tag of AES-CM and follows that of GCM (RFC 7714, 8.2), and decrypts.
func (k *Keyring) open(b []byte, tag int, decrypt func(*Receiver, []byte) ([]byte, error)) ([]byte, error) {
	end := len(b)
	if !k.profile.gcm() {
		end = max(end-tag, 0)
	}
	for i, mki := range k.mkis {
		if bytes.HasSuffix(b[:end], mki) {
			return decrypt(k.receivers[i], slices.Delete(b, end-len(mki), end))
		}
	}
	return nil, ErrForged
}
