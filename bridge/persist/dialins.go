package persist

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"dragoman/bridge"
)

// DialInDigits is the length of a dial-in ID and of its PIN.
const DialInDigits = 10

// DialIn holds the digits that a caller enters to join a room.
type DialIn struct {
	Room  bridge.RoomID
	ID    string
	PIN   bridge.Secret
	Lobby bool // stored for k3k clients; it has no effect

	// The origin of the PIN. A stored number may lack it.
	Realm  bridge.Realm // empty: the PIN opens any room of the name
	Issuer AccountID    // zero: the operator
	Issued time.Time
}

// Issue gives the number a new grant.
func (d *DialIn) Issue(realm bridge.Realm, issuer AccountID) {
	d.Realm, d.Issuer = realm, issuer
	d.Issued = time.UnixMicro(max(time.Now().UnixMicro(), d.Issued.UnixMicro()+1)).UTC()
}

// Grant returns the grant that the room's PIN yields. Its id does not depend on the PIN, which is short enough to guess.
func (d DialIn) Grant() bridge.Grant {
	name := fmt.Sprintf("%s %s %d", d.Room, d.ID, d.Issued.UnixMicro())
	return bridge.Grant{
		ID: GrantIDOf(bridge.GrantPIN, bridge.Secret(name)), Kind: bridge.GrantPIN,
		Issuer: d.Issuer.Issuer(), Issued: d.Issued, Room: d.Room, Realm: d.Realm,
	}
}

// IsDialInNumber reports whether text is a valid dial-in ID or PIN.
func IsDialInNumber(text string) bool {
	return len(text) == DialInDigits && strings.Trim(text, "0123456789") == ""
}

// NewDialInNumber returns a random dial-in ID or PIN.
func NewDialInNumber() string {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return fmt.Sprintf("%010d", binary.BigEndian.Uint64(b[:])%1e10)
}

// DialIns stores at most one dial-in number for each room, and the routes of calls. The number of a stored room is
// deleted with the room.
type DialIns interface {
	// Put calls change, which may be nil, with a room's number and stores the result. If the room has no number, change
	// receives a random one and created is true. Put returns Exists if another room has the ID.
	Put(ctx context.Context, room bridge.RoomID, change func(d *DialIn, created bool) error) (d DialIn, created bool, err error)
	OfRoom(ctx context.Context, room bridge.RoomID) (DialIn, error)
	ByID(ctx context.Context, id string) (DialIn, error)
	Delete(ctx context.Context, room bridge.RoomID) error

	// Routes returns all routes, oldest first.
	Routes(ctx context.Context) ([]CallRoute, error)
	// ChangeRoute replaces the route with an ID by the result of change, or deletes it if that is nil. change receives
	// all routes. Changes of different routes are serialized too.
	ChangeRoute(ctx context.Context, id string, change func(all []CallRoute) (*CallRoute, error)) error
}

// CallRoute is a SIP trunk or a dispatch rule that was created through an API. The JSON form is the stored form.
type CallRoute struct {
	ID     string        `json:"-"`
	Trunk  *Trunk        `json:"trunk,omitempty"`
	Rule   *DispatchRule `json:"rule,omitempty"`
	Secret bridge.Secret `json:"-"`      // the trunk's password or the rule's PIN; may be empty
	Source []byte        `json:"source"` // the API's own form of the route, without Secret

	Issuer string    `json:"issuer,omitempty"` // the API key that has created or last updated the route
	Issued time.Time `json:"issued,omitzero"`
}

// Grant returns the grant that a dispatch rule yields, without a role.
func (r CallRoute) Grant() bridge.Grant {
	return bridge.Grant{
		ID: bridge.GrantID(string(bridge.GrantCallRule) + "-" + r.ID), Kind: bridge.GrantCallRule,
		Issuer: r.Issuer, Issued: r.Issued, Private: r.Rule.Private,
	}
}

// Trunk describes the calls that are accepted from a provider. An empty list does not restrict them.
type Trunk struct {
	Addresses []string `json:"addresses,omitempty"` // IP addresses and networks
	Numbers   []string `json:"numbers,omitempty"`   // called numbers
	Callers   []string `json:"callers,omitempty"`   // calling numbers
	Username  string   `json:"username,omitempty"`
	Encrypted bool     `json:"encrypted,omitempty"` // SRTP is required
}

// DispatchRule selects the room for the calls of trunks. An empty list does not restrict them.
type DispatchRule struct {
	Trunks  []string `json:"trunks,omitempty"`
	Numbers []string `json:"numbers,omitempty"` // called numbers
	Callers []string `json:"callers,omitempty"` // calling numbers

	Room   string `json:"room"`             // the room's name, or its prefix
	Append string `json:"append,omitempty"` // the number that follows the prefix: AppendCaller, AppendCallee or none
	Random bool   `json:"random,omitempty"` // the name ends with a random part

	Spec       bridge.Spec       `json:"spec"`                  // from which the room is created
	Private    bool              `json:"private,omitempty"`     // see bridge.Grant.Private
	Attrs      map[string]string `json:"attrs,omitempty"`       // of the participant
	AttrPrefix string            `json:"attr_prefix,omitempty"` // of the attributes that describe the call
	HideNumber bool              `json:"hide_number,omitempty"`
}

// The values of DispatchRule.Append.
const (
	AppendCaller = "caller"
	AppendCallee = "callee"
)
