package persist

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"dragoman/bridge"
)

// StreamKey admits a WHIP encoder or a WHEP player to a room. The JSON form is the stored form.
type StreamKey struct {
	ID      bridge.UUID   `json:"-"`
	Hash    string        `json:"-"` // see HashStreamKey
	Room    bridge.RoomID `json:"-"` // need not exist
	Dialect string        `json:"-"` // the dialect that manages the key; empty for the operator's keys
	Created time.Time     `json:"-"`
	Expires time.Time     `json:"-"` // zero: never

	Name     string        `json:"name,omitempty"`     // of the participant
	Play     bool          `json:"play,omitempty"`     // the key is for playing, not for publishing
	Source   bridge.Source `json:"source,omitempty"`   // of the published stream
	Consent  bool          `json:"consent,omitempty"`  // the publisher has agreed to being recorded
	Disabled bool          `json:"disabled,omitempty"` // the key admits no client
	Meta     []byte        `json:"meta,omitempty"`     // only Dialect interprets it

	StreamConsent bool `json:"stream_consent,omitempty"` // the publisher has agreed to appear in public streams

	PairedWith bridge.UUID `json:"paired_with,omitzero"` // with Play: the key of the encoder that its players do not receive

	Realm  bridge.Realm `json:"realm,omitempty"`  // empty until the room has existed; see Bind
	Issuer string       `json:"issuer,omitempty"` // the API key that has created or last updated an ingress
	Issued time.Time    `json:"issued,omitzero"`  // when it did so
}

// IsPaired reports whether the key's players share a hall with an encoder.
func (k StreamKey) IsPaired() bool { return !k.PairedWith.IsZero() }

// Grant returns the grant that the key yields, without the permissions that an encoder or a player cannot use.
func (k StreamKey) Grant() bridge.Grant {
	g := bridge.Grant{
		Kind: bridge.GrantStreamKey, Holder: k.Name, Issuer: k.Issuer, Issued: cmp.Or(k.Issued, k.Created), Expires: k.Expires,
		Room: k.Room, Realm: k.Realm, Role: bridge.Speaker, Without: bridge.Listener.Permissions(),
	}
	if k.Dialect != "" {
		g.Kind = bridge.GrantIngress
	}
	if k.Play {
		g.Role, g.Without = bridge.Listener, g.Without&^bridge.Subscribing
	}
	g.ID = bridge.GrantID(string(g.Kind) + "-" + k.ID.String())
	return g
}

// StreamKeyOf returns the ID of the key that has yielded a grant, if there is one.
func StreamKeyOf(g bridge.Grant) (id bridge.UUID, ok bool) {
	ok = (g.Kind == bridge.GrantStreamKey || g.Kind == bridge.GrantIngress) &&
		id.UnmarshalText([]byte(strings.TrimPrefix(string(g.ID), string(g.Kind)+"-"))) == nil
	return id, ok
}

// Bind restricts a key without a realm to that of a room. An ingress creates its room as a token does, so a room of the
// operator or a public room does not take that ability from it.
func (k *StreamKey) Bind(room bridge.Info) {
	switch {
	case k.Realm != "", k.Dialect != "" && room.Public:
	case k.Dialect != "" && room.Realm == bridge.OperatorRealm:
		k.Realm = bridge.TokenRealm
	default:
		k.Realm = room.Realm.Known()
	}
}

// HashStreamKey returns the stored form of a key's secret. Secrets are random, so the hash needs no salt.
func HashStreamKey(secret bridge.Secret) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// StreamKeys stores stream keys. Its methods behave like those of Store, and treat an expired key as missing.
type StreamKeys interface {
	Create(ctx context.Context, k StreamKey) error
	Get(ctx context.Context, id bridge.UUID) (StreamKey, error)
	// Find returns the key that has a secret.
	Find(ctx context.Context, secret bridge.Secret) (StreamKey, error)
	// List returns up to 100 keys of a dialect, oldest first, and their total number. An empty room selects all rooms.
	List(ctx context.Context, dialect string, room bridge.RoomID, offset int) (keys []StreamKey, all int, err error)
	// Change changes a key's Room and the fields of its JSON form.
	Change(ctx context.Context, id bridge.UUID, change func(*StreamKey) error) (StreamKey, error)
	Delete(ctx context.Context, id bridge.UUID) error
}
