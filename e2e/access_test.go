//go:build !race || long

package e2e

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

const apiSecret = "a secret of at least thirty-two bytes"

// production is a node outside development mode. Its accounts are Anna and Ben.
type production struct {
	*node.Node
	t *testing.T
}

func startProduction(t *testing.T, dir string, edit ...func(*config.Config)) production {
	t.Helper()
	var lines []string
	for _, name := range []string{"Anna", "Ben"} {
		hash, err := bcrypt.GenerateFromPassword([]byte("of "+name), bcrypt.MinCost)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, name+":"+string(hash))
	}
	users := filepath.Join(dir, "users")
	if err := os.WriteFile(users, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return production{t: t, Node: node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dev, c.DataDir, c.Drain.Timeout = false, dir, time.Millisecond
		c.Admin.Keys = []config.AdminKey{{Name: "test", Key: apiSecret}}
		c.Rooms = []config.Room{{Name: "hall"}}
		c.Dialects = []config.Dialect{
			{Name: "ahoy", Enabled: true},
			{Name: "k3k", Enabled: true},
			{Name: "spreed", Enabled: true},
			{Name: "asn", Enabled: true, Settings: map[string]any{"user_file": users}},
			{Name: "nkmedia", Enabled: true, Settings: map[string]any{"user_file": users}},
			{Name: "livekit", Enabled: true, Settings: map[string]any{
				"keys": []any{map[string]any{"key": "key", "secret": apiSecret}}, "open_rooms": []any{"open/*", "hall", "guarded"},
			}},
		}
		for _, f := range edit {
			f(c)
		}
	}})}
}

func (p production) operator() *ctl.Client {
	c := node.Operator(p.Admin())
	c.Key = apiSecret
	return c
}

func (p production) tokenHolder(name string, o guest.JoinOptions) *driver.Guest {
	addr, path := p.Place("livekit")
	o.Media = synth.Config{Sparse: true, FewCodecs: true}
	g := driver.NewGuest(guest.Door{URL: "ws://" + addr + path, Key: "key", Secret: apiSecret}, name, o)
	p.t.Cleanup(g.Close)
	return g
}

// join joins with the given password, if any, and creates the room where the dialect can.
func (p production) join(dialect, name, room, password string) (driver.Driver, error) {
	var client driver.Driver = p.tokenHolder(name, guest.JoinOptions{})
	as := bridge.NoRole
	if d, _ := driver.Lookup(dialect); dialect != "livekit" {
		addr, path := p.Place(dialect)
		o := driver.Options{Addr: addr, Path: path, Name: name, Media: synth.Config{Sparse: true, FewCodecs: true}}
		if password != "" {
			as, o.Secrets = bridge.Speaker, map[bridge.Role]string{bridge.Speaker: password, bridge.Listener: password}
		}
		client = d.New(o)
		p.t.Cleanup(client.Close)
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), testkit.Timeout)
	defer cancel()
	err := client.Join(ctx, room, as)
	if err == nil && dialect == "nkmedia" { // it joins by media
		err = client.Publish(ctx, bridge.Camera)
	}
	return client, err
}

func (p production) admits(dialect, name, room, password string) driver.Driver {
	p.t.Helper()
	client, err := p.join(dialect, name, room, password)
	if err != nil {
		p.t.Fatalf("%s cannot join %q with %s: %v", name, room, dialect, err)
	}
	return client
}

func (p production) refuses(dialect, name, room, password string) {
	p.t.Helper()
	_, err := p.join(dialect, name, room, password)
	if _, refused := errors.AsType[*driver.Refused](err); !refused {
		p.t.Errorf("%s is not refused in %q with %s: %v", name, room, dialect, err)
	}
}

// participant waits for a participant with the name: a Spreed client sends its name only after it has joined.
func (p production) participant(room, name string) admin.Participant {
	p.t.Helper()
	for tick, start := time.Tick(10*time.Millisecond), time.Now(); ; <-tick {
		r, err := p.operator().Room(p.t.Context(), room)
		for _, found := range r.Participants {
			if found.Name == name {
				return found
			}
		}
		if err != nil || time.Since(start) > testkit.Timeout {
			p.t.Fatalf("%s is not in %q: %v", name, room, err)
		}
	}
}

func (p production) roomService() *lksdk.RoomServiceClient {
	p.t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return lksdk.NewRoomServiceClient(p.URL()+"/livekit", "key", apiSecret)
}

func TestTokenRoomIsClosed(t *testing.T) {
	t.Parallel()
	p := startProduction(t, t.TempDir())
	p.admits("livekit", "Lena", "by token", "")
	if _, err := p.roomService().CreateRoom(t.Context(), &livekit.CreateRoomRequest{Name: "by API"}); err != nil {
		t.Fatal(err)
	}
	p.admits("livekit", "Lena", "by API", "")
	for _, room := range []string{"by token", "by API"} {
		if r, err := p.operator().Room(t.Context(), room); err != nil || r.PasswordStatus() != "invitation required" {
			t.Errorf("the operator sees %q as %q: %v", room, r.PasswordStatus(), err)
		}
		for _, dialect := range driver.Names("livekit") { // LiveKit's clients have a token
			p.refuses(dialect, "Anna", room, "")
		}
	}
}

func TestTokenHolderAvoidsClientRooms(t *testing.T) {
	t.Parallel()
	p := startProduction(t, t.TempDir())
	for _, dialect := range driver.Names("livekit", "nkmedia") { // these two have no guests
		p.admits(dialect, "Anna", dialect, "")
		p.refuses("livekit", "Lena", dialect, "")
	}
	p.admits("ahoy", "Anna", "with a password", "chosen by Anna")
	p.refuses("livekit", "Lena", "with a password", "")
	if _, err := p.roomService().CreateRoom(t.Context(), &livekit.CreateRoomRequest{Name: "ahoy"}); err == nil {
		t.Error("CreateRoom accepted a room that a client had created")
	}
}

func TestMixedMeetingsWithTokens(t *testing.T) {
	t.Parallel()
	p := startProduction(t, t.TempDir())
	for _, room := range []string{"hall", "open/a/1"} {
		p.admits("livekit", "Lena", room, "")
		p.admits("ahoy", "Anna", room, "")
		if role := p.participant(room, "Anna").Role; role != "speaker" {
			t.Errorf("a guest of %q is a %s", room, role)
		}
	}
	p.admits("spreed", "Anna", "open/2", "")
	p.admits("livekit", "Lena", "open/2", "")

	operator := p.operator()
	invite, err := operator.Invite(t.Context(), "invited", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, dialect := range append([]string{"spreed"}, driver.Names("spreed", "livekit")...) { // the first one creates the room; LiveKit has no codes
		p.admits(dialect, "Anna", "invited", invite.Code)
	}
	p.admits("livekit", "Lena", "invited", "")
	if err := operator.RevokeInvite(t.Context(), "invited", invite.Code); err != nil {
		t.Fatal(err)
	}
	p.refuses("ahoy", "Ben", "invited", invite.Code)
}

func TestNkMEDIAConferenceNeedsAnAccount(t *testing.T) {
	t.Parallel()
	p := startProduction(t, t.TempDir())
	p.admits("nkmedia", "Anna", "team", "")
	for _, dialect := range driver.Names("livekit", "nkmedia") { // these two have no guests
		p.refuses(dialect, "Eve", "team", "")
	}
	p.admits("nkmedia", "Ben", "team", "")
	p.refuses("livekit", "Lena", "team", "")
	p.admits("nkmedia", "Anna", "open/team", "")
	p.admits("livekit", "Lena", "open/team", "")
}

func TestRestartKeepsRoomsClosed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := startProduction(t, dir)
	operator := p.operator()
	p.admits("ahoy", "Anna", "secret*", "1234")
	p.admits("livekit", "Lena", "by token", "")
	p.admits("ahoy", "Anna", "locked", "")
	p.admits("ahoy", "Eve", "hall", "")
	ban := admin.Kick{Ban: true}
	if err := errors.Join(
		ban.Participant.UnmarshalText([]byte(p.participant("hall", "Eve").ID)),
		operator.Kick(t.Context(), "hall", ban), operator.Lock(t.Context(), "locked", true), p.Close(),
	); err != nil {
		t.Fatal(err)
	}

	p = startProduction(t, dir)
	if err := p.tokenHolder("Bot", guest.JoinOptions{Grant: func(g *auth.VideoGrant) { g.Hidden = true }}).Join(t.Context(), "secret*", bridge.NoRole); err == nil {
		t.Error("a hidden token holder replaced the room")
	}
	for _, dialect := range driver.Names("livekit", "nkmedia") { // these two have no guests
		for _, room := range []string{"secret*", "by token", "locked", "hall"} {
			p.refuses(dialect, "Eve", room, "")
		}
	}
	p.admits("ahoy", "Anna", "secret*", "1234")
	p.admits("livekit", "Lena", "by token", "")
	p.admits("ahoy", "Anna", "locked", "")
	if err := p.operator().LiftBans(t.Context(), "hall"); err != nil {
		t.Fatal(err)
	}
	p.admits("ahoy", "Eve", "hall", "")
}

// TestSubscriptionPermissionsBindAllDialects sends real media. Lena first allows no subscribers, then all.
func TestSubscriptionPermissionsBindAllDialects(t *testing.T) {
	t.Parallel()
	nodes := node.Cluster(t, 2)
	m := newMeeting(t, nodes[0], driver.Dialect{}, driver.Dialect{})
	m.more = nodes
	d, _ := driver.Lookup("livekit")
	lena := m.newMember(d, "Lena")
	m.do("Lena joins", func(ctx context.Context) error { return lena.Join(ctx, m.room, bridge.NoRole) })
	self := lena.Driver.(*driver.Guest).Client().Room.LocalParticipant
	self.SetSubscriptionPermission(&livekit.SubscriptionPermission{})
	m.do("Lena publishes", func(ctx context.Context) error { return lena.Publish(ctx, bridge.Camera) })
	m.enter(d, "Omar")

	var viewers []driver.Member
	for _, name := range driver.Names("livekit") { // Omar is LiveKit's viewer
		d, _ := driver.Lookup(name)
		viewers = append(viewers, m.enter(d, name))
	}
	for _, v := range viewers {
		m.do(v.Name+" hears Omar", func(ctx context.Context) error { return v.Hears(ctx, "Omar") })
		if audio, _, err := v.Received(t.Context(), "Lena"); err == nil && audio.Packets > 0 {
			t.Errorf("%s received %d audio packets from Lena", v.Name, audio.Packets)
		}
	}
	self.SetSubscriptionPermission(&livekit.SubscriptionPermission{AllParticipants: true})
	for _, v := range viewers {
		m.do(v.Name+" hears and sees Lena", func(ctx context.Context) error {
			_, err := v.Sees(ctx, "Lena", bridge.Camera)
			return errors.Join(err, v.Hears(ctx, "Lena"))
		})
	}
}
