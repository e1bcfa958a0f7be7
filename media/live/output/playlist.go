package output

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"
)

const dateLayout = "2006-01-02T15:04:05.000Z07:00"

// entry is a segment in a playlist. Its names are relative to the storage.
type entry struct {
	name            string
	header          string // the initialization section; empty for MPEG-TS
	date            time.Time
	duration        time.Duration
	isDiscontinuity bool
}

// playlist is an HLS media playlist (RFC 8216).
type playlist struct {
	name                      string
	isEvent                   bool // segments are never removed
	startOffset               time.Duration
	target                    time.Duration
	sequence, discontinuities int // before the first entry
	entries                   []entry
	hasEnded                  bool
}

// add appends a segment. Unless the playlist is of an event, it keeps the last window segments.
func (p *playlist) add(e entry, window int) {
	p.target = max(p.target, e.duration.Round(time.Second))
	p.entries = append(p.entries, e)
	if !p.isEvent && len(p.entries) > window {
		if p.entries[0].isDiscontinuity {
			p.discontinuities++
		}
		p.sequence, p.entries = p.sequence+1, p.entries[1:]
	}
}

func (p *playlist) marshal() []byte {
	version := 3
	if len(p.entries) > 0 && p.entries[0].header != "" {
		version = 6 // for EXT-X-MAP
	}
	b := fmt.Appendf(nil, "#EXTM3U\n#EXT-X-VERSION:%d\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:%d\n", version, p.target/time.Second, p.sequence)
	if p.isEvent {
		b = append(b, "#EXT-X-PLAYLIST-TYPE:EVENT\n"...)
	} else {
		b = fmt.Appendf(b, "#EXT-X-DISCONTINUITY-SEQUENCE:%d\n", p.discontinuities)
	}
	if p.startOffset != 0 {
		b = fmt.Appendf(b, "#EXT-X-START:TIME-OFFSET=%.1f\n", p.startOffset.Seconds())
	}
	header := ""
	for i, e := range p.entries {
		if e.isDiscontinuity {
			b = append(b, "#EXT-X-DISCONTINUITY\n"...)
		}
		if e.header != header {
			header = e.header
			b = fmt.Appendf(b, "#EXT-X-MAP:URI=\"%s\"\n", p.toURI(header))
		}
		// Dates would double the size of an event's playlist, and follow from the durations.
		if !p.isEvent || i == 0 || e.isDiscontinuity {
			b = fmt.Appendf(b, "#EXT-X-PROGRAM-DATE-TIME:%s\n", e.date.UTC().Format(dateLayout))
		}
		b = fmt.Appendf(b, "#EXTINF:%.3f,\n%s\n", e.duration.Seconds(), p.toURI(e.name))
	}
	if p.hasEnded {
		b = append(b, "#EXT-X-ENDLIST\n"...)
	}
	return b
}

// toURI returns the reference from the playlist to a file.
func (p *playlist) toURI(name string) string {
	up := ""
	for dir := path.Dir(p.name); dir != "." && dir != "/"; dir = path.Dir(dir) {
		if rest, ok := strings.CutPrefix(name, dir+"/"); ok {
			name = rest
			break
		}
		up += "../"
	}
	// S3 reads a plus sign as a space, and a colon would start a scheme.
	return up + uriEscaper.Replace((&url.URL{Path: name}).EscapedPath())
}

var uriEscaper = strings.NewReplacer("+", "%2B", ":", "%3A")

// parseEntries returns the segments of an event's playlist that marshal has written.
func parseEntries(name string, data []byte) ([]entry, error) {
	if !strings.HasPrefix(string(data), "#EXTM3U\n") {
		return nil, errors.New("not an HLS playlist")
	}
	toName := func(uri string) string { return path.Join(path.Dir(name), string(unescape(strings.Trim(uri, `"`)))) }
	var entries []entry
	var e entry
	for line := range strings.FieldsSeq(string(data)) {
		var err error
		switch tag, value, _ := strings.Cut(line, ":"); {
		case tag == "#EXT-X-DISCONTINUITY":
			e.isDiscontinuity = true
		case tag == "#EXT-X-MAP":
			e.header = toName(strings.TrimPrefix(value, "URI="))
		case tag == "#EXT-X-PROGRAM-DATE-TIME":
			e.date, err = time.Parse(dateLayout, value)
		case tag == "#EXTINF":
			var seconds float64
			seconds, err = strconv.ParseFloat(strings.TrimSuffix(value, ","), 64)
			e.duration = time.Duration(seconds * float64(time.Second)).Round(time.Millisecond)
		case line[0] != '#':
			e.name = toName(line)
			entries = append(entries, e)
			e = entry{header: e.header, date: e.date.Add(e.duration)}
		}
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}
