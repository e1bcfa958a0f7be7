package transcript_test

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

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
	var have []string
	for name, v := range released {
		have = append(have, describe(name, v)...)
	}
	want, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(want)) {
		if line = strings.TrimSpace(line); !slices.Contains(have, line) {
			t.Errorf("released, but missing or changed: %s", line)
		}
	}
}

// qualifier matches the package of a type that is released through an alias.
var qualifier = regexp.MustCompile(`\b(transcript|record|replay|transport)\.`)

// renamed maps the name of a type to that of its released alias.
var renamed = strings.NewReplacer("record.Transcriber", "Recording")

// describe returns one line for a name, and one for each exported field and method of a type.
func describe(name string, v any) (lines []string) {
	add := func(format string, args ...any) {
		lines = append(lines, name+strings.TrimSpace(qualifier.ReplaceAllString(renamed.Replace(fmt.Sprintf(format, args...)), "")))
	}
	switch pointer := reflect.TypeOf(v); pointer.Kind() {
	case reflect.Func:
		add(": %T", v)
	case reflect.Pointer:
		typ := pointer.Elem()
		add(": %s", typ.Kind())
		if typ.Kind() == reflect.Interface {
			add(": %d methods", typ.NumMethod()) // another method would break implementations
		}
		for _, receiver := range []reflect.Type{typ, pointer} {
			for m := range receiver.Methods() {
				add(".%s: %s", m.Name, m.Type)
			}
		}
		if typ.Kind() == reflect.Struct {
			for f := range typ.Fields() {
				if f.IsExported() {
					add(".%s: %s %s", f.Name, f.Type, f.Tag)
				}
			}
		}
	default:
		add(": %T = %v", v, v)
	}
	return lines
}
