package transcript_test

import (
	"regexp"
	"strings"
	"testing"

	"dragoman/e2e/testkit/api"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/media"
)

// The constants stay constants.
const (
	_ float64         = transcript.Version + transcript.MaxLine + transcript.MaxSteps
	_ transcript.Kind = transcript.Changed + transcript.Absent + transcript.Additional + transcript.Reordered + transcript.Late
)

// released holds the exported names of the forwarding packages. A pointer stands for its element type.
var released = map[string]any{
	"Version": transcript.Version, "MaxLine": transcript.MaxLine, "MaxSteps": transcript.MaxSteps, "Changed": transcript.Changed,
	"Absent": transcript.Absent, "Additional": transcript.Additional, "Reordered": transcript.Reordered, "Late": transcript.Late,
	"Escape": transcript.Escape, "Load": transcript.Load, "Meaning": transcript.Meaning, "Missing": transcript.Missing,
	"Read": transcript.Read, "Types": transcript.Types, "Unescape": transcript.Unescape, "IsTCP": transcript.IsTCP,
	"Remote": transcript.Remote, "RemoteTLS": transcript.RemoteTLS, "NewRecording": transcript.NewRecording,
	"RecordTo": transcript.RecordTo, "Handler": transcript.Handler, "Learn": transcript.Learn, "Play": transcript.Play,
	"Try": transcript.Try, "Codec": new(transcript.Codec),
	"Difference": new(transcript.Difference), "Duration": new(transcript.Duration), "Expect": new(transcript.Expect),
	"Header": new(transcript.Header), "Kind": new(transcript.Kind), "Redactor": new(transcript.Redactor),
	"Script": new(transcript.Script), "Spoken": new(transcript.Spoken),
	"Step": new(transcript.Step), "Value": new(transcript.Value), "Wish": new(transcript.Wish), "Feed": new(transcript.Feed),
	"File": new(transcript.File), "Recording": new(transcript.Recording), "Cluster": new(transcript.Cluster),
	"Coder": new(transcript.Coder), "Failure": new(transcript.Failure), "Finding": new(transcript.Finding),
	"Lesson": new(transcript.Lesson), "Local": new(transcript.Local), "Options": new(transcript.Options),
	"Report": new(transcript.Report), "Settler": new(transcript.Settler), "Stage": new(transcript.Stage),
	"World":   new(transcript.World),
	"Refused": transcript.Refused, "ExtraError": transcript.ExtraError, "HangUp": transcript.HangUp, "Duplicate": transcript.Duplicate,
	"NoMedia": transcript.NoMedia, "media.Try": media.Try, "media.Codecs": media.Codecs, "media.LiveKitSigner": media.LiveKitSigner,
}

// Every released signature, constant, field and method is unchanged. Add a line to released.txt when more is
// released; never change one.
func TestReleasedAPI(t *testing.T) {
	have := api.Describe(released)
	for i, line := range have {
		name, rest, _ := strings.Cut(line, ": ")
		have[i] = name + ": " + qualifier.ReplaceAllString(renamed.Replace(rest), "")
	}
	api.Check(t, "testdata/released.txt", have)
}

// qualifier matches the package of a type that is released through an alias.
var qualifier = regexp.MustCompile(`\b(transcript|record|replay|transport)\.`)

// renamed maps the name of a type to that of its released alias.
var renamed = strings.NewReplacer("record.Transcriber", "Recording")
