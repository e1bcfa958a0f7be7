// Package transcript is the released API for reading, recording and replaying transcripts. It only forwards to the
// packages that implement them. [dragoman/dialects/transcript] documents the format.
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

type (
	// Admin is [replay.Admin].
	Admin = replay.Admin
	// Credential is [transcript.Credential].
	Credential = transcript.Credential
	// Room is [transcript.Room].
	Room = transcript.Room
	// Codec is [transcript.Codec].
	Codec = transcript.Codec
	// Difference is [transcript.Difference].
	Difference = transcript.Difference
	// Duration is [transcript.Duration].
	Duration = transcript.Duration
	// Expect is [transcript.Expect].
	Expect = transcript.Expect
	// Header is [transcript.Header].
	Header = transcript.Header
	// Kind is [transcript.Kind].
	Kind = transcript.Kind
	// Redactor is [transcript.Redactor].
	Redactor = transcript.Redactor
	// Script is [transcript.Script].
	Script = transcript.Script
	// Spoken is [transcript.Spoken].
	Spoken = transcript.Spoken
	// Step is [transcript.Step].
	Step = transcript.Step
	// Value is [transcript.Value].
	Value = transcript.Value
	// Wish is [transcript.Wish].
	Wish = transcript.Wish
	// Feed is [record.Feed].
	Feed = record.Feed
	// File is [record.File].
	File = record.File
	// Recording is [record.Transcriber].
	Recording = record.Transcriber
	// Cluster is [replay.Cluster].
	Cluster = replay.Cluster
	// Coder is [replay.Coder].
	Coder = replay.Coder
	// Failure is [replay.Failure].
	Failure = replay.Failure
	// Finding is [replay.Finding].
	Finding = replay.Finding
	// Lesson is [replay.Lesson].
	Lesson = replay.Lesson
	// Local is [replay.Local].
	Local = replay.Local
	// Options is [replay.Options].
	Options = replay.Options
	// Problem is [replay.Problem].
	Problem = replay.Problem
	// Report is [replay.Report].
	Report = replay.Report
	// Settler is [replay.Settler].
	Settler = replay.Settler
	// Stage is [replay.Stage].
	Stage = replay.Stage
	// World is [replay.World].
	World = replay.World
)

// Escape calls [transcript.Escape].
func Escape(text string) string { return transcript.Escape(text) }

// Load calls [transcript.Load].
func Load(name string) (*Script, error) { return transcript.Load(name) }

// Meaning calls [transcript.Meaning].
func Meaning(text string) (map[string]any, error) { return transcript.Meaning(text) }

// Missing calls [transcript.Missing].
func Missing(counts map[string]int, want ...string) []string {
	return transcript.Missing(counts, want...)
}

// Read calls [transcript.Read].
func Read(r io.Reader) (*Script, error) { return transcript.Read(r) }

// Types calls [transcript.Types].
func Types(dir string, key func(Spoken) string) (sent, heard map[string]int, err error) {
	return transcript.Types(dir, key)
}

// Unescape calls [transcript.Unescape].
func Unescape(text string) string { return transcript.Unescape(text) }

// IsTCP calls [transport.IsTCP].
func IsTCP(w World) bool { return transport.IsTCP(w) }

// Remote calls [transport.Remote].
func Remote(address string) (World, error) { return transport.Remote(address) }

// RemoteTLS calls [transport.RemoteTLS].
func RemoteTLS(address string, config *tls.Config) (World, error) {
	return transport.RemoteTLS(address, config)
}

// NewRecording calls [record.NewTranscriber].
func NewRecording(dialect, title string) *Recording { return record.NewTranscriber(dialect, title) }

// RecordTo calls [record.ToFile].
func RecordTo(f File, dialect, title string) (*Recording, error) {
	return record.ToFile(f, dialect, title)
}

// Handler calls [replay.Handler].
func Handler(h http.Handler) *Local { return replay.Handler(h) }

// Learn calls [replay.Learn].
func Learn(ctx context.Context, s *Script, runs int, play func(context.Context, *Script, Options) *Report) (*Lesson, error) {
	return replay.Learn(ctx, s, runs, play)
}

// Play calls [replay.Play].
func Play(ctx context.Context, s *Script, w World) error { return replay.Play(ctx, s, w) }

// Try calls [replay.Try]. Unless w is a Settler, it checks only signalling; see [dragoman/e2e/transcript/media.Try].
func Try(ctx context.Context, s *Script, w World, o Options) *Report { return replay.Try(ctx, s, w, o) }
