package live

import (
	"cmp"
	"image"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/live/source"
	"dragoman/media/scene"
)

// prefetchDelay is how long a participant has to be the speaker before a hidden camera is decoded. The remainder of
// scene.MinTurn suffices for a key frame.
const prefetchDelay = 400 * time.Millisecond

// videoSources is the part of *source.Group that supplies images.
type videoSources interface {
	Show(id bridge.PublicationID, box image.Point) (rid string)
	SetLowerLayers(on bool)
	View(id bridge.PublicationID, use func(source.Image)) bool
	Advance(next time.Time)
}

// member is a source of a picture.
type member struct {
	scene.Source
	hasImage bool        // a screen has delivered an image since it became live
	box      image.Point // in which the video is decoded; zero: it is not
	rid      string
}

type tile = scene.Tile[*member]

// director decides which tiles are visible and which videos are decoded. The picture's lock guards it.
type director struct {
	videos        videoSources
	layersChanged chan struct{}
	stage         scene.Stage[*member]
	members       []*member // the oldest first
	paused        bool
	degradation   Degradation

	speaker      bridge.ParticipantID // the latest one
	speakerSince time.Time            // zero: the stage has the speaker
	prefetching  bool                 // the speaker's camera is decoded for the coming layout

	isStale   bool // tiles and decoded must be computed again
	tiles     []tile
	decoded   []*member
	withdrawn bool // something visible has been taken out since the last frame
}

func newDirector(cfg Config, videos videoSources) director {
	return director{
		videos: videos, layersChanged: make(chan struct{}, 1),
		stage: scene.Stage[*member]{Layout: cfg.Layout, Width: cfg.Encoding.Width, Height: cfg.Encoding.Height},
	}
}

func (d *director) findMember(id bridge.PublicationID) int {
	return slices.IndexFunc(d.members, func(m *member) bool { return m.Publication == id })
}

func (d *director) hasParticipant(id bridge.ParticipantID) bool {
	return slices.ContainsFunc(d.members, func(m *member) bool { return m.Participant == id })
}

func (d *director) setSource(src scene.Source) {
	i := d.findMember(src.Publication)
	if i < 0 {
		d.members, d.isStale = append(d.members, &member{Source: src}), true
		return
	}
	m := d.members[i]
	d.isStale = d.isStale || m.Name != src.Name || m.Video != src.Video || m.Kind != src.Kind
	m.Source, m.hasImage = src, m.hasImage && src.Video == bridge.Live
}

func (d *director) removeSource(id bridge.PublicationID) {
	i := d.findMember(id)
	if i < 0 {
		return
	}
	owner := d.members[i].Participant
	d.members, d.isStale = slices.Delete(d.members, i, i+1), true
	d.withdrawn = d.withdrawn || slices.ContainsFunc(d.tiles, func(t tile) bool { return t.Participant == owner })
	if d.hasParticipant(owner) {
		return
	}
	if d.stage.DeleteSpeaker(owner); d.speaker == owner {
		d.speaker, d.speakerSince, d.prefetching = bridge.ParticipantID{}, time.Time{}, false
	}
}

func (d *director) setPaused(paused bool) {
	d.paused, d.isStale, d.withdrawn = paused, true, d.withdrawn || paused
	for _, m := range d.members {
		m.hasImage = false
	}
}

func (d *director) setLayout(layout scene.Layout) {
	d.stage.Layout, d.isStale = cmp.Or(layout, scene.Grid), true
}

func (d *director) setDegradation(step Degradation) {
	d.degradation, d.stage.MaxTiles, d.isStale = step, 0, true
	if step >= FewerTiles {
		d.stage.MaxTiles = degradedTiles
	}
	d.videos.SetLowerLayers(step >= LowerLayers)
}

func (d *director) noteSpeaker(id bridge.ParticipantID, now time.Time) {
	if id != d.speaker && d.hasParticipant(id) {
		d.isStale = d.isStale || d.prefetching
		d.speaker, d.speakerSince, d.prefetching = id, now, false
	}
}

// update prepares a frame.
func (d *director) update(now time.Time) {
	switch turn := now.Sub(d.speakerSince); {
	case d.speakerSince.IsZero():
	case turn >= scene.MinTurn:
		d.stage.SetSpeaker(d.speaker)
		d.speakerSince, d.prefetching, d.isStale = time.Time{}, false, true
	case turn >= prefetchDelay && !d.prefetching:
		d.prefetching, d.isStale = true, true
	}
	for _, m := range d.decoded {
		if m.Kind == bridge.Screen && !m.hasImage && d.videos.View(m.Publication, func(source.Image) {}) {
			m.hasImage, d.isStale = true, true
		}
	}
	changed := d.isStale && d.arrange()
	for _, m := range d.decoded { // the layer also depends on the sizes that the publisher now sends
		rid := d.videos.Show(m.Publication, m.box)
		m.rid, changed = rid, changed || rid != m.rid
	}
	if changed {
		select {
		case d.layersChanged <- struct{}{}:
		default:
		}
	}
}

// arrange computes the tiles and the videos to decode, and reports whether the latter have changed. A video is also
// decoded if it is about to appear: a screen, which takes its place only with its first image, or the next speaker.
func (d *director) arrange() (changed bool) {
	d.tiles, d.isStale = d.stage.Arrange(d.listTiles(false)), false
	coming := d.stage.Clone()
	if d.prefetching {
		coming.SetSpeaker(d.speaker)
	}
	before := d.decoded
	d.decoded = nil
	for _, t := range slices.Concat(d.tiles, coming.Arrange(d.listTiles(true))) {
		if m := t.Video; m != nil && !slices.Contains(d.decoded, m) {
			m.box, d.decoded = videoBox(t).Size(), append(d.decoded, m)
		}
	}
	for _, m := range before {
		if !slices.Contains(d.decoded, m) {
			m.box, changed = image.Point{}, true
			d.videos.Show(m.Publication, m.box)
		}
	}
	return changed || len(before) != len(d.decoded)
}

func (d *director) listTiles(withComingScreens bool) (tiles []tile) {
	if d.paused {
		return nil
	}
	for _, m := range d.members {
		t := tile{Participant: m.Participant, Name: m.Name, Screen: m.Kind == bridge.Screen}
		if m.Video == bridge.Live && (!t.Screen || m.hasImage || withComingScreens) {
			t.Video = m
		}
		tiles = append(tiles, t)
	}
	return tiles
}

// videoBox returns the area that a tile's video is fitted into, relative to the tile. A camera's may exceed the tile.
func videoBox(t tile) scene.Box {
	b := scene.Box{W: t.Box.W, H: t.Box.H}
	if t.Screen {
		return b
	}
	return b.WithGap()
}
