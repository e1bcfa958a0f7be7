package scene

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
)

// MinTurn is how long a participant has to stay the speaker to move in the layout.
const MinTurn = 1500 * time.Millisecond

// Tile is a camera, a screen, or the placeholder of a participant without video. V identifies a video.
type Tile[V comparable] struct {
	Participant bridge.ParticipantID
	Name        string
	Screen      bool
	Video       V // zero: a placeholder
	Box         Box
}

// HasVideo reports whether the tile is not a placeholder.
func (t Tile[V]) HasVideo() bool {
	var none V
	return t.Video != none
}

// Stage selects and places tiles. It remembers the speakers and the previous places.
type Stage[V comparable] struct {
	Layout        Layout
	Width, Height int
	MaxTiles      int // if not 0, it lowers the limits of the grid and of the tiles beside the main one

	turns  int64
	spoke  map[bridge.ParticipantID]int64 // the turn in which each participant last became the speaker
	places []Tile[V]                      // the previous result of keepPlaces
}

// SetSpeaker makes a participant the most recent speaker. The caller omits turns that are shorter than MinTurn.
func (st *Stage[V]) SetSpeaker(id bridge.ParticipantID) {
	if st.spoke == nil {
		st.spoke = map[bridge.ParticipantID]int64{}
	}
	st.turns++
	st.spoke[id] = st.turns
}

// DeleteSpeaker discards the turns of a participant.
func (st *Stage[V]) DeleteSpeaker(id bridge.ParticipantID) { delete(st.spoke, id) }

// selectTiles returns the screens with video, and for each participant the cameras with video or else a placeholder.
func selectTiles[V comparable](sources []Tile[V]) (screens, cameras []Tile[V]) {
	for _, t := range sources {
		same := slices.IndexFunc(cameras, func(c Tile[V]) bool { return c.Participant == t.Participant })
		switch {
		case !t.HasVideo() && (t.Screen || same >= 0):
		case t.Screen:
			screens = append(screens, t)
		case same >= 0 && !cameras[same].HasVideo():
			cameras[same] = t
		default:
			cameras = append(cameras, t)
		}
	}
	return screens, cameras
}

// mostRelevant returns at most n tiles in their order. It prefers recent speakers, then cameras with video.
func (st *Stage[V]) mostRelevant(tiles []Tile[V], n int) []Tile[V] {
	if n = min(n, cmp.Or(st.MaxTiles, n)); len(tiles) <= n {
		return tiles
	}
	videos := func(t Tile[V]) int {
		if t.HasVideo() {
			return 1
		}
		return 0
	}
	ranked := slices.Clone(tiles)
	slices.SortStableFunc(ranked, func(a, b Tile[V]) int {
		return cmp.Or(cmp.Compare(st.spoke[b.Participant], st.spoke[a.Participant]), videos(b)-videos(a))
	})
	return slices.DeleteFunc(slices.Clone(tiles), func(t Tile[V]) bool { return !slices.Contains(ranked[:n], t) })
}

// keepPlaces orders tiles so that a newcomer takes the place of the tile that it replaces, and the others do not move.
// If the number of tiles changes, all move anyway, and return to their given order.
func (st *Stage[V]) keepPlaces(tiles []Tile[V]) []Tile[V] {
	rest := slices.Clone(tiles)
	if len(tiles) != len(st.places) {
		st.places = rest
		return tiles
	}
	var vacant []int
	for place, was := range st.places {
		i := slices.IndexFunc(rest, func(t Tile[V]) bool { return t.Participant == was.Participant && t.Screen == was.Screen })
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

// Clone returns an independent copy, with which a caller can try a change.
func (st *Stage[V]) Clone() *Stage[V] {
	c := *st
	c.spoke, c.places = maps.Clone(st.spoke), slices.Clone(st.places)
	return &c
}
