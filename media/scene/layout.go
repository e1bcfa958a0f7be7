package scene

import (
	"fmt"
	"image"
	"slices"
)

// Layout is the arrangement of the videos of a meeting.
type Layout string

// The layouts. A shared screen always takes the largest place; of several, the newest does.
const (
	Grid          Layout = "grid"           // cameras of equal size; beside the screen if one is shared
	Speaker       Layout = "speaker"        // the speaker or the screen, with the other cameras beside it
	SingleSpeaker Layout = "single-speaker" // only the speaker or the screen
	Single        Layout = "single"         // one video without a label, for a capture of one participant or track pair
)

// Validate reports an unknown layout.
func (l Layout) Validate() error {
	if !slices.Contains([]Layout{Grid, Speaker, SingleSpeaker, Single}, l) {
		return fmt.Errorf("invalid layout %q; expected grid, speaker, single-speaker or single", l)
	}
	return nil
}

// The default size of a video, in pixels.
const (
	DefaultWidth  = 1280
	DefaultHeight = 720
)

// The limits of the tiles in a grid, and beside a screen or a speaker.
const (
	MaxGridTiles = 16
	MaxSideTiles = 5
)

const (
	tileGap      = 4   // pixels
	minSideWidth = 256 // pixels that the cameras keep beside a screen
)

// Box is a rectangle in pixels. All values are even, as 4:2:0 video requires.
type Box struct{ X, Y, W, H int }

// Even rounds down to an even number.
func Even(n int) int { return n &^ 1 }

// Size returns the width and the height.
func (b Box) Size() image.Point { return image.Pt(b.W, b.H) }

// Fit returns the largest centered box with an aspect ratio, in width per 100 of height.
func (b Box) Fit(aspect int) Box {
	w, h := min(b.W, b.H*aspect/100), min(b.H, b.W*100/aspect)
	if (b.W-w)*50 < b.W && (b.H-h)*50 < b.H { // a difference of 2 % is from rounding
		return b
	}
	w, h = max(Even(w), 2), max(Even(h), 2)
	return Box{b.X + Even((b.W-w)/2), b.Y + Even((b.H-h)/2), w, h}
}

// WithGap extends a box at the origin under the gap around it, if that gives it exactly 16:9. The cells of a grid often
// have the size of a simulcast layer, and cropping that is faster and sharper than scaling it.
func (b Box) WithGap() Box {
	cell := Box{-tileGap / 2, -tileGap / 2, b.W + tileGap, b.H + tileGap}
	if b.X == 0 && b.Y == 0 && cell.W*9 == cell.H*16 {
		return cell
	}
	return b
}

// Arrange returns the visible tiles with their places. It takes a tile for each publication, the oldest first.
func (st *Stage[V]) Arrange(sources []Tile[V]) []Tile[V] {
	screens, cameras := selectTiles(sources)
	canvas, layout := Box{W: st.Width, H: st.Height}, st.Layout
	if layout == Single {
		cameras = slices.DeleteFunc(cameras, func(t Tile[V]) bool { return !t.HasVideo() })
	}
	var main Tile[V]
	switch {
	case len(screens) > 0:
		main, screens = screens[len(screens)-1], screens[:len(screens)-1]
	case layout == Grid || len(cameras) == 0:
		return placeGrid(st.keepPlaces(st.mostRelevant(cameras, MaxGridTiles)), canvas, 0)
	default:
		main = st.mostRelevant(cameras, 1)[0]
		cameras = slices.DeleteFunc(cameras, func(t Tile[V]) bool { return t == main })
	}
	side := st.keepPlaces(st.mostRelevant(append(screens, cameras...), MaxSideTiles))
	if layout == Single {
		main.Name = ""
	}
	if layout == Single || layout == SingleSpeaker || len(side) == 0 {
		main.Box = canvas
		return []Tile[V]{main}
	}
	width := Even(canvas.W / MaxSideTiles)
	if main.Screen {
		width = min(width, max(minSideWidth, Even(canvas.W/8)))
	}
	main.Box = Box{W: canvas.W - width, H: canvas.H}
	return append(placeGrid(side, Box{X: main.Box.W, W: width, H: canvas.H}, 1), main)
}

// placeGrid places tiles of 16:9 in centered rows. If columns is 0, it chooses the number that gives the largest tiles.
func placeGrid[V comparable](tiles []Tile[V], area Box, columns int) []Tile[V] {
	n := len(tiles)
	if n == 0 {
		return nil
	}
	cellWidth := func(columns int) int { return Even(min(area.W/columns, area.H/((n+columns-1)/columns)*16/9)) }
	if columns == 0 {
		columns = 1
		for c := 2; c <= n; c++ {
			if cellWidth(c) >= cellWidth(columns) {
				columns = c
			}
		}
	}
	w, rows, gap := cellWidth(columns), (n+columns-1)/columns, min(tileGap, tileGap*(n-1))
	h := Even(w * 9 / 16)
	for i := range tiles {
		row := i / columns
		x := area.X + (area.W-min(columns, n-row*columns)*w)/2 + i%columns*w
		y := area.Y + (area.H-rows*h)/2 + row*h
		tiles[i].Box = Box{Even(x + gap/2), Even(y + gap/2), w - gap, h - gap}
	}
	return tiles
}
