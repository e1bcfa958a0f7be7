package player

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// item is a note at its position in the main file. Its times are in milliseconds.
type item struct {
	Kind   recording.NoteKind `json:"kind"`
	At     int64              `json:"at"`
	End    int64              `json:"end"`
	Name   string             `json:"name"`
	Text   string             `json:"text,omitempty"`
	Length int64              `json:"length,omitempty"` // of a gap, which a cut may hide
}

// findSpans returns the periods of the main file, of which there is at least one.
func findSpans(r recording.Recording, notes []recording.Note) []recording.Note {
	spans := slices.DeleteFunc(slices.Clone(notes), func(n recording.Note) bool { return n.Kind != recording.SpanNote })
	if len(spans) == 0 { // the composition has failed, or the stored timeline has no spans
		return []recording.Note{{At: r.Started, Length: r.Duration}}
	}
	return spans
}

// placeNotes converts wall-clock times to positions. A message from a gap between two captures is placed at the cut.
func placeNotes(r recording.Recording, notes []recording.Note) []item {
	spans := findSpans(r, notes)
	offsets := make([]time.Duration, len(spans))
	for i := 1; i < len(spans); i++ {
		offsets[i] = offsets[i-1] + spans[i-1].Length
	}
	position := func(t time.Time) int64 {
		i := max(0, sort.Search(len(spans), func(i int) bool { return spans[i].At.After(t) })-1)
		return (offsets[i] + min(max(t.Sub(spans[i].At), 0), spans[i].Length)).Milliseconds()
	}
	items := []item{}
	for _, n := range notes {
		it := item{Kind: n.Kind, At: position(n.At), End: position(n.At.Add(n.Length)), Name: n.Name, Text: n.Text}
		if n.Kind == recording.GapNote {
			it.Length = n.Length.Milliseconds()
		}
		isMark := n.Kind == recording.ChatNote || n.Kind == recording.SpeakerNote || n.Kind == recording.GapNote
		if isMark || n.Kind == recording.CaptionNote && it.End > it.At {
			items = append(items, it)
		}
	}
	return items
}

// cueLength is the number of characters at which a caption is split: two lines.
const cueLength = 84

// splitCaption divides a caption into cues of similar length, between words if the script has spaces.
func splitCaption(c item) (cues []item) {
	text := []rune(strings.Join(strings.Fields(bridge.SingleLine(c.Text)), " "))
	timeOf := func(i int) int64 { return c.At + (c.End-c.At)*int64(i)/int64(len(text)) }
	for from, to := 0, 0; from < len(text); from = to {
		rest := len(text) - from
		to = from + rest/((rest+cueLength-1)/cueLength)
		to += slices.Index(text[to:min(len(text), to+cueLength/4)], ' ') + 1
		cues = append(cues, item{At: timeOf(from), End: max(timeOf(to), timeOf(from)+1), Name: c.Name, Text: strings.TrimSpace(string(text[from:to]))})
	}
	return cues
}

// formatWebVTT returns the captions. A text has neither line breaks nor ">", so it cannot start a tag or another cue.
func formatWebVTT(items []item) []byte {
	var cues []item
	for _, it := range items {
		if it.Kind == recording.CaptionNote {
			cues = append(cues, splitCaption(it)...)
		}
	}
	sort.SliceStable(cues, func(i, j int) bool { return cues[i].At < cues[j].At })
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	out, previous := []byte("WEBVTT\n"), ""
	for _, c := range cues {
		if c.Name != previous && c.Name != "" { // browsers do not display voice tags
			c.Text = bridge.SingleLine(c.Name) + ": " + c.Text
		}
		out, previous = fmt.Appendf(out, "\n%s --> %s\n%s\n", formatTimestamp(c.At), formatTimestamp(c.End), escape.Replace(c.Text)), c.Name
	}
	return out
}

func formatTimestamp(ms int64) string {
	return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3_600_000, ms/60_000%60, ms/1000%60, ms%1000)
}
