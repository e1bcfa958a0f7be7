package persist

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"strings"
	"time"

	"dragoman/bridge"
)

// RoomLinks are the keys of the links that the operator issues. A client of any dialect sends a key as the room's
// password, and joins with the link's role.
type RoomLinks struct{ Tickets Tickets }

// RoomLink is the data that a key refers to.
type RoomLink struct {
	Role bridge.Role `json:"role"`
	// GuestKey is the key that the holder of a moderator link passes on to guests. It expires and is revoked with
	// that link.
	GuestKey string `json:"guest_key,omitempty"`
}

// A key is linkPrefix and the result of rand.Text.
const (
	linkPrefix    = "link-"
	linkKeyLength = len(linkPrefix) + 26
)

// linkLifetime is the lifetime of a link without an expiry, because every ticket needs one.
const linkLifetime = 100 * 365 * 24 * time.Hour

// IsLinkKey reports whether a password has the form of a link's key.
func IsLinkKey(key bridge.Secret) bool {
	return len(key) == linkKeyLength && strings.HasPrefix(string(key), linkPrefix)
}

func linkTicket(room bridge.RoomID, key bridge.Secret) bridge.Secret {
	return "room link " + key + " " + bridge.Secret(room)
}

// IssueGuest creates a link with the given role. If expires is zero, the link does not expire.
func (l RoomLinks) IssueGuest(ctx context.Context, room bridge.RoomID, role bridge.Role, expires time.Time) (bridge.Secret, error) {
	return l.issue(ctx, room, RoomLink{Role: role}, expires)
}

// IssueModerator creates a moderator link, and its guest link with the role guests.
func (l RoomLinks) IssueModerator(ctx context.Context, room bridge.RoomID, guests bridge.Role, expires time.Time) (bridge.Secret, error) {
	guest, err := l.IssueGuest(ctx, room, guests, expires)
	if err != nil {
		return "", err
	}
	return l.issue(ctx, room, RoomLink{Role: bridge.Moderator, GuestKey: string(guest)}, expires)
}

func (l RoomLinks) issue(ctx context.Context, room bridge.RoomID, link RoomLink, expires time.Time) (bridge.Secret, error) {
	if expires.IsZero() {
		expires = time.Now().Add(linkLifetime)
	}
	value, err := json.Marshal(link)
	if err != nil {
		return "", err
	}
	key := bridge.Secret((linkPrefix + rand.Text())[:linkKeyLength])
	return key, l.Tickets.Put(ctx, linkTicket(room, key), value, expires)
}

// Get returns a room's link. It returns NotFound if the key is unknown, revoked or expired.
func (l RoomLinks) Get(ctx context.Context, room bridge.RoomID, key bridge.Secret) (link RoomLink, err error) {
	value, err := l.Tickets.Get(ctx, linkTicket(room, key))
	if err == nil {
		err = json.Unmarshal(value, &link)
	}
	return link, err
}

// Revoke invalidates a link and its guest link. It returns NotFound as Get does.
func (l RoomLinks) Revoke(ctx context.Context, room bridge.RoomID, key bridge.Secret) error {
	link, err := l.Get(ctx, room, key)
	if err != nil {
		return err
	}
	if link.GuestKey != "" { // first, so that a failed call can be repeated
		if err := l.Revoke(ctx, room, bridge.Secret(link.GuestKey)); err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	_, err = l.Tickets.Take(ctx, linkTicket(room, key))
	return err
}
