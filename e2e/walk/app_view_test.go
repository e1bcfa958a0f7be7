package walk

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
)

// meetingView follows dialects/lobby/page/meetingclient.js.
type meetingView struct {
	*tab
	client      *driver.PageClient
	credentials object
	cookie      string
	self        string
	read        map[string]bool // IDs of chat messages
	groups      map[string]string
	streams     map[string]viewStream
	uplinks     [2]*viewUplink // by bridge.Source
	downlink    *clientPeer
	lines       []viewChat
	group       string
	keptLines   int
	settings    settings
	disabled    bool   // the rule for all microphones applies to this user
	votedIn     string // the ID of a poll
	refusal     string // the latest one
	renaming    []any  // the earlier names and the new one, until the room has confirmed it; see PendingName in retries.js
	renameID    int    // of that request on this connection
}

type viewMember struct {
	ID, Name, Hand, Group string
	Gone, NoScreen        bool
}

type viewStream struct {
	ID, Owner    string
	Audio, Video bridge.TrackState
	Gone         bool
}

type viewChat struct {
	ID, Text, To string
	At           time.Time
	group        string
}

func newMeetingView(t *tab) app {
	return &meetingView{
		tab: t, read: map[string]bool{}, groups: map[string]string{}, streams: map[string]viewStream{}, downlink: t.newClientPeer(),
		cookie:      t.browser.cookie,
		uplinks:     [2]*viewUplink{{}, {}},
		credentials: object{"room": roomName, "name": t.name, "password": t.password, "key": t.browser.key, "visit": rand.Text()},
	}
}

func (v *meetingView) run() {
	const firstDelay = 250 * time.Millisecond
	for delay := time.Duration(0); v.sleep(delay); delay = min(delay*3/2, 2*time.Second) {
		err := v.connect()
		refusal, refused := errors.AsType[*driver.Refused](err)
		switch {
		case err == nil:
			v.credentials["again"], delay = true, firstDelay
		case delay == 0, refused && refusal.Code != "unavailable" && refusal.Code != "closed":
			v.end(err.Error())
		}
	}
}

// connect returns the error of the join, or nil when a connection that has joined ends.
func (v *meetingView) connect() error {
	c, err := fetch(v.tab, func() (*driver.PageClient, error) {
		ws, _, err := v.dialer().DialContext(v.ctx, "ws://"+siteHost+"/lobby/meeting?polls&heartbeat&ownroom", http.Header{"Cookie": {v.cookie}})
		if err != nil {
			return nil, err
		}
		return driver.StartPageClient(ws, func(_ *driver.PageClient, m driver.PageMessage) error {
			v.locked(func() {
				v.apply(m)
				v.muteIfBlocked()
			})
			return nil
		}), nil
	})
	if err != nil {
		return err
	}
	v.client, v.renameID = c, 0
	err = v.request("join", maps.Clone(v.credentials))
	v.await(func() error {
		defer c.Close()
		for open := err == nil; open; {
			ctx, cancel := context.WithTimeout(v.ctx, 10*time.Second)
			_, ended := c.Wait(ctx, func(driver.PageMessage) bool { return false })
			cancel()
			c.Post("ping", nil)
			open = errors.Is(ended, context.DeadlineExceeded)
		}
		return nil
	})
	v.online = false
	return err
}

func (v *meetingView) request(kind string, fields object) error {
	_, err := v.fetchReply(kind, fields)
	return err
}

func (v *meetingView) fetchReply(kind string, fields object) (driver.PageMessage, error) {
	c := v.client
	return fetch(v.tab, func() (driver.PageMessage, error) { return c.Request(v.ctx, kind, fields) })
}

func (v *meetingView) apply(m driver.PageMessage) {
	switch m.Type {
	case "snapshot":
		v.load(m.Data)
	case "receipt":
		v.credentials["receipt"] = m.Data
	case "waiting":
		v.online, v.sends[screen] = false, false
		v.uplinks = [2]*viewUplink{{}, {}}
	case "ended":
		v.end(string(m.Data))
	case "self":
		v.setSelf(decode[viewMember](m.Data))
	case "member":
		v.setMember(decode[viewMember](m.Data), here)
	case "elsewhere":
		v.setMember(decode[viewMember](m.Data), elsewhere)
	case "knock":
		v.setMember(decode[viewMember](m.Data), waiting)
	case "stream":
		v.setStream(decode[viewStream](m.Data))
	case "chat":
		v.showChat(decode[viewChat](m.Data))
	case "notice":
		v.display(decode[viewChat](m.Data).Text)
	case "muted":
		v.turnOff(map[string]device{"audio": microphone, "video": camera}[decode[struct{ Kind string }](m.Data).Kind])
	case "unpublished":
		v.stopSending(map[bool]bridge.Source{true: bridge.Screen, false: bridge.Camera}[decode[struct{ Screen bool }](m.Data).Screen])
	case "chatCleared":
		v.clearChat(v.group, time.Time{})
	case "room":
		v.setRoom(m.Data)
	case "timer":
		timer := decode[*struct{ Over bool }](m.Data)
		v.settings.Timer = timer != nil && !timer.Over
	case "pollStatus":
		if status := decode[object](m.Data); status["voted"] == true {
			v.votedIn = status["id"].(string)
		}
	case "result":
		v.onResult(m.Data)
	case "offer":
		offer := decode[struct{ Peer, SDP string }](m.Data)
		answer, _ := v.downlink.Answer(v.ctx, offer.SDP)
		v.client.Post("answer", object{"peer": offer.Peer, "sdp": answer})
	case "poll":
		poll := decode[struct {
			ID     string
			Over   bool
			Counts []int
		}](m.Data)
		v.poll, v.counts = poll.ID, poll.Counts
		if poll.Over {
			v.poll = ""
		}
	}
}

func (v *meetingView) load(data []byte) {
	at := decode[struct {
		Room    json.RawMessage
		Cleared []struct {
			Group  string
			Before time.Time
		}
		Resumed                      bool
		Self                         viewMember
		Members, Elsewhere, Knocking []viewMember
		Streams                      []viewStream
		Chat                         []viewChat
	}](data)
	v.enter()
	v.poll, v.settings.Timer = "", false
	v.setRoom(at.Room)
	clear(v.streams)
	if v.hand { // lobby.js restores the hand
		v.raiseHand(true)
	}
	v.setSelf(at.Self)
	v.repeatRename(at.Self.Name)
	for where, members := range map[place][]viewMember{here: at.Members, elsewhere: at.Elsewhere, waiting: at.Knocking} {
		for _, m := range members {
			v.setMember(m, where)
		}
	}
	for _, s := range at.Streams {
		v.setStream(s)
	}
	if at.Resumed && len(at.Chat) < v.keptLines {
		v.clearChat(v.group, append(at.Chat, viewChat{})[0].At)
	}
	for _, c := range at.Cleared {
		v.clearChat(c.Group, c.Before)
	}
	for _, line := range at.Chat {
		v.showChat(line)
	}
	v.restoreUplinks(at.Resumed, !at.Self.NoScreen)
}

func (v *meetingView) setRoom(data []byte) {
	room := decode[struct {
		Group       string
		Chat        struct{ Kept int }
		Microphones *struct{ Own bool }
	}](data)
	v.disabled = room.Microphones != nil && room.Microphones.Own
	next := decode[settings](data)
	next.NoMicrophones, next.Timer = room.Microphones != nil, v.settings.Timer
	v.settings, v.group, v.keptLines = next, room.Group, room.Chat.Kept
}

// clearChat removes a room's public lines before a time, or all of them for the zero time.
func (v *meetingView) clearChat(group string, before time.Time) {
	for _, line := range v.lines {
		if line.To == "" && line.group == group && (before.IsZero() || line.At.Before(before)) {
			delete(v.shown, line.Text)
		}
	}
}

func (v *meetingView) setSelf(m viewMember) {
	v.self, v.hand = m.ID, m.Hand != ""
	if m.Name != v.credentials["name"] {
		v.credentials["firstName"] = cmp.Or(v.credentials["firstName"], v.credentials["name"])
		v.credentials["name"] = m.Name
	}
}

// setMember changes one of the page's three lists.
func (v *meetingView) setMember(m viewMember, where place) {
	key := m.ID
	if where != here {
		key += string(where)
	}
	if old := v.people[key].name; !m.Gone && m.Name == "" && old != "" {
		v.flicker = old
	}
	switch {
	case m.ID == v.self:
	case !m.Gone:
		v.people[key], v.groups[key] = entry{m.Name, where, m.Hand != "", v.isAudible(m.ID), !m.NoScreen}, m.Group
	case where != elsewhere || v.groups[key] == m.Group:
		delete(v.people, key)
	}
}

func (v *meetingView) setStream(s viewStream) {
	owner := cmp.Or(v.streams[s.ID].Owner, s.Owner)
	v.streams[s.ID] = s
	if s.Gone {
		delete(v.streams, s.ID)
	}
	v.change(owner, func(e *entry) { e.audible = v.isAudible(owner) })
}

func (v *meetingView) isAudible(id string) bool {
	for _, s := range v.streams {
		if s.Owner == id && s.Audio == bridge.Live {
			return true
		}
	}
	return false
}

func (v *meetingView) showChat(line viewChat) {
	if !v.read[line.ID] {
		v.read[line.ID] = true
		line.group = v.group
		v.lines = append(v.lines, line)
		v.display(line.Text)
	}
}

func (v *meetingView) write(id, text string) error {
	return v.request("say", withOptional(object{"text": text}, "target", id))
}

func withOptional(fields object, key, value string) object {
	if value != "" {
		fields[key] = value
	}
	return fields
}

func (v *meetingView) leave()            { v.client.Post("leave", nil) }
func (v *meetingView) raiseHand(up bool) { v.client.Post("hand", object{"on": up}) }
func (v *meetingView) visit(group string) {
	v.client.Post("visit", withOptional(object{}, "group", group))
}

func (v *meetingView) rename(name string) {
	v.renaming = append(v.renaming, v.credentials["name"], name)
	v.renameID = v.client.Post("rename", object{"name": name})
}

// repeatRename follows each snapshot.
func (v *meetingView) repeatRename(current string) {
	last := len(v.renaming) - 1
	if last < 0 || !slices.Contains(v.renaming[:last], any(current)) {
		v.renaming = nil
		return
	}
	v.renameID = v.client.Post("rename", object{"name": v.renaming[last]})
}

func (v *meetingView) onResult(data []byte) {
	result := decode[struct {
		ID      int
		Message string
	}](data)
	v.refusal = cmp.Or(result.Message, v.refusal)
	if result.ID == v.renameID {
		v.renaming = nil
	}
}

func (v *meetingView) vote(choice int) {
	v.client.Post("vote", withOptional(object{"chosen": []int{choice}}, "activity", v.poll))
}
