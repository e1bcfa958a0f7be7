package driver

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
)

// k3kDialect describes k3k. Its clients join with a ticket for an invite, have one peer connection per stream, and
// mute by notifying the server, which stops forwarding (dialects/k3k/PROTOCOL.md 4.5, 5.1, 12.1, 8.3). There is no
// lock.
func k3kDialect() Dialect {
	return Dialect{
		Name: "k3k", New: newK3k, PrivateChat: true, CanKick: true, NoLock: true, LongestMessage: 4096,
		Habits: []Habit{{Name: "mustang"}, {Name: OpenTalkLatest}, {Name: OpenTalkLiveKit}},
		Refusals: map[bridge.Code]string{
			bridge.WrongSecret: "wrong_room_password", bridge.Unauthenticated: "wrong_room_password", bridge.NotFound: "not_found",
			bridge.RoomLocked: "1000", bridge.RoomFull: "join_blocked", bridge.Banned: "banned_from_room",
		},
	}
}

// OpenTalkLatest is the habit of OpenTalk's web frontend 1.22. It needs that version's fields and speaker messages. A
// second Join of the same room reconnects as the page does, with the resumption token and without the password.
const OpenTalkLatest = "opentalk-1.22"

type k3k struct {
	*base[client.Client]

	// The last join. Only Join accesses these.
	room       string
	place      client.Place
	resumption string
}

func newK3k(o Options) Driver {
	k := &k3k{}
	k.base = newBase(o, protocol[client.Client]{(*client.Client).Close, k.history, k.id, k.screen})
	if o.Habit == OpenTalkLiveKit {
		return newOpenTalk(k)
	}
	return k
}

// Join joins the named room as a guest, using its invite.
func (k *k3k) Join(ctx context.Context, room string, as bridge.Role) error {
	rest := client.REST{Base: k.url("http", ""), HTTP: k.httpClient()}
	c, err := k.join(ctx, rest, room, k.o.Secrets[as])
	if r, ok := errors.AsType[*client.Refusal](err); ok {
		return &Refused{Code: r.Code, Err: err}
	}
	if r, ok := errors.AsType[*client.Blocked](err); ok {
		code := "join_blocked"
		if r.Close != 0 {
			code = strconv.Itoa(r.Close)
		}
		return &Refused{Code: code, Err: err}
	}
	if err != nil {
		return err
	}
	if old := k.setClient(c); old != nil {
		old.Close()
	}
	return nil
}

func (k *k3k) join(ctx context.Context, rest client.REST, room, secret string) (*client.Client, error) {
	pass, err := k.requestTicket(ctx, rest, room, secret)
	if err != nil {
		return nil, err
	}
	k.room, k.resumption = room, pass.Resumption
	cfg := client.Config{URL: k.url("ws", "/signaling"), Dialer: k.dialer(), Name: k.o.Name, Peers: k.peer, Web: k.o.Habit != "mustang"}
	if k.o.Habit == OpenTalkLiveKit {
		cfg.Protocol, cfg.LiveKit, cfg.Peers = client.LaterProtocol, true, nil
	}
	if k.o.Habit != OpenTalkLatest {
		return client.Join(ctx, cfg, pass)
	}
	cfg.Protocol, cfg.Latest = client.LaterProtocol, true
	c, err := client.Join(ctx, cfg, pass)
	if err == nil {
		err = c.Act(ctx, "media", "update_speaking_state", map[string]any{"is_speaking": false}) // this ends focus_update
	}
	return c, err
}

func (k *k3k) requestTicket(ctx context.Context, rest client.REST, room, secret string) (pass client.Pass, err error) {
	resumes := k.o.Habit == OpenTalkLatest || k.o.Habit == OpenTalkLiveKit
	if resumes && k.room == room {
		return rest.Resume(ctx, k.place, k.resumption)
	}
	if k.o.Invite != "" {
		k.place = client.Place{Room: room, Invite: k.o.Invite}
	} else if k.place, err = rest.Named(ctx, room); err != nil {
		return pass, err
	}
	return rest.StartInvited(ctx, k.place.Invite, secret, "")
}

// peer creates the client's side of a peer connection. It implements client.Config.Peers.
func (k *k3k) peer(_ context.Context, s client.Session, publish bool) (client.Negotiator, error) {
	p, err := k.newPeer()
	if err != nil {
		return nil, err
	}
	switch {
	case !publish:
		p.attachFeed(s.Who, k3kSources[s.Sort])
	case s.Sort == "screen":
		err = p.PublishScreen()
	default:
		err = p.Publish(true, true)
	}
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

var k3kSources = map[string]bridge.Source{"video": bridge.Camera, "screen": bridge.Screen}

func k3kSort(src bridge.Source) string {
	if src == bridge.Screen {
		return "screen"
	}
	return "video"
}

func (k *k3k) Publish(ctx context.Context, src bridge.Source) error {
	return k.with(func(c *client.Client) error {
		return c.Publish(ctx, k3kSort(src), client.State{Audio: src == bridge.Camera, Video: true})
	})
}

func (k *k3k) Unpublish(ctx context.Context, src bridge.Source) error {
	return k.with(func(c *client.Client) error { return c.Unpublish(ctx, k3kSort(src)) })
}

// Mute only notifies the server. The microphone keeps sending, so tests catch a server that still forwards it.
func (k *k3k) Mute(ctx context.Context, on bool) error {
	return k.with(func(c *client.Client) error { return c.SetState(ctx, "video", client.State{Audio: !on, Video: true}) })
}

// MuteOther implements Muter. k3k cannot unmute other participants.
func (k *k3k) MuteOther(ctx context.Context, name string, on bool) error {
	if !on {
		return ErrUnable
	}
	return k.withID(ctx, name, func(c *client.Client, id string) error {
		return c.Act(ctx, "media", "moderator_mute", map[string]any{"targets": []string{id}, "force": true})
	})
}

func (k *k3k) Say(ctx context.Context, to, text string) error {
	c, err := k.joined()
	if err != nil {
		return err
	}
	if to != "" {
		if to, err = k.id(ctx, c, to); err != nil {
			return err
		}
	}
	return c.Say(ctx, to, text)
}

// Record starts a recording of the room. It supports no other action.
func (k *k3k) Record(ctx context.Context, action string) (uri string, err error) {
	if action != "start" {
		return "", ErrUnable
	}
	return "", k.with(func(c *client.Client) error { return c.StartRecording(ctx) })
}

func (k *k3k) Kick(ctx context.Context, name string) error {
	return k.withID(ctx, name, func(c *client.Client, id string) error { return c.Kick(ctx, id) })
}

// Choose implements Chooser (dialects/k3k/PROTOCOL.md 8.4).
func (k *k3k) Choose(ctx context.Context, name string, layer int) error {
	wish := map[string]any{"video": layer >= 0}
	if layer >= 0 {
		wish["substream"] = layer
	}
	return k.withID(ctx, name, func(c *client.Client, id string) error {
		return c.Act(ctx, "media", "configure", map[string]any{"target": id, "media_session_type": "video", "configuration": wish})
	})
}

func (k *k3k) Leave(ctx context.Context) error {
	return k.with(func(c *client.Client) error { return c.Leave(ctx) })
}

func (k *k3k) Shows(w What) bool { return w != Locked && w != Captioned }

func (k *k3k) id(ctx context.Context, c *client.Client, name string) (string, error) {
	return k3kFind(ctx, c, name, func(p k3kPerson) bool { return p.Control.Name == name })
}

// screen finds the participant that shares the screen: its owner, or a second participant that only shares it.
func (k *k3k) screen(ctx context.Context, c *client.Client, name string) (feed, error) {
	owner, err := k.id(ctx, c, name)
	if err != nil {
		return feed{}, err
	}
	id, err := k3kFind(ctx, c, name+screenSuffix, func(p k3kPerson) bool {
		return p.Media.Screen != nil && (p.ID == owner || p.Control.Name == name+screenSuffix)
	})
	return feed{id, bridge.Screen}, err
}

// k3kFind waits until a message describes a participant that matches, and returns the latest.
func k3kFind(ctx context.Context, c *client.Client, name string, match func(k3kPerson) bool) (string, error) {
	return awaitID(ctx, c, name, func(log []client.Message) (id string) {
		for _, m := range log {
			for _, p := range k3kPeople(m) {
				if match(p) {
					id = p.ID
				}
			}
		}
		return id
	})
}

// k3kPerson is a participant as it appears in messages.
type k3kPerson = client.Person

// k3kPeople returns the participants that a message describes.
func k3kPeople(m client.Message) []k3kPerson {
	if m.Namespace != "control" || m.Raw == nil {
		return nil
	}
	switch m.Name {
	case "join_success":
		var all struct{ Participants []k3kPerson }
		if json.Unmarshal(m.Raw, &all) == nil {
			return all.Participants
		}
	case "joined", "update":
		var p k3kPerson
		if json.Unmarshal(m.Raw, &p) == nil {
			return []k3kPerson{p}
		}
	}
	return nil
}

func (k *k3k) history(c *client.Client) history {
	return logHistory[client.Message]{c, func(ctx context.Context, log []client.Message) [][]Sight {
		self, _ := c.Self(ctx)
		return k3kHistory(log, self.ID, k.o.Name)
	}}
}

func k3kHistory(log []client.Message, ownID, ownName string) [][]Sight {
	all := make([][]Sight, len(log))
	known := map[string]k3kPerson{} // latest state by ID
	left := map[string]bool{}       // names
	for i, m := range log {
		for _, p := range k3kPeople(m) {
			if m.Name == "joined" && left[p.Control.Name] { // a participant keeps its ID during a partition
				delete(known, p.ID)
			}
			all[i] = append(all[i], k3kChanges(known[p.ID], p)...)
			known[p.ID] = p
		}
		if f := k3kSights[m.Name]; f != nil {
			all[i] = append(all[i], f(k3kMessage{m, ownID, ownName, func(id string) string { return known[id].Control.Name }})...)
		}
		for _, s := range all[i] {
			left[s.Who] = left[s.Who] || s.What == Left
		}
	}
	return all
}

// k3kChanges returns the changes in a participant's state as sights.
func k3kChanges(old, p k3kPerson) (all []Sight) {
	who := p.Control.Name
	if who != "" && old.Control.Name == "" && p.Control.LeftAt == nil { // some participants get a name only after joining
		all = append(all, Sight{What: Came, Who: who})
	}
	if v, before := p.Media.Video, old.Media.Video; v != nil && before != nil && v.Audio != before.Audio {
		what := Muted
		if v.Audio {
			what = Unmuted
		}
		all = append(all, Sight{What: what, Who: who})
	}
	if on := p.Media.Screen != nil; on != (old.Media.Screen != nil) {
		what := ScreenOff
		if on {
			what = ScreenOn
		}
		all = append(all, Sight{What: what, Who: k3kOwner(who)})
	}
	return all
}

// k3kOwner returns the name of the participant whose screen a member shares.
func k3kOwner(name string) string {
	return strings.TrimSuffix(name, screenSuffix)
}

// k3kMessage is a message with the context needed to interpret it.
type k3kMessage struct {
	client.Message
	self, own string              // the client's own ID and name
	name      func(string) string // returns a participant's name by ID
}

// k3kSights translates each message type into sights.
var k3kSights = map[string]func(m k3kMessage) []Sight{
	"left": func(m k3kMessage) []Sight {
		var p struct{ ID string }
		if json.Unmarshal(m.Raw, &p) != nil || m.Namespace != "control" {
			return nil
		}
		return []Sight{{What: Left, Who: m.name(p.ID)}, {What: ScreenOff, Who: k3kOwner(m.name(p.ID))}}
	},
	"message_sent": func(m k3kMessage) []Sight {
		switch {
		case m.Source == m.self: // the echo of the client's own message
			return nil
		case m.Scope == "private":
			return []Sight{{What: Whispered, Who: m.name(m.Source), Text: m.Content}}
		}
		return []Sight{{What: Said, Who: m.name(m.Source), Text: m.Content}}
	},
	"focus_update": func(m k3kMessage) []Sight {
		if m.name(m.Focus) == "" {
			return nil
		}
		return []Sight{{What: Talks, Who: m.name(m.Focus)}}
	},
	"speaker_updated": func(m k3kMessage) []Sight {
		var p struct {
			Participant string
			Speaking    bool `json:"is_speaking"`
		}
		if json.Unmarshal(m.Raw, &p) != nil || !p.Speaking || m.name(p.Participant) == "" {
			return nil
		}
		return []Sight{{What: Talks, Who: m.name(p.Participant)}}
	},
	"sdp_offer":         func(m k3kMessage) []Sight { return []Sight{{What: Renegotiate, Who: m.name(m.Source)}} },
	"request_mute":      func(m k3kMessage) []Sight { return []Sight{{What: Muted, Who: m.own}} },
	"kicked":            func(k3kMessage) []Sight { return []Sight{{What: ThrownOut}} },
	"banned":            func(k3kMessage) []Sight { return []Sight{{What: ThrownOut}} },
	client.Disconnected: func(k3kMessage) []Sight { return []Sight{{What: Gone}} },
}

// DisableChat disables the room's chat, and waits for the announcement.
func (k *k3k) DisableChat(ctx context.Context) error {
	return k.with(func(c *client.Client) error {
		if err := c.Act(ctx, "chat", "disable_chat", nil); err != nil {
			return err
		}
		_, err := c.Wait(ctx, func(m client.Message) bool { return m.Name == "chat_disabled" })
		return err
	})
}
