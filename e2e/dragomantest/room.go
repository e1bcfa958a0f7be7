package dragomantest

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// Protocol selects the kind of a client.
type Protocol string

// The six dialects, and the lobby's meeting view.
const (
	Ahoy        Protocol = "ahoy"
	ASN         Protocol = "asn"
	K3K         Protocol = "k3k"
	LiveKit     Protocol = "livekit"
	NkMedia     Protocol = "nkmedia"
	Spreed      Protocol = "spreed"
	MeetingView Protocol = "lobby"
)

// Protocols returns all protocols.
func Protocols() (all []Protocol) {
	for _, d := range driver.Clients() {
		all = append(all, Protocol(d.Name))
	}
	return all
}

// User describes a client that joins a room.
type User struct {
	// Name is the display name. Actions and waits find a participant by it, so it must be unique in the room.
	Name     string
	Protocol Protocol
	// Moderator joins as a moderator. In a room of [Node.Room], also set Password to that of the moderators.
	Moderator bool
	// Password is one of the room's passwords; may be empty. A LiveKit client has a token instead.
	Password string
	// LoginPassword is the password of the account Name. If the configuration has accounts, a NkMEDIA client needs it, and
	// so does an asn client that creates its room. The other clients are guests.
	LoginPassword string
	// ReceiveOnly sends no audio and no video. A NkMEDIA client is then in the room only while it receives media.
	ReceiveOnly bool
}

// Room is a room of a node. It is safe for concurrent use.
type Room struct {
	Name string // the ID in the admin API

	node              *Node
	moderatorPassword string // empty if unknown
}

// CreateRoom creates a room. fields holds the body of POST /api/v1/rooms, such as {"max": 2, "password": "secret"}, and
// may be nil. By default, the room gets a random "id", and a random password for its moderators.
func (n *Node) CreateRoom(t testing.TB, fields map[string]any) *Room {
	t.Helper()
	var given struct{ Secrets map[string]string }
	text, err := json.Marshal(fields)
	if err = cmp.Or(err, json.Unmarshal(text, &given)); err != nil {
		t.Fatalf("create a room: invalid fields: %v", err)
	}
	secrets := map[string]string{"moderator": rand.Text()}
	maps.Copy(secrets, given.Secrets)
	body := map[string]any{"id": "test-" + strings.ToLower(rand.Text())}
	maps.Copy(body, fields)
	body["secrets"] = secrets
	n.Admin(t, http.MethodPost, "/api/v1/rooms", body, nil)
	return &Room{Name: fmt.Sprint(body["id"]), node: n, moderatorPassword: secrets["moderator"]}
}

// Room returns a room of the configuration. If there is no room with the name, its first client creates it by the rules of
// its protocol.
func (n *Node) Room(name string) *Room { return &Room{Name: name, node: n} }

// Join joins a client, and starts its camera and microphone. The client disconnects when the test ends.
func (r *Room) Join(t testing.TB, u User) *Client {
	t.Helper()
	c := r.newClient(t, u)
	c.run(t, "join "+r.Name, func(ctx context.Context) error { return r.join(ctx, c, u) })
	return c
}

// JoinRefused fails the test unless the node refuses the client. It returns the protocol's status or error code, such as
// "486" for an Ahoy client and a full room.
func (r *Room) JoinRefused(t testing.TB, u User) (code string) {
	t.Helper()
	c := r.newClient(t, u)
	defer c.Disconnect()
	c.run(t, "expect a refusal by "+r.Name, func(ctx context.Context) error {
		err := r.join(ctx, c, u)
		refusal, refused := errors.AsType[*driver.Refused](err)
		if !refused {
			return cmp.Or(err, errors.New("the client was admitted"))
		}
		code = refusal.Code
		return nil
	})
	return code
}

func (r *Room) join(ctx context.Context, c *Client, u User) error {
	if err := c.driver.Join(ctx, r.Name, roleOf(u)); err != nil || u.ReceiveOnly {
		return err
	}
	return c.driver.Publish(ctx, bridge.Camera)
}

func roleOf(u User) bridge.Role {
	if u.Moderator {
		return bridge.Moderator
	}
	return bridge.NoRole
}

func (r *Room) newClient(t testing.TB, u User) *Client {
	t.Helper()
	dialect, known := driver.Lookup(string(u.Protocol))
	prefix, enabled := r.node.prefixOf(u.Protocol)
	if u.Moderator {
		u.Password = cmp.Or(u.Password, r.moderatorPassword)
	}
	switch {
	case u.Name == "":
		t.Fatalf("join %s: User.Name is empty", r.Name)
	case !known:
		t.Fatalf("join %s: unknown protocol %q of %s: expected one of %v", r.Name, u.Protocol, u.Name, Protocols())
	case !enabled:
		t.Fatalf("join %s: the node's configuration disables %s, the protocol of %s", r.Name, u.Protocol, u.Name)
	case u.Moderator && u.Password == "" && !dialect.JoinsByToken:
		t.Fatalf("join %s: the moderators' password is unknown: set User.Password for %s, or use CreateRoom", r.Name, u.Name)
	}
	o := driver.Options{
		Addr: r.node.node.Ports().HTTP, Path: prefix, Name: u.Name, Media: synth.Config{Sparse: true, FewCodecs: true},
		LoginPassword: u.LoginPassword, APIKey: r.node.key.Key, APISecret: string(r.node.key.Secret),
	}
	if u.Password != "" {
		o.Secrets = map[bridge.Role]string{roleOf(u): u.Password}
	}
	d := dialect.New(o)
	c := &Client{
		Name: u.Name, Protocol: u.Protocol, Can: featuresOf(dialect, d),
		node: r.node, driver: d, receiveOnly: u.ReceiveOnly, awaited: map[Event]int{},
	}
	t.Cleanup(c.Disconnect)
	return c
}
