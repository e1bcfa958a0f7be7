package player

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/recording"
)

func TestPlaceNotes(t *testing.T) {
	r := recording.Recording{Started: time.Unix(0, 0), Duration: time.Minute}
	note := func(kind recording.NoteKind, at int64, length time.Duration) recording.Note {
		return recording.Note{Kind: kind, At: time.Unix(at, 0), Length: length * time.Second}
	}
	notes := []recording.Note{
		note("chat", 0, 0), note("span", 1, 10), note("caption", 9, 5), note("chat", 20, 0), note("caption", 21, 2),
		note("span", 30, 10), note("speaker", 32, 0), note("of a later version", 33, 1),
	}
	want := []item{{Kind: "chat"}, {Kind: "caption", At: 8000, End: 10000}, {Kind: "chat", At: 10000, End: 10000}, {Kind: "speaker", At: 12000, End: 12000}}
	if got := placeNotes(r, notes); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := placeNotes(r, append(notes, note("gap", 11, 19))); got[4] != (item{Kind: "gap", At: 10000, End: 10000, Length: 19000}) {
		t.Errorf("a gap between two parts: %v", got)
	}
	if got := placeNotes(r, notes[3:4]); got[0].At != 20000 {
		t.Errorf("without spans: %v", got)
	}
}

func TestWebVTTKeepsTextAsText(t *testing.T) {
	got := string(formatWebVTT([]item{
		{"chat", 0, 0, "Ann", "no caption", 0},
		{"caption", 1, 1500, "<v Ben>\n\n", "<b>a</b> &amp;\r\n\r\n00:00.000 --> 00:09.000\x00\u2028b", 0},
		{"caption", 3_661_001, 3_662_000, "<v Ben>\n\n", "again", 0},
		{"caption", 3_663_000, 3_664_000, "Ann", "\x01", 0},
	}))
	const want = `WEBVTT

00:00:00.001 --> 00:00:01.500
&lt;v Ben&gt;  : &lt;b&gt;a&lt;/b&gt; &amp;amp; 00:00.000 --&gt; 00:09.000 b

01:01:01.001 --> 01:01:02.000
again
`
	if got != want {
		t.Errorf("got\n%s", got)
	}
}

func TestLongCaptionsAreSplit(t *testing.T) {
	for _, space := range []string{" ", ""} {
		text := strings.Join(slices.Repeat([]string{"こんにちは"}, 100), space)
		var parts []string
		end := int64(1000)
		for _, c := range splitCaption(item{At: end, End: 60000, Text: text}) {
			if c.At != end || c.End <= c.At || len([]rune(c.Text)) > cueLength*5/4 {
				t.Errorf("after %d: %+v", end, c)
			}
			parts, end = append(parts, c.Text), c.End
		}
		if end != 60000 || strings.Join(parts, space) != text {
			t.Errorf("until %d: %q", end, parts)
		}
	}
}
