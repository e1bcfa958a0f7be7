package capture

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// minScene merges changes that follow each other closely, because each scene starts a decoder or a run of FFmpeg.
	minScene = 500 * time.Millisecond
	// cutMargin is the time before a cut in which changes are ignored, such as the mutes of a pause.
	cutMargin = 100 * time.Millisecond
	// maxScene bounds the memory and the time of one run.
	maxScene = time.Minute
	// minTurn is how long a participant has to stay the speaker to move in the layout.
	minTurn = 1500 * time.Millisecond
)

// video is the part of a file that a tile shows.
type video struct {
	source int
	file   string
	start  time.Duration // of the file
	aspect int           // width per 100 of height
	// complete is the time of the first complete frame. Earlier ones only serve the recovery of H.264.
	complete time.Duration
}

// tile is a camera, a screen, or the placeholder of a participant without video.
type tile struct {
	participant bridge.ParticipantID
	name        string
	screen      bool
	video       video // zero: a placeholder
	box         box
}

// scene is a period in which the layout does not change.
type scene struct {
	from, to time.Duration
	tiles    []tile
}

// sourceState is the state of a source at one time, as the index records it.
type sourceState struct {
	info  Event
	video video
	next  video // replaces video at its first complete frame
}

// stage replays an index.
type stage struct {
	opts    *ComposeOptions
	events  []Event         // not yet applied
	files   map[string]bool // those that exist
	sources map[int]*sourceState
	spoke   map[bridge.ParticipantID]int64 // when each participant last became the speaker
	places  []tile                         // the previous result of keepPlaces
}

func newStage(x *Index, opts *ComposeOptions) *stage {
	st := &stage{opts: opts, files: map[string]bool{}, sources: map[int]*sourceState{}, spoke: map[bridge.ParticipantID]int64{}}
	for _, f := range x.Files {
		st.files[f.Name] = true
	}
	st.events = withoutShortTurns(x.Events)
	return st
}

// planScenes divides a period into scenes. The period must follow that of the previous call.
func (st *stage) planScenes(from, to time.Duration) (scenes []scene) {
	for at := from; at < to; {
		for ; len(st.events) > 0 && st.events[0].at() <= at; st.events = st.events[1:] {
			st.apply(&st.events[0])
		}
		end := at + maxScene
		if len(st.events) > 0 {
			end = min(end, st.events[0].at())
		}
		if end > to-cutMargin {
			end = to
		}
		scenes = appendScene(scenes, scene{from: at, to: end, tiles: st.arrange()})
		at = end
	}
	return scenes
}

// appendScene adds a scene, or merges it with the previous one if that is equal or too short.
func appendScene(scenes []scene, s scene) []scene {
	if n := len(scenes); n > 0 {
		last := scenes[n-1]
		if last.to-last.from < minScene || slices.Equal(last.tiles, s.tiles) && s.to-last.from <= maxScene {
			s.from = last.from
			scenes = scenes[:n-1]
		}
	}
	return append(scenes, s)
}

// withoutShortTurns removes the speakers who were replaced within minTurn, and the events that change no layout.
func withoutShortTurns(events []Event) (kept []Event) {
	next := forever
	for _, e := range slices.Backward(events) {
		short := false
		if e.Type == EventSpeaker {
			short, next = next-e.at() < minTurn, e.at()
		}
		if !short && e.Type != EventGap && e.Type != EventRate && e.Type != EventPreroll {
			kept = append(kept, e)
		}
	}
	slices.Reverse(kept)
	return kept
}

func (st *stage) apply(e *Event) {
	s := st.sources[e.Source]
	if s == nil {
		s = &sourceState{}
	}
	switch e.Type {
	case EventSpeaker:
		st.spoke[e.Participant] = e.Millis + 1
	case EventRemove:
		delete(st.sources, e.Source)
	case EventSource:
		s.info, st.sources[e.Source] = *e, s
	case EventFile: // it may start just before its source
		s.next = video{source: e.Source, file: e.File, start: e.at()}
		if !st.files[e.File] || e.Video == "" {
			s.video, s.next = video{}, video{}
		}
		st.sources[e.Source] = s
	case EventSize:
		if s.video.file != s.next.file {
			s.video = s.next
			s.video.complete = e.at()
		}
		s.video.aspect = max(1, (100*cmp.Or(e.DisplayWidth, e.Width)+e.Height/2)/max(e.Height, 1))
	}
}

// tiles returns the live screens, and for each participant the live cameras or else a placeholder.
func (st *stage) tiles() (screens, cameras []tile) {
	for _, number := range slices.Sorted(maps.Keys(st.sources)) {
		s := st.sources[number]
		t := tile{participant: s.info.Participant, name: s.info.Name, screen: s.info.Screen}
		if s.info.Video == stateLive && s.video.file != "" && s.video.aspect > 0 {
			t.video = s.video
		}
		same := slices.IndexFunc(cameras, func(c tile) bool { return c.participant == t.participant })
		switch hasVideo := t.video.file != ""; {
		case s.info.Type == "", !hasVideo && (t.screen || same >= 0):
		case t.screen:
			screens = append(screens, t)
		case same >= 0 && cameras[same].video.file == "":
			cameras[same] = t
		default:
			cameras = append(cameras, t)
		}
	}
	return screens, cameras
}

// mostRelevant returns at most n tiles in their order. It prefers recent speakers, then cameras with video.
func (st *stage) mostRelevant(tiles []tile, n int) []tile {
	if len(tiles) <= n {
		return tiles
	}
	ranked := slices.Clone(tiles)
	slices.SortStableFunc(ranked, func(a, b tile) int {
		return cmp.Or(cmp.Compare(st.spoke[b.participant], st.spoke[a.participant]), min(b.video.aspect, 1)-min(a.video.aspect, 1))
	})
	return slices.DeleteFunc(slices.Clone(tiles), func(t tile) bool { return !slices.Contains(ranked[:n], t) })
}

// keepPlaces orders tiles so that a newcomer takes the place of the tile that it replaces, and the others do not move.
// If the number of tiles changes, all move anyway, and return to their given order.
func (st *stage) keepPlaces(tiles []tile) []tile {
	rest := slices.Clone(tiles)
	if len(tiles) != len(st.places) {
		st.places = rest
		return tiles
	}
	var vacant []int
	for place, was := range st.places {
		i := slices.IndexFunc(rest, func(t tile) bool { return t.participant == was.participant && t.screen == was.screen })
		if i < 0 {
			vacant = append(vacant, place)
			continue
		}
		st.places[place] = rest[i]
		rest = slices.Delete(rest, i, i+1)
	}
	for i, place := range vacant {
		st.places[place] = rest[i]
	}
	return slices.Clone(st.places)
}
