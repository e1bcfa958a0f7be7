// Package driver puts one interface in front of the scripted clients of all dialects, so that a
// scenario is written once and runs for every pair of them.
//
// A driver connects a dialect's signalling client (dialects/<name>/client) to synthetic devices
// with real media (media/mediatest), and behaves as the dialect's real clients do. ErrUnable and
// Shows tell what a dialect cannot do or show. The part that drivers share is in base.go.
package driver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"dragoman/bridge"
	"dragoman/media/mediatest"
)

// ErrUnable is what a driver answers when its dialect has no such thing.
var ErrUnable = errors.New("this dialect has no way to do that")

// ErrClosed is what a driver answers when its connection is over.
var ErrClosed = errors.New("the connection is closed")

// Driver is a scripted client. Its methods may be called from any goroutine;
// those that wait end with their context.
type Driver interface {
	// Join joins a room, and creates it if needed. as selects one of Options.Secrets; NoRole gives
	// none. In a dialect that joins by media, the refusal may come from Publish instead.
	Join(ctx context.Context, room string, as bridge.Role) error
	// Publish begins to send the camera with its microphone, or the screen.
	Publish(ctx context.Context, src bridge.Source) error
	// Unpublish ends what Publish began.
	Unpublish(ctx context.Context, src bridge.Source) error
	// Mute silences the own microphone, the way clients of the dialect do.
	Mute(ctx context.Context, on bool) error
	// Say sends a chat message to a participant or, if to is empty, to the room.
	Say(ctx context.Context, to, text string) error
	// Kick throws somebody out.
	Kick(ctx context.Context, name string) error
	// Lock locks or unlocks the room.
	Lock(ctx context.Context, on bool) error
	// Leave leaves as a user of the real client does.
	Leave(ctx context.Context) error

	Senses

	// Close drops the connection without leaving, and returns when all of the driver's goroutines have
	// ended.
	Close()
}

// Limiter is a Driver whose clients can say how much video they may send.
type Limiter interface {
	// Limit bounds the own camera, in bit/s.
	Limit(ctx context.Context, bitrate int) error
}

// Muter is a Driver whose clients can mute others, where they moderate.
type Muter interface {
	// MuteOther silences somebody else's microphone, or lets it go again.
	MuteOther(ctx context.Context, name string, on bool) error
}

// Chooser is a Driver whose clients can choose a simulcast layer.
type Chooser interface {
	// Choose asks for a layer of somebody's camera, 0 for the lowest, 2 for the best; less
	// than 0: no picture at all.
	Choose(ctx context.Context, name string, layer int) error
}

// Senses is what a client perceives.
type Senses interface {
	// Hears waits until sound comes from a participant that is not silence.
	Hears(ctx context.Context, name string) error
	// Deaf waits until a participant has been silent for 1.5 s. It fails if the client does not
	// receive that participant's media at all.
	Deaf(ctx context.Context, name string) error
	// Sees waits until a few more whole frames have come from a participant's
	// camera or screen, and returns the last one.
	Sees(ctx context.Context, name string, src bridge.Source) (mediatest.Frame, error)
	// Received returns the statistics of a participant's microphone and camera on the current
	// connection.
	Received(ctx context.Context, name string) (audio, video mediatest.Stats, err error)
	// Saw waits until the client has got a matching event. Earlier events count.
	Saw(ctx context.Context, s Sight) error
	// Times returns how many matching events the client has got.
	Times(ctx context.Context, s Sight) (int, error)
	// Source is the number that the frames of the own camera and screen carry.
	Source() uint32
	// Shows reports whether the dialect has events of this kind.
	Shows(w What) bool
}

// What is the kind of a Sight.
type What string

// The kinds of Sight.
const (
	Came        What = "came"         // Who is in the room
	Left        What = "left"         // Who is not any more
	Said        What = "said"         // Who said Text to all
	Whispered   What = "whispered"    // Who said Text to oneself
	Muted       What = "muted"        // Who muted the microphone, or was muted
	Unmuted     What = "unmuted"      // and no longer
	Talks       What = "talks"        // Who begins to talk
	ScreenOn    What = "screen on"    // Who shares a screen
	ScreenOff   What = "screen off"   // and no longer
	Locked      What = "locked"       // nobody comes in any more
	ThrownOut   What = "thrown out"   // oneself
	Gone        What = "gone"         // the connection to the server
	Renegotiate What = "renegotiated" // the media of Who was set up, once more or for the first time
)

// Sight is a room event as a client has seen it, in the same form for all dialects. Who is a
// participant's name. In a pattern, an empty Who or Text matches any.
type Sight struct {
	What      What
	Who, Text string
}

// String returns the sight in words.
func (s Sight) String() string {
	out := s.Who
	if out == "" {
		out = "somebody"
	}
	out += " " + string(s.What)
	if s.Text != "" {
		out += fmt.Sprintf(" %q", s.Text)
	}
	return out
}

func (s Sight) matches(told Sight) bool {
	return s.What == told.What && (s.Who == "" || s.Who == told.Who) && (s.Text == "" || s.Text == told.Text)
}

// Refused is the error of a join that the server has refused.
type Refused struct {
	Code string // status or error code as it stands on the wire
	Err  error
}

// Error implements error.
func (r *Refused) Error() string { return "refused with " + r.Code }

// Unwrap returns the error of the dialect's client.
func (r *Refused) Unwrap() error { return r.Err }

// Options is what a driver needs to know.
type Options struct {
	Addr    string // host and port of a listener where the dialect is to be reached
	Path    string // before the dialect's own paths: "/ahoy"; empty: the dialect owns the root
	Name    string // of the user
	Secrets map[bridge.Role]string
	// Habit selects one of Dialect.Habits by name; empty: the default client.
	Habit string
	// Dial opens connections to Addr for the signalling; nil: over TCP.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Media is what the devices are like. What the dialect's clients do to
	// descriptions and candidates is set by the driver.
	Media mediatest.Config
}

// Dialect makes drivers of one dialect.
type Dialect struct {
	Name string
	New  func(o Options) Driver
	// Refusals are the codes with which the dialect refuses, as Refused.Code has
	// them.
	Refusals map[bridge.Code]string
	// Habits are the other real clients that the driver can imitate.
	Habits []Habit
	// PrivateChat says that its clients can send private messages.
	PrivateChat bool
	// CanKick says that its clients can kick.
	CanKick bool
	// LocksBySecret says that its clients lock a room by setting a secret.
	LocksBySecret bool
	// NoLock says that its clients cannot lock a room.
	NoLock bool
	// NoChat says that its clients can neither write nor read.
	NoChat bool
	// NoScreen says that its clients cannot share a screen.
	NoScreen bool
	// JoinsByMedia says that its clients are in the room only while they send or receive.
	JoinsByMedia bool
	// JoinsByToken says that its clients come with a signed invitation, which opens a room whatever
	// its secrets are.
	JoinsByToken bool
	// LongestMessage is how much of a chat message the dialect passes on, in bytes;
	// 0: any that a frame has room for.
	LongestMessage int
}

// Habit is another real client of a dialect, with its own quirks.
type Habit struct {
	Name string
	// WaitsToBeCalled says that such a client does not call others of its own dialect by
	// itself.
	WaitsToBeCalled bool
}

// Dialects returns all dialects that there are drivers for, by name.
func Dialects() []Dialect {
	all := []Dialect{ahoyDialect(), asnDialect(), k3kDialect(), livekitDialect(), nkmediaDialect(), spreedDialect()}
	slices.SortFunc(all, func(a, b Dialect) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	return all
}

// Lookup returns a dialect by name.
func Lookup(name string) (Dialect, bool) {
	all := Dialects()
	i := slices.IndexFunc(all, func(d Dialect) bool { return d.Name == name })
	if i < 0 {
		return Dialect{}, false
	}
	return all[i], true
}
