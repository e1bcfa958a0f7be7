package capture

import (
	"image"
	"slices"
)

// Layout is the arrangement of the video in a composition.
type Layout string

// The layouts. A shared screen always takes the largest place; of several, the newest does.
const (
	Grid          Layout = "grid"           // cameras of equal size; beside the screen if one is shared
	Speaker       Layout = "speaker"        // the speaker or the screen, with the other cameras beside it
	SingleSpeaker Layout = "single-speaker" // only the speaker or the screen
	Single        Layout = "single"         // one video without a label, for a capture of one participant or track pair
)

const (
	defaultWidth, defaultHeight = 1280, 720

	maxGridTiles = 16
	maxSideTiles = 5
	tileGap      = 4   // pixels
	minSideWidth = 256 // pixels that the cameras keep beside a screen
)

// box is a rectangle in pixels. All values are even, as 4:2:0 video requires.
type box struct{ x, y, w, h int }

func even(n int) int { return n &^ 1 }

// fit returns the largest centered box with an aspect ratio, in width per 100 of height.
func (b box) fit(aspect int) box {
	w, h := min(b.w, b.h*aspect/100), min(b.h, b.w*100/aspect)
	if (b.w-w)*50 < b.w && (b.h-h)*50 < b.h { // a difference of 2 % is from rounding
		return b
	}
	w, h = max(even(w), 2), max(even(h), 2)
	return box{b.x + even((b.w-w)/2), b.y + even((b.h-h)/2), w, h}
}

// withGap extends a box at the origin under the gap around it, if that gives it exactly 16:9. The cells of a grid often
// have the size of a simulcast layer, and cropping that is faster and sharper than scaling it.
func (b box) withGap() box {
	cell := box{-tileGap / 2, -tileGap / 2, b.w + tileGap, b.h + tileGap}
	if b.x == 0 && b.y == 0 && cell.w*9 == cell.h*16 {
		return cell
	}
	return b
}

// arrange returns the visible tiles with their places.
func (st *stage) arrange() []tile {
	screens, cameras := st.tiles()
	canvas, layout := box{w: st.opts.Width, h: st.opts.Height}, st.opts.Layout
	if layout == Single {
		cameras = slices.DeleteFunc(cameras, func(t tile) bool { return t.video.file == "" })
	}
	var main tile
	switch {
	case len(screens) > 0:
		main, screens = screens[len(screens)-1], screens[:len(screens)-1]
	case layout == Grid || len(cameras) == 0:
		return placeGrid(st.keepPlaces(st.mostRelevant(cameras, maxGridTiles)), canvas, 0)
	default:
		main = st.mostRelevant(cameras, 1)[0]
		cameras = slices.DeleteFunc(cameras, func(t tile) bool { return t == main })
	}
	side := st.keepPlaces(st.mostRelevant(append(screens, cameras...), maxSideTiles))
	if layout == Single {
		main.name = ""
	}
	if layout == Single || layout == SingleSpeaker || len(side) == 0 {
		main.box = canvas
		return []tile{main}
	}
	width := even(canvas.w / maxSideTiles)
	if main.screen {
		width = min(width, max(minSideWidth, even(canvas.w/8)))
	}
	main.box = box{w: canvas.w - width, h: canvas.h}
	return append(placeGrid(side, box{x: main.box.w, w: width, h: canvas.h}, 1), main)
}

// CameraTile returns the size of a camera's tile in a result of the default size: in a grid of n, or beside a screen or a speaker.
func CameraTile(n int, beside bool) image.Point {
	if beside {
		return image.Pt(minSideWidth, minSideWidth*9/16)
	}
	b := placeGrid(make([]tile, min(max(n, 1), maxGridTiles)), box{w: defaultWidth, h: defaultHeight}, 0)[0].box
	return image.Pt(b.w, b.h)
}

// placeGrid places tiles of 16:9 in centered rows. If columns is 0, it chooses the number that gives the largest tiles.
func placeGrid(tiles []tile, area box, columns int) []tile {
	n := len(tiles)
	if n == 0 {
		return nil
	}
	cellWidth := func(columns int) int { return even(min(area.w/columns, area.h/((n+columns-1)/columns)*16/9)) }
	if columns == 0 {
		columns = 1
		for c := 2; c <= n; c++ {
			if cellWidth(c) >= cellWidth(columns) {
				columns = c
			}
		}
	}
	w, rows, gap := cellWidth(columns), (n+columns-1)/columns, min(tileGap, tileGap*(n-1))
	h := even(w * 9 / 16)
	for i := range tiles {
		row := i / columns
		x := area.x + (area.w-min(columns, n-row*columns)*w)/2 + i%columns*w
		y := area.y + (area.h-rows*h)/2 + row*h
		tiles[i].box = box{even(x + gap/2), even(y + gap/2), w - gap, h - gap}
	}
	return tiles
}

// hasLargeScreen reports whether a screen has more pixels than the default size of a composition.
func (p *part) hasLargeScreen() bool {
	screens := map[int]bool{}
	for _, e := range p.Events {
		if e.Screen {
			screens[e.Source] = true
		}
	}
	return slices.ContainsFunc(p.Events, func(e Event) bool { return screens[e.Source] && (e.Width > defaultWidth || e.Height > defaultHeight) })
}
