package walk

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"dragoman/dialects/spreed/client"
	"dragoman/dialects/spreed/wire"
)

// spreedPage follows the web client of Spreed WebRTC 0.29.7. It keeps its chat and its calls while it reconnects, and
// recognizes no repeated line.
type spreedPage struct {
	*tab
	client  *client.Client
	self    string
	changes int // of the connection's state

	ownLine     string // the latest one under the name "Me"
	lastSender  string // in the room's chat
	lastLine    time.Time
	interrupted bool // the page has printed a line of its own since
}

func newSpreedPage(t *tab) app { return &spreedPage{tab: t} }

func (s *spreedPage) run() {
	cfg := client.Config{
		URL: "ws://" + siteHost + "/spreed/ws", Dialer: s.dialer(), Pickup: true, Peers: s.newPeer,
		Header: http.Header{"Origin": {"http://" + siteHost}, "Cookie": {"spreed-attendance=" + s.browser.key}},
	}
	c, err := fetch(s.tab, func() (*client.Client, error) { return client.Dial(s.ctx, cfg) })
	if err != nil {
		s.end(err.Error())
		return
	}
	s.client = c
	follow(s.tab, c.Wait, s.apply, c.Close)
}

func (s *spreedPage) apply(e client.Entry) {
	switch e.Kind {
	case "self":
		s.self = e.Text
		s.changes++
		s.spawn(s.sendStatus)
		if s.joins == 0 { // otherwise Reconnect joins
			go s.client.Join(s.ctx, roomName, "")
		}
	case "closed":
		s.online = false
		s.changes++
		s.spawn(s.reconnect)
	case "welcome":
		s.enter()
		s.interrupted = true
		for _, u := range decode[wire.Welcome](e.Doc).Users {
			s.setUser(u.ID, decode[struct{ DisplayName string }](u.Status).DisplayName)
		}
	case "error":
		mine := s.changes
		s.spawn(func() {
			s.sleep(5 * time.Second)
			if !s.online && mine == s.changes { // the page repeats a refused Hello only on a new connection
				s.end(string(e.Doc))
			}
		})
	case "joined", "status":
		s.setUser(e.From, e.Name)
	case "left":
		delete(s.people, e.From)
	case "chat", "whisper":
		if e.Kind == "whisper" || !s.dropsLineOf(e.From) {
			s.showChat(e)
		}
		if strings.Contains(e.Text, "removed you") || strings.Contains(e.Text, "meeting has ended") {
			s.end(e.Text)
		}
	}
}

// dropsLineOf reports whether the page throws an exception, because it cannot append a line to its sender's previous one.
func (s *spreedPage) dropsLineOf(sender string) bool {
	return s.interrupted && sender == s.lastSender && time.Since(s.lastLine) <= time.Minute
}

func (s *spreedPage) showChat(e client.Entry) {
	s.display(e.Text)
	if e.From == s.self || e.From == "" {
		s.ownLine = e.Text
	}
	if e.Kind == "chat" {
		s.lastSender, s.lastLine, s.interrupted = e.From, time.Now(), false
	}
}

func (s *spreedPage) setUser(id, name string) {
	if id != s.self {
		s.people[id] = entry{name: name, place: here}
	}
}

func (s *spreedPage) reconnect() {
	mine := s.changes
	for delay := 200 * time.Millisecond; s.sleep(delay) && mine == s.changes; delay = min(delay+500*time.Millisecond, 10*time.Second) {
		s.await(func() error { return s.client.Reconnect(s.ctx) })
	}
}

// sendStatus sends the name one second after connecting or renaming.
func (s *spreedPage) sendStatus() {
	s.namesDue++
	s.sleep(time.Second)
	s.namesDue--
	frame, _ := json.Marshal(object{"Type": "Status", "Status": object{"Type": "Status", "Status": object{"displayName": s.name}}})
	s.await(func() error { return s.client.SendRaw(s.ctx, frame) })
}

func (s *spreedPage) rename(name string) {
	s.name = name
	s.sendStatus()
}

// leave does nothing, because the user only closes the page.
func (*spreedPage) leave() {}

func (s *spreedPage) write(id, text string) error {
	own := client.Entry{Kind: "whisper", From: s.self, Text: text}
	if id == "" {
		own.Kind = "chat"
	}
	s.showChat(own)
	return s.await(func() error {
		if id == "" {
			return s.client.Say(s.ctx, text)
		}
		_, err := s.client.Whisper(s.ctx, id, text)
		return err
	})
}

type spreedPeer struct{ *clientPeer }

func (s *spreedPage) newPeer(_ context.Context, cfg client.PeerConfig) (client.Peer, error) {
	p := s.newClientPeer()
	p.onMessage = func(data []byte) { cfg.Notify(client.PeerEvent{What: client.PeerMessage, Data: data}) }
	p.onState = func(connected bool) {
		events := []client.What{client.PeerShut, client.PeerDisconnected}
		if connected {
			events = []client.What{client.PeerConnected, client.PeerOpen}
		}
		for _, what := range events {
			cfg.Notify(client.PeerEvent{What: what})
		}
	}
	return spreedPeer{p}, nil
}

func (spreedPeer) AddCandidate(context.Context, wire.ICE) error { return nil }
func (p spreedPeer) Message(text []byte) error                  { return p.send(wire.Channel, true, text) }
