package dragomantest

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/driver"
)

// Client is a participant of a room. It behaves like its protocol's real clients, and is safe for concurrent use.
//
// Some protocols do not confirm an action, or do not report its refusal. Check an action by waiting for its effect at
// another client.
type Client struct {
	Name     string
	Protocol Protocol
	Can      Features

	node        *Node
	driver      driver.Driver
	receiveOnly bool
	disconnect  sync.Once

	mu      sync.Mutex
	awaited map[Event]int // the number of calls of WaitFor
}

// Features lists the methods of [Client] that only some protocols support. An unsupported method fails the test.
// [Client.Receives] reports the supported events.
type Features struct {
	Say         bool
	SayTo       bool
	ShareScreen bool
	RaiseHand   bool
	WaitForHand bool
	MuteOther   bool
	Kick        bool
	Lock        bool
}

func featuresOf(dialect driver.Dialect, d driver.Driver) Features {
	f := Features{Say: !dialect.NoChat, SayTo: dialect.PrivateChat, ShareScreen: !dialect.NoScreen, Kick: dialect.CanKick, Lock: !dialect.NoLock}
	_, f.RaiseHand = d.(driver.HandRaiser)
	_, f.WaitForHand = d.(driver.HandWatcher)
	_, f.MuteOther = d.(driver.Muter)
	return f
}

// Say sends a chat message to the room.
func (c *Client) Say(t testing.TB, text string) {
	t.Helper()
	c.runIf(t, c.Can.Say, "send a chat message", func(ctx context.Context) error { return c.driver.Say(ctx, "", text) })
}

// SayTo sends a private chat message to a participant.
func (c *Client) SayTo(t testing.TB, name, text string) {
	t.Helper()
	if name == "" { // the driver would send it to the room
		t.Fatalf("%s (%s): send a private message: the recipient's name is empty", c.Name, c.Protocol)
	}
	c.runIf(t, c.Can.SayTo, "send a private message to "+name, func(ctx context.Context) error { return c.driver.Say(ctx, name, text) })
}

// Mute mutes or unmutes the client's microphone.
func (c *Client) Mute(t testing.TB, on bool) {
	t.Helper()
	c.run(t, "mute or unmute", func(ctx context.Context) error { return c.driver.Mute(ctx, on) })
}

// ShareScreen starts or stops sharing a synthetic screen.
func (c *Client) ShareScreen(t testing.TB, on bool) {
	t.Helper()
	c.runIf(t, c.Can.ShareScreen, "start or stop a screen share", func(ctx context.Context) error {
		if on {
			return c.driver.Publish(ctx, bridge.Screen)
		}
		return c.driver.Unpublish(ctx, bridge.Screen)
	})
}

// RaiseHand raises or lowers the client's hand.
func (c *Client) RaiseHand(t testing.TB, up bool) {
	t.Helper()
	d, _ := c.driver.(driver.HandRaiser)
	c.runIf(t, c.Can.RaiseHand, "raise or lower a hand", func(ctx context.Context) error { return d.RaiseHand(ctx, up) })
}

// MuteOther mutes a participant's microphone. The client must be a moderator; a LiveKit client uses the API key instead.
func (c *Client) MuteOther(t testing.TB, name string) {
	t.Helper()
	d, _ := c.driver.(driver.Muter)
	c.runIf(t, c.Can.MuteOther, "mute "+name, func(ctx context.Context) error { return d.MuteOther(ctx, name, true) })
}

// Kick removes a participant from the room. The client must be a moderator; a LiveKit client uses the API key instead.
func (c *Client) Kick(t testing.TB, name string) {
	t.Helper()
	c.runIf(t, c.Can.Kick, "kick "+name, func(ctx context.Context) error { return c.driver.Kick(ctx, name) })
}

// Lock locks or unlocks the room. The client must be a moderator. A Spreed client sets or clears a PIN.
func (c *Client) Lock(t testing.TB, on bool) {
	t.Helper()
	c.runIf(t, c.Can.Lock, "lock or unlock the room", func(ctx context.Context) error { return c.driver.Lock(ctx, on) })
}

// Leave leaves the room, and disconnects.
func (c *Client) Leave(t testing.TB) {
	t.Helper()
	c.run(t, "leave", c.driver.Leave)
	c.Disconnect()
}

// Disconnect drops the client's connections without leaving; only a LiveKit client leaves. Further calls do nothing.
func (c *Client) Disconnect() { c.disconnect.Do(c.driver.Close) }

func (c *Client) run(t testing.TB, what string, f func(ctx context.Context) error) {
	t.Helper()
	c.node.run(t, fmt.Sprintf("%s (%s): %s", c.Name, c.Protocol, what), f)
}

func (c *Client) runIf(t testing.TB, supported bool, what string, f func(ctx context.Context) error) {
	t.Helper()
	if !supported {
		t.Fatalf("%s (%s): %s: the protocol does not support this; see Client.Can and Client.Receives", c.Name, c.Protocol, what)
	}
	c.run(t, what, f)
}
