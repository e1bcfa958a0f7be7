package capture

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// The files with fixed names in a capture's directory.
const (
	IndexFile = "index.jsonl" // one Event per line
	MixFile   = "mix.ogg"     // the audio of all sources, from the start of the capture
)

const (
	indexVersion = 1
	extOgg       = ".ogg"
	extWebM      = ".webm"
	extMP4       = ".mp4"
)

// sourceFileName matches the names that a capture gives the files of its sources.
var sourceFileName = regexp.MustCompile(`^source-\d+-\d+\.(ogg|webm|mp4)$`)

// The types of events, with the fields that each sets.
const (
	EventStart   = "start"   // Version, Time, StoreTime
	EventSource  = "source"  // added or changed: Source, Publication, Participant, Name, Screen, Audio, Video
	EventRemove  = "remove"  // Source
	EventFile    = "file"    // the source continues in a new file: Source, File, Audio, Video
	EventSize    = "size"    // first frame of a file, or a new resolution: Source, Width, Height, DisplayWidth
	EventPreroll = "preroll" // see prerollMeter: Source, File, Length
	EventRate    = "rate"    // the frame rate of a screen: Source, Rate
	EventLevels  = "levels"  // Source, Levels
	EventGap     = "gap"     // Source, Track, Length, Reason
	EventLoss    = "loss"    // see watch: Source, Participant, Name, Screen, Track, Length, Cause, Reason, Ongoing
	EventSpeaker = "speaker" // Participant
	EventPause   = "pause"   // a composition omits the time until EventResume
	EventResume  = "resume"
	EventEnd     = "end" // Reason, if the capture failed
)

// The track states in an EventSource.
const (
	stateLive  = "live"
	stateMuted = "muted"
)

// Event is a line of the index. Lines are not sorted by time.
type Event struct {
	Millis      int64                `json:"t"` // since the start
	Type        string               `json:"event"`
	Version     int                  `json:"version,omitzero"`
	Time        time.Time            `json:"time,omitzero"`
	Source      int                  `json:"source,omitzero"` // counts from 1
	Publication bridge.PublicationID `json:"publication,omitzero"`
	Participant bridge.ParticipantID `json:"participant,omitzero"`
	Name        string               `json:"name,omitzero"`
	Screen      bool                 `json:"screen,omitzero"`
	File        string               `json:"file,omitzero"`
	Audio       string               `json:"audio,omitzero"` // of a source: "live" or "muted"; of a file: the codec
	Video       string               `json:"video,omitzero"` // likewise
	Width       int                  `json:"width,omitzero"`
	Height      int                  `json:"height,omitzero"`
	Rate        int                  `json:"rate,omitzero"`  // frames per second: up to 5, up to 15, or 30 for more
	Track       string               `json:"track,omitzero"` // "audio" or "video"
	Reason      string               `json:"reason,omitzero"`
	Length      int64                `json:"length,omitzero"`     // milliseconds
	StoreTime   time.Time            `json:"store_time,omitzero"` // Time on the clock that all nodes share
	Levels      []byte               `json:"levels,omitzero"`     // see levelMeter
	Cause       recording.Cause      `json:"cause,omitzero"`
	Ongoing     bool                 `json:"ongoing,omitzero"` // a later event with the same time, source and track replaces this one

	DisplayWidth int `json:"display_width,omitzero"` // Width in square pixels, if it differs
}

func (e *Event) at() time.Duration { return time.Duration(e.Millis) * time.Millisecond }

func stateName(s bridge.TrackState) string {
	switch s {
	case bridge.Absent:
		return ""
	case bridge.Live:
		return stateLive
	default:
		return stateMuted
	}
}

// note appends an event to the index.
func (s *session) note(at time.Duration, e Event) {
	e.Millis = max(at, 0).Milliseconds()
	line, err := json.Marshal(e)
	s.index.fail(err)
	s.index.write(append(line, '\n'))
}

// Index describes a capture's directory.
type Index struct {
	Start    time.Time
	Duration time.Duration
	Ended    bool    // false while the capture runs, and after a crash until Repair
	Failure  string  // why the capture ended early; empty if it did not
	HasMix   bool    // MixFile exists
	Files    []File  // of the sources, in the order of their start
	Events   []Event // sorted by time; without EventLevels and EventLoss

	levels map[int]levelTrack // by source
	losses []Event
}

// File is a file with media of one publication.
type File struct {
	Name         string // within the directory
	Publication  bridge.PublicationID
	Participant  bridge.ParticipantID
	Start        time.Duration
	Audio, Video string // the codecs; empty: no such track
	Size         int64  // bytes

	source int
}

// ReadIndex reads the index of a capture's directory. It omits files that do not exist.
func ReadIndex(dir string) (*Index, error) {
	events, err := readEvents(filepath.Join(dir, IndexFile))
	if err != nil {
		return nil, fmt.Errorf("cannot read the recording's index: %w", err)
	}
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.Millis, b.Millis) })
	x := &Index{Start: events[0].Time, levels: map[int]levelTrack{}}
	mix, err := os.Stat(filepath.Join(dir, MixFile))
	x.HasMix = err == nil && !mix.IsDir() // a capture without a mix may have a directory of this name
	sources := map[int]Event{}
	for _, e := range events {
		x.add(e)
		if e.Type == EventSource {
			sources[e.Source] = e
		}
	}
	for _, e := range x.Events {
		if !x.Ended {
			x.Duration = e.at()
		}
		if e.Type == EventEnd {
			x.Ended, x.Failure = true, e.Reason
		}
		if e.Type != EventFile || !sourceFileName.MatchString(e.File) {
			continue
		}
		if info, err := os.Stat(filepath.Join(dir, e.File)); err == nil {
			src := sources[e.Source]
			x.Files = append(x.Files, File{
				Name: e.File, Publication: src.Publication, Participant: src.Participant, Start: e.at(),
				Audio: e.Audio, Video: e.Video, Size: info.Size(), source: e.Source,
			})
		}
	}
	return x, nil
}

func (x *Index) add(e Event) {
	switch e.Type {
	case EventLevels:
		x.levels[e.Source] = append(x.levels[e.Source], e)
	case EventLoss:
		x.losses = append(x.losses, e)
	default:
		x.Events = append(x.Events, e)
	}
}

var errInvalidIndex = fmt.Errorf("it does not start with a start event of version %d", indexVersion)

// readEvents reads all valid lines. The first is an EventStart.
func readEvents(path string) (events []Event, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var e Event
		if json.Unmarshal(lines.Bytes(), &e) == nil && e.Millis >= 0 {
			events = append(events, e)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if len(events) == 0 || events[0].Type != EventStart || events[0].Version != indexVersion {
		return nil, errInvalidIndex
	}
	return events, nil
}
