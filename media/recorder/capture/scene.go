package capture

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dragoman/media/scene"
)

const (
	// minScene merges changes that follow each other closely, because each scene starts a decoder or a run of FFmpeg.
	minScene = 500 * time.Millisecond
	// cutMargin is the time before a cut in which changes are ignored, such as the mutes of a pause.
	cutMargin = 100 * time.Millisecond
	// maxScene bounds the memory and the time of one run.
	maxScene = time.Minute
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

// sceneSpan is a period in which the layout does not change.
type sceneSpan struct {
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
	scene.Stage[video]
	events  []Event         // not yet applied
	files   map[string]bool // those that exist
	sources map[int]*sourceState
}

func newStage(x *Index, opts *ComposeOptions) *stage {
	st := &stage{files: map[string]bool{}, sources: map[int]*sourceState{}}
	st.Layout, st.Width, st.Height = opts.Layout, opts.Width, opts.Height
	for _, f := range x.Files {
		st.files[f.Name] = true
	}
	st.events = withoutShortTurns(x.Events)
	return st
}

// planScenes divides a period into scenes. The period must follow that of the previous call.
func (st *stage) planScenes(from, to time.Duration) (scenes []sceneSpan) {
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
		scenes = appendScene(scenes, sceneSpan{from: at, to: end, tiles: st.Arrange(st.listTiles())})
		at = end
	}
	return scenes
}

// appendScene adds a scene, or merges it with the previous one if that is equal or too short.
func appendScene(scenes []sceneSpan, s sceneSpan) []sceneSpan {
	if n := len(scenes); n > 0 {
		last := scenes[n-1]
		if last.to-last.from < minScene || slices.Equal(last.tiles, s.tiles) && s.to-last.from <= maxScene {
			s.from = last.from
			scenes = scenes[:n-1]
		}
	}
	return append(scenes, s)
}

// withoutShortTurns removes the speakers who were replaced within scene.MinTurn, and the events that change no layout.
func withoutShortTurns(events []Event) (kept []Event) {
	next := forever
	for _, e := range slices.Backward(events) {
		short := false
		if e.Type == EventSpeaker {
			short, next = next-e.at() < scene.MinTurn, e.at()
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
		st.SetSpeaker(e.Participant)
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

// listTiles returns a tile for each source.
func (st *stage) listTiles() (tiles []tile) {
	for _, number := range slices.Sorted(maps.Keys(st.sources)) {
		s := st.sources[number]
		t := tile{Participant: s.info.Participant, Name: s.info.Name, Screen: s.info.Screen}
		if s.info.Video == stateLive && s.video.file != "" && s.video.aspect > 0 {
			t.Video = s.video
		}
		if s.info.Type != "" {
			tiles = append(tiles, t)
		}
	}
	return tiles
}
