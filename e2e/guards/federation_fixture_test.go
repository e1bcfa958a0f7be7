//go:build !race || long

package guards

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
	federation "dragoman/cluster/livekit"
	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/config"
	"dragoman/dialects/admin"
	realnode "dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

const siteKey, siteSecret = "peer", "a secret of two servers in a test"

// The notices that the tests expect.
const (
	refusedNotice     = "The other server of this meeting has not admitted you. You and its participants cannot see, hear or write to each other."
	siteRefusedNotice = "You cannot see or hear the participants of one server of this meeting, because it has not admitted another participant of your server."
	recordedNotice    = "This meeting is being recorded, including you. To be left out, send /consent no in the chat."
	omittedStart      = "The other server is recording this meeting without you. To be included, send /consent yes in the chat."
	omittedNotice     = omittedStart + " A recording can contain your name, audio, video, shared screen, public chat messages and captions."
)

// site is one server of a federation, with real connections.
type site struct {
	door  guest.Door
	admin string         // empty for a LiveKit server
	node  *realnode.Node // nil unless it runs in this process
}

var quietSDK = sync.OnceFunc(quiet.SDK)

// startSite starts a Dragoman with the default cluster name, which federates all rooms with the given servers.
func startSite(t *testing.T, listed ...site) site {
	quietSDK()
	return siteAt(realnode.Start(t, realnode.Options{Config: siteConfig(listed...)}))
}

func siteConfig(listed ...site) func(*config.Config) {
	return func(c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Settings: map[string]any{
			"keys": []any{map[string]any{"key": siteKey, "secret": siteSecret}},
		}}, {Name: "ahoy", Enabled: true}}
		c.LiveKit = listing(listed...)
	}
}

func siteAt(n *realnode.Node) site {
	return site{door: guest.Door{URL: "ws://" + n.Ports().HTTP + "/livekit", Key: siteKey, Secret: siteSecret}, admin: n.Admin(), node: n}
}

func listing(sites ...site) (all []federation.Settings) {
	for i, far := range sites {
		s := federation.DefaultSettings()
		s.Name, s.URL, s.Rooms = string(rune('a'+i)), far.door.URL, []string{"*"}
		s.Key, s.Secret = bridge.Secret(far.door.Key), bridge.Secret(far.door.Secret)
		all = append(all, s)
	}
	return all
}

// meeting is a federated room.
type meeting struct {
	*testing.T
	ctx  context.Context
	room string
	// showsNames means that the server of a refused participant cannot hide the other side from it.
	showsNames bool
}

func newMeeting(t *testing.T) meeting {
	ctx, cancel := context.WithTimeout(t.Context(), 2*testkit.Timeout)
	t.Cleanup(cancel)
	return meeting{T: t, ctx: ctx, room: bridge.NewParticipantID().String()}
}

func (m meeting) must(errs ...error) {
	m.Helper()
	for _, err := range errs {
		if err != nil {
			m.Fatal(err)
		}
	}
}

func (m meeting) until(what string, met func() bool) {
	m.Helper()
	for tick := time.Tick(50 * time.Millisecond); !met(); <-tick {
		if m.ctx.Err() != nil {
			m.Fatal("timed out waiting for", what)
		}
	}
}

func asAdmin(o *guest.JoinOptions) { o.Grant = func(g *auth.VideoGrant) { g.RoomAdmin = true } }

func asRecorder(o *guest.JoinOptions) {
	o.Grant = func(g *auth.VideoGrant) { g.Recorder, g.Hidden = true, true }
}

func (m meeting) join(at site, name string, edit ...func(*guest.JoinOptions)) *guest.Client {
	m.Helper()
	o := guest.JoinOptions{Media: synth.Config{Sparse: true}}
	for _, f := range edit {
		f(&o)
	}
	c, err := at.door.Dial(m.ctx, m.room, name, o)
	m.must(err)
	m.Cleanup(c.Leave)
	return c
}

// joinAhoy joins a guest whose participant ID changes with each join. The guest reads nothing.
func (m meeting) joinAhoy(at site, name string) {
	m.Helper()
	dialer := websocket.Dialer{Subprotocols: []string{"conference-protocol"}}
	conn, _, err := dialer.DialContext(m.ctx, "ws://"+at.node.Ports().HTTP+"/ahoy/", nil)
	m.must(err)
	m.Cleanup(func() { _ = conn.Close() })
	join := `{"messageType":"CONFERENCE_JOIN_request","conferenceID":"` + m.room + `","name":"` + name + `","password":"","transactionID":"1"}`
	m.must(conn.WriteMessage(websocket.TextMessage, []byte(join)))
}

// identity waits until a client lists a participant, and returns its identity there.
func (m meeting) identity(c *guest.Client, name string) string {
	m.Helper()
	id, err := c.WaitNamed(m.ctx, name)
	m.must(err)
	return id
}

func (m meeting) hears(c *guest.Client, name string) {
	m.Helper()
	m.must(c.WaitSound(m.ctx, m.identity(c, name), guest.Microphone))
}

func countChat(c *guest.Client, text string) int {
	return c.Times(guest.Told{What: guest.Said, Text: text}) + c.Times(guest.Told{What: guest.Whispered, Text: text})
}

func (m meeting) reads(c *guest.Client, text string) {
	m.Helper()
	m.must(c.Wait(m.ctx, text, func() bool { return countChat(c, text) > 0 }))
}

// request calls a route of the room in a site's admin API.
func (m meeting) request(at site, method, path string, in, out any) {
	m.Helper()
	m.must(realnode.Operator(at.admin).Do(m.ctx, method, "/api/v1/rooms/"+m.room+path, in, out))
}

// find waits until a site's admin API lists a participant, who may be waiting.
func (m meeting) find(at site, name string) (id bridge.ParticipantID) {
	m.Helper()
	m.until(name+" in the admin API", func() bool {
		var room admin.Room
		m.request(at, http.MethodGet, "", nil, &room)
		i := slices.IndexFunc(room.Participants, func(p admin.Participant) bool { return p.Name == name })
		return i >= 0 && id.UnmarshalText([]byte(room.Participants[i].ID)) == nil
	})
	return id
}
