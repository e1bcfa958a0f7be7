package dragomantest

import (
	"context"
	"fmt"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/driver"
)

// Kind is the kind of an [Event].
type Kind string

// The kinds of events. A protocol that has no message for a notice, such as a raised hand, may deliver it as chat.
const (
	Joined        Kind = "joined"         // Name joined, or was already in the room
	Left          Kind = "left"           // Name left
	Said          Kind = "said"           // Name sent Text to the room
	SaidPrivately Kind = "said privately" // Name sent Text to this client
	Captioned     Kind = "captioned"      // Text is a final caption of Name
	Muted         Kind = "muted"          // Name muted the microphone, or was muted
	Unmuted       Kind = "unmuted"        // Name unmuted the microphone
	Talked        Kind = "talked"         // Name started talking
	ScreenStarted Kind = "screen started" // Name started sharing a screen
	ScreenStopped Kind = "screen stopped" // Name stopped sharing a screen
	Locked        Kind = "locked"         // the room was locked
	Kicked        Kind = "kicked"         // this client was kicked
	Disconnected  Kind = "disconnected"   // the node closed this client's connection
)

var driverKinds = map[Kind]driver.What{
	Joined: driver.Came, Left: driver.Left, Said: driver.Said, SaidPrivately: driver.Whispered, Captioned: driver.Captioned,
	Muted: driver.Muted, Unmuted: driver.Unmuted, Talked: driver.Talks, ScreenStarted: driver.ScreenOn, ScreenStopped: driver.ScreenOff,
	Locked: driver.Locked, Kicked: driver.ThrownOut, Disconnected: driver.Gone,
}

// Event is a pattern for the events that a client receives, in the same form for all protocols.
type Event struct {
	Kind Kind
	Name string // of the participant concerned; empty matches any
	Text string // empty matches any
}

func (e Event) sight() driver.Sight {
	return driver.Sight{What: driverKinds[e.Kind], Who: e.Name, Text: e.Text}
}

// Receives reports whether the client's protocol has events of a kind.
func (c *Client) Receives(k Kind) bool {
	what, known := driverKinds[k]
	return known && c.driver.Shows(what)
}

// WaitFor waits until the client has received a matching event, also before the call. A second call with the same pattern
// waits for a second event. A failure lists the last events that the client has received.
func (c *Client) WaitFor(t testing.TB, e Event) {
	t.Helper()
	c.mu.Lock()
	c.awaited[e]++
	n := c.awaited[e]
	c.mu.Unlock()
	what := fmt.Sprintf("expect the event %q", e.Kind)
	if n > 1 {
		what += fmt.Sprintf(" %d times", n)
	}
	c.runIf(t, c.Receives(e.Kind), what, func(ctx context.Context) error { return c.driver.SawTimes(ctx, e.sight(), n) })
}

// Count returns the number of matching events that the client has received. To check that an event is absent, first wait
// for a later one.
func (c *Client) Count(t testing.TB, e Event) (n int) {
	t.Helper()
	c.runIf(t, c.Receives(e.Kind), fmt.Sprintf("count the event %q", e.Kind), func(ctx context.Context) (err error) {
		n, err = c.driver.Times(ctx, e.sight())
		return err
	})
	return n
}

// WaitForHand waits until the client shows a participant's hand as up, or as down.
func (c *Client) WaitForHand(t testing.TB, name string, up bool) {
	t.Helper()
	what := "expect the hand of " + name + " to be down, not up"
	if up {
		what = "expect the hand of " + name + " to be up, not down"
	}
	d, _ := c.driver.(driver.HandWatcher)
	c.runIf(t, c.Can.WaitForHand, what, func(ctx context.Context) error { return d.SeesHand(ctx, name, up) })
}

// WaitForAudio waits until new audio that is not silent arrives from a participant.
func (c *Client) WaitForAudio(t testing.TB, name string) {
	t.Helper()
	c.run(t, "expect audio from "+name, func(ctx context.Context) error { return c.driver.Hears(ctx, name) })
}

// WaitForSilence waits until a participant has been silent for 1.5 s. It fails if the client is not subscribed to that
// participant.
func (c *Client) WaitForSilence(t testing.TB, name string) {
	t.Helper()
	c.run(t, "expect silence from "+name, func(ctx context.Context) error { return c.driver.Deaf(ctx, name) })
}

// WaitForVideo waits until new frames arrive from a participant's camera.
func (c *Client) WaitForVideo(t testing.TB, name string) {
	t.Helper()
	c.waitForFrames(t, "expect video from "+name, name, bridge.Camera)
}

// WaitForScreen waits until new frames arrive from a participant's screen.
func (c *Client) WaitForScreen(t testing.TB, name string) {
	t.Helper()
	c.waitForFrames(t, "expect the screen of "+name, name, bridge.Screen)
}

func (c *Client) waitForFrames(t testing.TB, what, name string, src bridge.Source) {
	t.Helper()
	c.run(t, what, func(ctx context.Context) error {
		_, err := c.driver.Sees(ctx, name, src)
		return err
	})
}

// WaitForMedia waits until each client receives the audio and video of all others that are not ReceiveOnly. A failure has a
// table of the media that each client has received.
func WaitForMedia(t testing.TB, clients ...*Client) {
	t.Helper()
	var receivers, senders []driver.Member
	for _, c := range clients {
		m := driver.Member{Driver: c.driver, Name: c.Name, Dialect: string(c.Protocol)}
		receivers = append(receivers, m)
		if !c.receiveOnly {
			senders = append(senders, m)
		}
	}
	if len(receivers) < 2 || len(senders) == 0 {
		t.Fatal("WaitForMedia needs at least two clients, of which one sends media")
	}
	clients[0].node.run(t, "expect audio and video", func(ctx context.Context) error {
		matrix := driver.Look(ctx, receivers, senders)
		if err := matrix.Err(); err != nil {
			return fmt.Errorf("%w\n%s, !: missing", err, matrix)
		}
		return nil
	})
}
