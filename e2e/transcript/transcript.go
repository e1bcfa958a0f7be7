// Package transcript is the released API for reading, recording and replaying transcripts. Its types are aliases; the
// comment of each has the command that prints its fields and methods. Use them under the names of this package, because
// the others may move. [dragoman/dialects/transcript] documents the format, and [dragoman/e2e/dragomantest] replays
// transcripts in Go tests.
package transcript

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/record"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/transcript/replay"
)

// The version and limits of the format, and the kinds of differences.
const (
	Version    = transcript.Version
	MaxLine    = transcript.MaxLine
	MaxSteps   = transcript.MaxSteps
	Changed    = transcript.Changed
	Absent     = transcript.Absent
	Additional = transcript.Additional
	Reordered  = transcript.Reordered
	Late       = transcript.Late
)

// The problems that a finding can name.
const (
	Refused    = replay.Refused
	ExtraError = replay.ExtraError
	HangUp     = replay.HangUp
	Duplicate  = replay.Duplicate
	NoMedia    = replay.NoMedia

	ExtraParticipant = replay.ExtraParticipant
	Leak             = replay.Leak
	Promotion        = replay.Promotion
)

// Meeting is the dialect of a transcript whose clients use any dialects. [dragoman/e2e/transcript/media.Try] plays it.
const Meeting = transcript.Meeting

// Escape is equivalent to JavaScript's escape.
// See [transcript.Escape].
func Escape(text string) string { return transcript.Escape(text) }

// Load reads and validates a transcript file.
// See [transcript.Load].
func Load(name string) (*Script, error) { return transcript.Load(name) }

// Meaning summarizes SDP as the object that a $sdp pattern is compared with.
// See [transcript.Meaning].
func Meaning(text string) (map[string]any, error) { return transcript.Meaning(text) }

// Missing returns the wanted types that have no count, sorted.
// See [transcript.Missing].
func Missing(counts map[string]int, want ...string) []string {
	return transcript.Missing(counts, want...)
}

// Read parses and validates a transcript.
// See [transcript.Read].
func Read(r io.Reader) (*Script, error) { return transcript.Read(r) }

// Types counts the sent and expected messages in the transcripts of a directory, by the result of key.
// See [transcript.Types].
func Types(dir string, key func(Spoken) string) (sent, heard map[string]int, err error) {
	return transcript.Types(dir, key)
}

// Unescape reverses Escape for SDP, and returns other text unchanged.
// See [transcript.Unescape].
func Unescape(text string) string { return transcript.Unescape(text) }

// IsTCP reports whether a world's address is tcp://… or tls://….
// See [transport.IsTCP].
func IsTCP(w World) bool { return transport.IsTCP(w) }

// Remote returns the world of a server at an address like "ws://127.0.0.1:8082" or "https://meet.example.org/prefix".
// See [transport.Remote].
func Remote(address string) (World, error) { return transport.Remote(address) }

// RemoteTLS is Remote with a TLS configuration, such as a private CA.
// See [transport.RemoteTLS].
func RemoteTLS(address string, config *tls.Config) (World, error) {
	return transport.RemoteTLS(address, config)
}

// NewRecording starts a transcript in memory.
// See [record.NewTranscriber].
func NewRecording(dialect, title string) *Recording { return record.NewTranscriber(dialect, title) }

// RecordTo starts a transcript that writes each step to a file immediately.
// See [record.ToFile].
func RecordTo(f File, dialect, title string) (*Recording, error) {
	return record.ToFile(f, dialect, title)
}

// Handler returns an in-memory world whose clients reach h. The caller must close it.
// See [replay.Handler].
func Handler(h http.Handler) *Local { return replay.Handler(h) }

// Learn plays a script until runs consecutive runs find no new difference, and marks the values that vary.
// See [replay.Learn].
func Learn(ctx context.Context, s *Script, runs int, play func(context.Context, *Script, Options) *Report) (*Lesson, error) {
	return replay.Learn(ctx, s, runs, play)
}

// Play plays a script in its exact order, and returns the first difference.
// See [replay.Play].
func Play(ctx context.Context, s *Script, w World) error { return replay.Play(ctx, s, w) }

// Try plays a script and reports all differences.
// See [replay.Try]. Unless w is a Settler, it checks only signalling; see [dragoman/e2e/transcript/media.Try].
func Try(ctx context.Context, s *Script, w World, o Options) *Report { return replay.Try(ctx, s, w, o) }
