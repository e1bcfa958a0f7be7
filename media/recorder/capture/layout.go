package capture

import (
	"slices"

	"dragoman/media/scene"
)

// Layout is the arrangement of the video in a composition.
type Layout = scene.Layout

// The layouts.
const (
	Grid          = scene.Grid
	Speaker       = scene.Speaker
	SingleSpeaker = scene.SingleSpeaker
	Single        = scene.Single
)

type (
	box  = scene.Box
	tile = scene.Tile[video]
)

// hasLargeScreen reports whether a screen has more pixels than the default size of a composition.
func (p *part) hasLargeScreen() bool {
	screens := map[int]bool{}
	for _, e := range p.Events {
		if e.Screen {
			screens[e.Source] = true
		}
	}
	return slices.ContainsFunc(p.Events, func(e Event) bool {
		return screens[e.Source] && (e.Width > scene.DefaultWidth || e.Height > scene.DefaultHeight)
	})
}
