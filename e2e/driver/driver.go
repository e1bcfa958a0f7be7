// Package driver provides one interface to the scripted clients of all dialects, so that a scenario is written
// once and runs for every pair of dialects.
//
// A driver connects a dialect's signalling client (dialects/<name>/client) to synthetic devices with real media
// (media/synth), and behaves like the dialect's real clients. ErrUnable and Shows report the features that a
// dialect lacks. The code that drivers share is in base.go.
package driver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// ErrUnable is returned for an operation that the dialect does not support.
var ErrUnable = errors.New("operation not supported by this dialect")

// ErrClosed is returned when the driver is not connected.
var ErrClosed = errors.New("the connection is closed")

// Driver is a scripted client. Its methods may be called from any goroutine. Blocking methods return when their
// context is done.
type Driver interface {
	// Join joins a room and creates it if needed. as selects one of Options.Secrets; NoRole sends none. In a
	// dialect that joins by media, Publish may return the refusal instead.
	Join(ctx context.Context, room string, as bridge.Role) error
	// Publish starts sending the camera and microphone, or the screen.
	Publish(ctx context.Context, src bridge.Source) error
	// Unpublish stops sending a source.
	Unpublish(ctx context.Context, src bridge.Source) error
	// Mute mutes the client's microphone the way the dialect's real clients do.
	Mute(ctx context.Context, on bool) error
	// Say sends a chat message to a participant or, if to is empty, to the room.
	Say(ctx context.Context, to, text string) error
	// Kick removes a participant from the room.
	Kick(ctx context.Context, name string) error
	// Lock locks or unlocks the room.
	Lock(ctx context.Context, on bool) error
	// Leave leaves the room the way the real client does.
	Leave(ctx context.Context) error

	Senses

	// Close drops the connection without leaving, and returns when all of the driver's goroutines have
	// ended.
	Close()
}

// Limiter is a Driver whose clients can limit their video bitrate.
type Limiter interface {
	// Limit sets the maximum bitrate of the client's camera, in bit/s.
	Limit(ctx context.Context, bitrate int) error
}

// Muter is a Driver whose moderators can mute other participants.
type Muter interface {
	// MuteOther mutes or unmutes another participant's microphone.
	MuteOther(ctx context.Context, name string, on bool) error
}

// Chooser is a Driver whose clients can choose a simulcast layer.
type Chooser interface {
	// Choose selects a layer of a participant's camera, from 0 (lowest) to 2 (highest). A negative layer turns the
	// video off.
	Choose(ctx context.Context, name string, layer int) error
}

// Caller is a Driver whose users place calls manually. It accepts every call.
type Caller interface {
	Driver
	// Call calls a participant, or adds it to the running call.
	Call(ctx context.Context, name string) error
	// HangUp ends all calls.
	HangUp(ctx context.Context) error
}

// TrackLister is a Driver that reports its incoming media without knowing the senders.
type TrackLister interface {
	// Tracks returns the statistics of the received tracks. A track may be listed twice.
	Tracks() []synth.Stats
}

// Senses gives access to the media and events that a client receives.
type Senses interface {
	// Hears waits until non-silent audio arrives from a participant.
	Hears(ctx context.Context, name string) error
	// Deaf waits until a participant has been silent for 1.5 s. It fails if the client does not
	// receive that participant's media at all.
	Deaf(ctx context.Context, name string) error
	// Sees waits until a few more complete frames have arrived from a participant's camera or screen, and returns
	// the last one.
	Sees(ctx context.Context, name string, src bridge.Source) (synth.Frame, error)
	// Received returns the statistics of a participant's microphone and camera on the current
	// connection.
	Received(ctx context.Context, name string) (audio, video synth.Stats, err error)
	// Saw waits until the client has received a matching event. Earlier events count.
	Saw(ctx context.Context, s Sight) error
	// SawTimes is Saw for at least n matching events.
	SawTimes(ctx context.Context, s Sight, n int) error
	// Times returns the number of matching events that the client has received.
	Times(ctx context.Context, s Sight) (int, error)
	// Source returns the ID that is embedded in this client's camera and screen frames.
	Source() uint32
	// Shows reports whether the dialect has events of this kind.
	Shows(w What) bool
}

// What is the kind of a Sight.
type What string

// The kinds of Sight.
const (
	Came        What = "joined"         // Who joined, or was already in the room
	Left        What = "left"           // Who left
	Said        What = "said"           // Who sent Text to the room
	Whispered   What = "said privately" // Who sent Text privately to this client
	Captioned   What = "captioned"      // the client has shown Text as a final caption of Who
	Muted       What = "muted"          // Who muted the microphone, or was muted
	Unmuted     What = "unmuted"        // Who unmuted the microphone
	Talks       What = "talked"         // Who started talking
	ScreenOn    What = "screen started" // Who started sharing a screen
	ScreenOff   What = "screen stopped" // Who stopped sharing a screen
	Locked      What = "locked"         // the room was locked
	ThrownOut   What = "kicked"         // this client was kicked
	Gone        What = "disconnected"   // the connection to the server closed
	Renegotiate What = "renegotiated"   // the media of Who was negotiated or renegotiated
)

// Sight is a room event that a client received, in the same form for all dialects. Who is a participant's name. In
// a pattern, an empty Who or Text matches any value.
type Sight struct {
	What      What
	Who, Text string
}

const anyParticipant = "any participant"

// String returns the sight in words.
func (s Sight) String() string {
	out := s.Who
	if out == "" {
		out = anyParticipant
	}
	out += " " + string(s.What)
	if s.Text != "" {
		out += fmt.Sprintf(" %q", s.Text)
	}
	return out
}

func (s Sight) matches(got Sight) bool {
	return s.What == got.What && (s.Who == "" || s.Who == got.Who) && (s.Text == "" || s.Text == got.Text)
}

// Refused is the error of a join that the server has refused.
type Refused struct {
	Code string // status or error code as sent on the wire
	Err  error
}

// Error implements error.
func (r *Refused) Error() string { return "refused with " + r.Code }

// Unwrap returns the error of the dialect's client.
func (r *Refused) Unwrap() error { return r.Err }

// Options configures a driver.
type Options struct {
	Addr    string // host and port of a listener that serves the dialect
	Path    string // prefix of the dialect's paths, such as "/ahoy"; empty if it owns the root
	Name    string // the user's name
	Secrets map[bridge.Role]string
	// Invite is an invitation code for the meeting view or k3k, and Cookie is the meeting view's Cookie header; both optional.
	Invite, Cookie string
	// LoginPassword is the password of the account Name in NkMEDIA and asn; empty: one that only development mode accepts.
	LoginPassword string
	// APIKey and APISecret sign the tokens of a LiveKit client; empty: those of development mode.
	APIKey, APISecret string
	// Habit selects one of Dialect.Habits by name; empty: the default client.
	Habit string
	// Dial opens signalling connections to Addr; nil means plain TCP.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// DialMedia replaces Dial for the LiveKit connection of OpenTalkLiveKit; it may be nil.
	DialMedia func(ctx context.Context, network, addr string) (net.Conn, error)
	// Media configures the synthetic devices. The driver adds the dialect's handling of SDP and ICE candidates.
	Media synth.Config
}

// Dialect describes a dialect's features and creates its drivers.
type Dialect struct {
	Name string
	New  func(o Options) Driver
	// Variant names the client if it is not the dialect's default one.
	Variant string
	// Refusals maps each error code to the dialect's Refused.Code for it.
	Refusals map[bridge.Code]string
	// Habits are the other real clients that the driver can imitate.
	Habits []Habit
	// PrivateChat means that its clients can send private messages.
	PrivateChat bool
	// CanKick means that its clients can kick.
	CanKick bool
	// LocksBySecret means that its clients lock a room by setting a secret.
	LocksBySecret bool
	// NoLock means that its clients cannot lock a room.
	NoLock bool
	// NoChat means that its clients can neither send nor receive chat messages.
	NoChat bool
	// NoScreen means that its clients cannot share a screen.
	NoScreen bool
	// JoinsByMedia means that its clients are in the room only while they send or receive media.
	JoinsByMedia bool
	// JoinsByToken means that its clients join with a signed token, which bypasses the room's secrets.
	JoinsByToken bool
	// LongestMessage is the number of bytes of a chat message that the dialect forwards; 0 means that only the
	// frame size limits it.
	LongestMessage int
}

// Habit is another real client of a dialect, with its own quirks.
type Habit struct {
	Name string
	// WaitsToBeCalled means that this client does not initiate calls to other clients of its dialect.
	WaitsToBeCalled bool
}

// Dialects returns all dialects that have a driver, sorted by name.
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

// Clients returns Dialects and then the meeting view, which has no section in the configuration.
func Clients() []Dialect { return append(Dialects(), pageDialect()) }

// Names returns the names of Dialects. A test that skips some gives its reason in a comment.
func Names(skip ...string) (names []string) {
	for _, d := range Dialects() {
		if !slices.Contains(skip, d.Name) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Lookup returns one of Clients by name.
func Lookup(name string) (Dialect, bool) {
	all := Clients()
	i := slices.IndexFunc(all, func(d Dialect) bool { return d.Name == name })
	if i < 0 {
		return Dialect{}, false
	}
	return all[i], true
}
