package scene

import (
	"image"
	"slices"

	"dragoman/bridge"
)

// largeSpeakers is the number of recent speakers whose best layer the speaker layouts get. The layout ignores
// interjections, so it may still show an earlier speaker.
const largeSpeakers = 3

// Forecast predicts the sizes of the tiles, for a caller that selects simulcast layers before the video is composed.
type Forecast struct {
	speakers []bridge.ParticipantID // the latest ones, newest first
}

// NoteSpeaker notes a participant who has started to talk, however briefly.
func (f *Forecast) NoteSpeaker(id bridge.ParticipantID) {
	others := slices.DeleteFunc(f.speakers, func(o bridge.ParticipantID) bool { return o == id })
	f.speakers = slices.Insert(others[:min(len(others), largeSpeakers-1)], 0, id)
}

// PlanTiles returns the size at which a video of the default size will show the cameras, except for those of large. A zero
// size stands for the best layer.
func (f *Forecast) PlanTiles(layout Layout, pubs map[bridge.PublicationID]bridge.Publication) (size image.Point, large []bridge.ParticipantID) {
	shown, hasScreen := map[bridge.ParticipantID]bool{}, false
	for _, pub := range pubs {
		if pub.Source == bridge.Screen {
			hasScreen = hasScreen || pub.Video == bridge.Live
		} else {
			shown[pub.Owner] = true
		}
	}
	beside := image.Pt(minSideWidth, minSideWidth*9/16)
	switch {
	case hasScreen:
		return beside, nil
	case layout == "" || layout == Grid:
		tiles := make([]Tile[bool], min(max(len(shown), 1), MaxGridTiles))
		return placeGrid(tiles, Box{W: DefaultWidth, H: DefaultHeight}, 0)[0].Box.Size(), nil
	case slices.ContainsFunc(f.speakers, func(id bridge.ParticipantID) bool { return shown[id] }):
		return beside, f.speakers
	}
	return image.Point{}, nil
}
