//go:build !race || long

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// A room's password is required from the clients of every dialect, and does not grant the moderator role.
func TestRoomPassword(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "configured", Password: "sesame"}} }})
	if _, err := node.Operator(n.Admin()).Create(t.Context(), admin.Spec{ID: "created", Password: new("sesame")}); err != nil {
		t.Fatal(err)
	}
	for _, room := range []string{"configured", "created"} {
		admitted := 0
		for _, d := range driver.Dialects() {
			if d.Name == "livekit" { // a token replaces the password
				continue
			}
			for _, password := range []string{"", "wrong"} {
				if err := joinWithPassword(t, n, d, room, password); !errors.As(err, new(*driver.Refused)) {
					t.Errorf("%s joins %s with %q: got %v, want a refusal", d.Name, room, password, err)
				}
			}
			admitted++
			if err := joinWithPassword(t, n, d, room, "sesame"); err != nil {
				t.Errorf("%s joins %s: %v", d.Name, room, err)
			}
		}
		var shown admin.Room
		if err := json.Unmarshal(callAdmin(t, n, "GET", "rooms/"+room, ""), &shown); err != nil || len(shown.Participants) != admitted {
			t.Errorf("%s: want %d participants, got %+v, %v", room, admitted, shown.Participants, err)
		}
		for _, p := range shown.Participants {
			if p.Role != "speaker" {
				t.Errorf("%s: the %s client is a %s", room, p.Dialect, p.Role)
			}
		}
	}
}

func joinWithPassword(t *testing.T, n *node.Node, d driver.Dialect, room, password string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	addr, path := n.Place(d.Name)
	c := d.New(driver.Options{
		Addr: addr, Path: path, Name: d.Name, Secrets: map[bridge.Role]string{bridge.Speaker: password},
		Media: synth.Config{Sparse: true, FewCodecs: true},
	})
	t.Cleanup(c.Close)
	err := c.Join(ctx, room, bridge.Speaker)
	if err == nil && d.Name == "nkmedia" { // its clients join by publishing
		err = c.Publish(ctx, bridge.Camera)
	}
	return err
}

// OpenTalk's page reconnects without the password, while the store still lists its old connection as open.
func TestOpenTalkReconnects(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Rooms = []config.Room{{Name: "board", Password: "sesame"}} }})
	d, _ := driver.Lookup("k3k")
	m := newMeeting(t, n, d, d)
	m.room = "board"
	page := func(o *driver.Options) {
		o.Habit, o.Secrets = driver.OpenTalkLatest, map[bridge.Role]string{bridge.NoRole: "sesame"}
	}
	m.a = m.enter(d, "Anna", page)
	m.must(m.a.Join(m.ctx, m.room, bridge.NoRole), "Anna reconnects")
	m.b = m.enter(d, "Ben", page)
	m.must(m.a.Publish(m.ctx, bridge.Camera), "Anna publishes again")
	m.waitForMedia(m.all(), m.all())
	m.saw(m.b, driver.Sight{What: driver.Talks, Who: "Anna"})
}
