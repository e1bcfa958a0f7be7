package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/spreed/wire"
)

// ErrNobody is returned if no participant in the room has the given name.
var ErrNobody = errors.New("no participant in the room has that name")

// Join joins a room and leaves the previous one. An empty pin is not sent. If the room turns out to have no PIN,
// the client retries without one, as the web client does. An Error from the server is returned as a *Refused.
func (c *Client) Join(ctx context.Context, name, pin string) error {
	hello := &wire.Hello{Version: "0.29.7", Ua: c.cfg.Ua, Name: name}
	if pin != "" {
		hello.Credentials = &wire.Credentials{PIN: pin}
	}
	doc, err := c.request(ctx, wire.Request{Type: wire.TypeHello, Hello: hello})
	if r, ok := errors.AsType[*Refused](err); ok && r.Code == "authorization_not_required" {
		return c.Join(ctx, name, "")
	}
	if err != nil {
		return err
	}
	var w wire.Welcome
	if err := json.Unmarshal(doc, &w); err != nil {
		return fmt.Errorf("decode Welcome: %w", err)
	}
	return c.loop.Do(ctx, func() { // after onWelcome
		if c.room != nil {
			c.room.pin = pin
		}
	})
}

// onWelcome stores the room of a Welcome. It runs in the loop, so that the room is set and the name is sent
// before a Conference document that follows immediately.
func (c *Client) onWelcome(doc []byte) {
	var w wire.Welcome
	if json.Unmarshal(doc, &w) != nil {
		return
	}
	if c.room == nil || c.room.kind != w.Room.Type || c.room.name != w.Room.Name {
		// The Byes for the old room are sent after the Hello for the new one (PROTOCOL.md 12.1).
		c.hangUpAll("")
		c.room = &room{kind: w.Room.Type, name: w.Room.Name}
	}
	c.room.users = map[string]wire.User{}
	for _, u := range w.Users {
		c.room.users[u.ID] = u
	}
	c.record(Entry{Kind: "welcome", Text: w.Room.Type + ":" + w.Room.Name, Doc: doc})
	c.sendStatus()
}

func (c *Client) sendStatus() {
	if c.cfg.Name == "" && c.picture == "" {
		return
	}
	status := map[string]any{"displayName": c.cfg.Name, "buddyPicture": nil, "message": nil}
	if c.picture != "" {
		status["buddyPicture"] = c.picture
	}
	inner, err := json.Marshal(status)
	if err == nil {
		c.send(wire.Request{Type: wire.TypeStatus, Status: &wire.StatusUpdate{Type: wire.TypeStatus, Status: inner}})
	}
}

// Rename changes the client's display name.
func (c *Client) Rename(ctx context.Context, name string) error {
	return c.loop.Do(ctx, func() { c.cfg.Name = name; c.sendStatus() })
}

// SetPicture sets the avatar to a data URL or another URL. An empty string removes it.
func (c *Client) SetPicture(ctx context.Context, picture string) error {
	return c.loop.Do(ctx, func() { c.picture = picture; c.sendStatus() })
}

// Leave leaves the room and stays connected.
func (c *Client) Leave(ctx context.Context) error {
	return c.loop.Do(ctx, func() {
		c.hangUpAll("")
		c.send(wire.Request{Type: wire.TypeLeave})
		c.room = nil
	})
}

// Unload simulates closing the page: it sends a Bye to every peer and closes the socket.
func (c *Client) Unload(ctx context.Context) error {
	err := c.loop.Do(ctx, func() { c.hangUpAll("unload") })
	c.Close()
	return err
}

// Say sends a chat message to the room.
func (c *Client) Say(ctx context.Context, text string) error {
	return c.loop.Do(ctx, func() { c.sendChat("", text, c.newMid()) })
}

// Whisper sends a private chat message: on the data channel if there is a call with the recipient, otherwise on
// the WebSocket. It returns the message's Mid.
func (c *Client) Whisper(ctx context.Context, name, text string) (mid string, err error) {
	err = c.withParticipant(ctx, name, func(id string) error {
		mid = c.newMid()
		c.sendChat(id, text, mid)
		return nil
	})
	return mid, err
}

// Type sends a typing indicator to the named participant.
func (c *Client) Type(ctx context.Context, name string, on bool) error {
	state := wire.TypingStop
	if on {
		state = wire.TypingStart
	}
	return c.withParticipant(ctx, name, func(id string) error {
		c.sendMessage(id, &wire.Message{NoEcho: true, Status: &wire.ChatStatus{Typing: state}})
		return nil
	})
}

// Read sends read receipts to the named participant.
func (c *Client) Read(ctx context.Context, name string, mids ...string) error {
	return c.withParticipant(ctx, name, func(id string) error {
		c.sendMessage(id, &wire.Message{NoEcho: true, Status: &wire.ChatStatus{SeenMids: mids}})
		return nil
	})
}

// Lock sets the room's PIN. An empty pin removes it.
func (c *Client) Lock(ctx context.Context, pin string) error {
	var at wire.Room
	if err := c.loop.Do(ctx, func() {
		if c.room != nil {
			at.Name = c.room.name
		}
	}); err != nil {
		return err
	}
	at.Credentials = &wire.Credentials{PIN: pin}
	_, err := c.request(ctx, wire.Request{Type: wire.TypeRoom, Room: &at})
	return err
}

// Users requests the list of sessions in the room.
func (c *Client) Users(ctx context.Context) ([]wire.User, error) {
	doc, err := c.request(ctx, wire.Request{Type: wire.TypeUsers})
	if err != nil {
		return nil, err
	}
	var u wire.Users
	err = json.Unmarshal(doc, &u)
	return u.Users, err
}

// Find asks for the session behind an attestation or a contact token.
func (c *Client) Find(ctx context.Context, kind, token string) ([]wire.User, error) {
	query := &wire.SessionsQuery{Type: wire.TypeSessions, Sessions: &wire.Lookup{Type: kind, Token: token}}
	doc, err := c.request(ctx, wire.Request{Type: wire.TypeSessions, Sessions: query})
	if err != nil {
		return nil, err
	}
	var s wire.Sessions
	err = json.Unmarshal(doc, &s)
	return s.Users, err
}

// Self returns the latest Self document from the server.
func (c *Client) Self(ctx context.Context) (self wire.Self, err error) {
	err = c.loop.Do(ctx, func() { self = c.self })
	return self, err
}

// Reconnect drops the socket as a network failure would, connects with the resume token, and rejoins the same
// room. Calls continue meanwhile.
func (c *Client) Reconnect(ctx context.Context) error {
	var token string
	var at *room
	if err := c.loop.Do(ctx, func() {
		token, at = c.self.Token, c.room
		c.loop.Detach()
	}); err != nil {
		return err
	}
	ws, err := c.dial(ctx, token)
	if err != nil {
		return err
	}
	seen := make(chan struct{})
	if err := c.loop.Do(ctx, func() {
		c.loop.Attach(ws)
		c.selfSeen, c.heard = seen, time.Now()
	}); err != nil {
		ws.Close()
		return err
	}
	if err := c.await(ctx, seen); err != nil || at == nil {
		return err
	}
	return c.Join(ctx, at.name, at.pin)
}

// SendRaw sends a text frame unchanged, for tests with invalid input.
func (c *Client) SendRaw(ctx context.Context, text []byte) error {
	return c.loop.Do(ctx, func() { _ = c.loop.TryWrite(websocket.TextMessage, text) })
}

// withParticipant looks up a participant by name and calls f with its Id in the loop.
func (c *Client) withParticipant(ctx context.Context, name string, f func(id string) error) error {
	var failed error
	err := c.loop.Do(ctx, func() {
		id, ok := c.find(name)
		if !ok {
			failed = fmt.Errorf("%w: %q", ErrNobody, name)
			return
		}
		failed = f(id)
	})
	return errors.Join(err, failed)
}

func (c *Client) find(name string) (id string, ok bool) {
	if c.room == nil {
		return "", false
	}
	if _, ok := c.room.users[name]; ok {
		return name, true
	}
	for _, id := range slices.Sorted(maps.Keys(c.room.users)) {
		if id != c.self.ID && nameIn(c.room.users[id].Status) == name {
			return id, true
		}
	}
	return "", false
}

func (c *Client) nameOf(id string) string {
	if c.room == nil {
		return ""
	}
	return nameIn(c.room.users[id].Status)
}

func nameIn(status json.RawMessage) string {
	var s struct {
		DisplayName string `json:"displayName"`
	}
	_ = json.Unmarshal(status, &s) // a status may be any JSON value
	return s.DisplayName
}

func (c *Client) nextIid() string {
	iid := strconv.Itoa(c.lastIid)
	c.lastIid++
	return iid
}
