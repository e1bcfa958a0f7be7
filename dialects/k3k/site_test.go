package k3k_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/dialects"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

// site is a planner with a node's access rules, and an event of Ann's.
type site struct {
	*planner
	client.Place
	access  *access.Host
	tickets *flakyTickets
}

func atSite(t *testing.T, f func(s *site), options ...func(*k3k.Config)) {
	t.Helper()
	atWrappedSite(t, func(h bridge.Host) bridge.Host { return h }, f, options...)
}

func atWrappedSite(t *testing.T, wrap func(bridge.Host) bridge.Host, f func(s *site), options ...func(*k3k.Config)) {
	t.Helper()
	s := &site{}
	withPreparedPlanner(t, func(p *planner, db *store.DB) {
		p.configure(func(c *k3k.Config) {
			c.FrontendURL = "https://meet.example.org"
			for _, apply := range options {
				apply(c)
			}
		})
		p.EnableRevocations()
		s.tickets = &flakyTickets{Tickets: db.Tickets()}
		p.Env.Store = flakyStore{db, s.tickets}
		p.Env.MountCompanions = func(mux *http.ServeMux, env dialects.Env) dialects.CompanionIssuer {
			env.Tap = nil // it checks frames against k3k's schema
			return livekit.MountCompanions(mux, env)
		}
		s.access = access.New(access.Config{Rooms: p.Rooms, Local: p.Rooms.Locals()[0], Store: db, Revocations: p.Env.Revocations})
		p.Env.Host, p.Env.Recorder = wrap(s.access), &dialecttest.Streamer{Recorder: &dialecttest.Recorder{Host: s.access}}
		p.Env.Gate = gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig{Failures: 20})
	}, func(p *planner) {
		place, err := p.rest("ann").Meet(p.t.Context(), "Board", "")
		must(p.t, err)
		s.planner, s.Place = p, place
		f(s)
	})
}

// attempt is the result of a request for a ticket.
type attempt struct {
	client.Pass
	err error
}

func (s *site) post(user bridge.Secret, path string, body fields) (a attempt) {
	a.err = s.rest(user).Do(s.t.Context(), http.MethodPost, path, body, &a.Pass)
	return a
}

func (s *site) asUser(user bridge.Secret) attempt {
	return s.post(user, "/rooms/"+s.Room+"/start", fields{})
}

func (s *site) asGuest(code string, body fields) attempt {
	body["invite_code"] = code
	return s.post("", "/rooms/"+s.Room+"/start_invited", body)
}

func (s *site) byName(room string, password bridge.Secret) attempt {
	return s.post("", "/names/start", fields{"name": room, "password": string(password)})
}

func (s *site) asCaller(c credentials) attempt {
	return s.post("gateway", "/services/call_in/start", fields{"id": c.id, "pin": c.pin})
}

// tab is a signalling connection with the messages that it has received.
type tab struct {
	site           *site
	id, resumption string
	send           func(any) error
	close          func() error
	write          func(kind int, data []byte) error
	frames         chan string
	stalled        atomic.Bool // the client responds to no ping
}

// connect redeems a ticket and sends join. It returns the connection and the responses.
func (s *site) connect(a attempt, name string) (*tab, string) {
	s.t.Helper()
	return s.connectWith(a, name, client.LaterProtocol, nil)
}

func (s *site) connectWith(a attempt, name, protocol string, header http.Header) (*tab, string) {
	s.t.Helper()
	must(s.t, a.err)
	ws, _, err := dialecttest.Dialer(s.world, "ticket#"+a.Ticket, protocol).Dial("ws://k3k.test/signaling", header)
	must(s.t, err)
	s.t.Cleanup(func() { ws.Close() })
	c := &tab{site: s, resumption: a.Resumption, send: ws.WriteJSON, close: ws.Close, write: ws.WriteMessage, frames: make(chan string, 1000)}
	pong := ws.PingHandler()
	ws.SetPingHandler(func(data string) error {
		if c.stalled.Load() {
			return nil
		}
		return pong(data)
	})
	go func() {
		for {
			_, data, err := ws.ReadMessage()
			if err != nil {
				return
			}
			c.frames <- string(data)
		}
	}()
	got := c.act("control", "join", fields{"display_name": name})
	var first struct{ Payload struct{ ID string } }
	json.NewDecoder(strings.NewReader(got)).Decode(&first)
	c.id = first.Payload.ID
	return c, got
}

// admits joins, and checks that join_success contains the texts.
func (s *site) admits(a attempt, texts ...string) *tab {
	s.t.Helper()
	c, got := s.connect(a, "Alex") // all are namesakes, so the name identifies no client
	s.contains(got, append(texts, "join_success")...)
	return c
}

func (s *site) refuses(a attempt) {
	s.t.Helper()
	if a.err == nil {
		_, got := s.connect(a, "Eve")
		s.contains(got, "!join_success", "!in_waiting_room")
	}
}

// contains checks that got has the texts. A text with a leading "!" must be absent.
func (s *site) contains(got string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if bare, absent := strings.CutPrefix(text, "!"); strings.Contains(got, bare) == absent {
			s.t.Errorf("want %s, got %s", text, got)
		}
	}
}

// read returns the messages since the last call.
func (c *tab) read() (all string) {
	for synctest.Wait(); len(c.frames) > 0; {
		all += <-c.frames
	}
	return all
}

func (c *tab) act(namespace, action string, payload fields) string {
	c.site.t.Helper()
	payload["action"] = action
	must(c.site.t, c.send(fields{"namespace": namespace, "payload": payload}))
	return c.read()
}

// hangUp closes the connection as the page does when its user leaves or changes the breakout room.
func (c *tab) hangUp() {
	must(c.site.t, c.write(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")))
	synctest.Wait()
}

func (c *tab) drop() {
	c.close()
	synctest.Wait()
}

// command runs commands in a room as the operator.
func (s *site) command(room string, commands ...bridge.Command) {
	s.t.Helper()
	must(s.t, bridge.RunCommands(s.t.Context(), s.Env.Host, bridge.RoomID(room), "test", commands...))
	synctest.Wait()
}

// openGroup opens a breakout room for a participant, and returns its ID.
func (s *site) openGroup(moderator, member *tab) string {
	moderator.act("breakout", "start", fields{"strategy": "manual", "rooms": []fields{{"name": "Red", "assignments": []string{member.id}}}})
	room, err := s.Env.Host.Lookup(s.t.Context(), bridge.RoomID(s.Room))
	must(s.t, err)
	return room.Breakouts.Groups[0].ID.String()
}

func (s *site) invite(name, role string) credentials {
	s.do("POST /events/"+s.Event+"/invites", `{"email":"`+name+`@example.org","role":"`+role+`"}`)
	return s.mailed()
}

func (s *site) uninvite(name string) {
	s.do("DELETE /events/"+s.Event+"/invites/email", `{"email":"`+name+`@example.org"}`)
}

// numberOf returns the dial-in ID and the PIN that a user reads.
func (s *site) numberOf(user bridge.Secret) credentials {
	s.t.Helper()
	var doc fields
	must(s.t, s.rest(user).Do(s.t.Context(), http.MethodGet, "/rooms/"+s.Room+"/sip", nil, &doc))
	return credentials{id: doc["sip_id"].(string), pin: doc["password"].(string)}
}

// kicks checks that the next sweeps end the sessions.
func (s *site) kicks(tabs ...*tab) {
	s.t.Helper()
	s.AwaitSweeps()
	for _, c := range tabs {
		s.contains(c.read(), `"kicked"`)
	}
}
