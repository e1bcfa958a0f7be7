package persist

import (
	"context"
	"crypto/rand"
	"strings"

	"dragoman/bridge"
)

// A link's key is linkPrefix and the result of rand.Text.
const (
	linkPrefix    = "link-"
	linkKeyLength = len(linkPrefix) + 26
)

// NewLinkKey returns a random key for an operator's link. A client of any dialect sends it as the room's password.
func NewLinkKey() bridge.Secret { return bridge.Secret((linkPrefix + rand.Text())[:linkKeyLength]) }

// IsLinkKey reports whether a password has the form of a link's key.
func IsLinkKey(key bridge.Secret) bool {
	return len(key) == linkKeyLength && strings.HasPrefix(string(key), linkPrefix)
}

// Grants lists the operator's links and room codes. The credential itself is one of the Tickets, and may be
// stored without an entry in this list. A grant is missing once its ticket is deleted, but outlasts the ticket's
// expiry by a week, for the persons who attend a meeting with it. The methods behave like those of Store.
type Grants interface {
	// Add lists the grant of a ticket, with the ticket's expiry. It returns NotFound without that ticket. Of a grant that
	// is already listed, it sets only the Realm and the Issuer, and only if they are empty.
	Add(ctx context.Context, g bridge.Grant, ticket bridge.Secret) (bridge.Grant, error)
	Get(ctx context.Context, room bridge.RoomID, id bridge.GrantID) (bridge.Grant, error)
	// List returns a room's grants, oldest first.
	List(ctx context.Context, room bridge.RoomID) ([]bridge.Grant, error)
	// Delete deletes a grant and its ticket. It succeeds also if there is none.
	Delete(ctx context.Context, id bridge.GrantID) error
}
