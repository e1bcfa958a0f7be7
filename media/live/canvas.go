package live

import (
	"image"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/media/live/source"
	"dragoman/media/scene"
)

// stallTimeout is how long a camera without frames keeps its last image. A screen keeps it for ever.
const stallTimeout = 5 * time.Second

// canvas is a raw frame. It knows its content, so that composing the next frame on it draws only what has changed.
type canvas struct {
	i420
	pixels []byte
	users  atomic.Int32 // the encoders that have yet to read it

	look                    scene.Look
	background, placeholder yuv
	cells                   []cell
}

// cell is the content of a tile's box.
type cell struct {
	box    scene.Box
	video  image.Rectangle // empty: a placeholder
	serial uint64          // of the image
	label  *overlay        // nil: none
	drawn  bool
}

func newCanvas(look scene.Look) *canvas {
	c := &canvas{look: look, pixels: make([]byte, look.Width*look.Height*3/2)}
	c.i420 = wrapI420(c.pixels, look.Width, look.Height)
	background, placeholder := look.Colors()
	c.background, c.placeholder = toYUV(background.R, background.G, background.B), toYUV(placeholder.R, placeholder.G, placeholder.B)
	c.fill(c.Rect, c.background)
	return c
}

func toRectangle(b scene.Box) image.Rectangle { return image.Rect(b.X, b.Y, b.X+b.W, b.Y+b.H) }

// compose draws the newest image of each tile.
func (c *canvas) compose(tiles []tile, videos videoSources, names *labeler) {
	if !slices.EqualFunc(c.cells, tiles, func(c cell, t tile) bool { return c.box == t.Box }) {
		c.fill(c.Rect, c.background)
		c.cells = make([]cell, len(tiles))
	}
	for i, t := range tiles {
		hasImage := false
		if t.HasVideo() {
			videos.View(t.Video.Publication, func(img source.Image) {
				if hasImage = t.Screen || time.Since(img.Decoded) < stallTimeout; hasImage {
					c.drawVideo(&c.cells[i], t, img, names)
				}
			})
		}
		if !hasImage {
			c.drawPlaceholder(&c.cells[i], t, names)
		}
	}
	names.evictUnused()
}

func (c *canvas) drawPlaceholder(old *cell, t tile, names *labeler) {
	caption := scene.Caption{Box: t.Box}
	now := cell{box: t.Box, label: names.find(t.Name, c.look.StyleLabel(caption)), drawn: true}
	if now == *old {
		return
	}
	*old = now
	c.fill(toRectangle(t.Box), c.placeholder)
	if now.label != nil {
		c.blend(now.label, c.look.PlaceLabel(caption, now.label.size), toRectangle(t.Box))
	}
}

func (c *canvas) drawVideo(old *cell, t tile, img source.Image, names *labeler) {
	box, target := toRectangle(t.Box), placeImage(t, img.Rect.Size())
	visible := target.Intersect(box)
	caption := scene.Caption{
		Box: scene.Box{X: visible.Min.X, Y: visible.Min.Y, W: visible.Dx(), H: visible.Dy()}, HasVideo: true, Screen: t.Screen,
	}
	now := cell{box: t.Box, video: target, serial: img.Serial, label: names.find(t.Name, c.look.StyleLabel(caption)), drawn: true}
	if now == *old {
		return
	}
	if now.video != old.video || now.label != old.label {
		c.fill(box, c.background)
	}
	*old = now
	var at image.Point
	if now.label != nil {
		at = c.look.PlaceLabel(caption, now.label.size)
		c.fill(image.Rectangle{at, at.Add(now.label.size)}.Intersect(box), c.background) // it may lie outside the video
	}
	c.drawImage(i420{img.YCbCr}, target, box)
	if now.label != nil {
		c.blend(now.label, at, box)
	}
}

// placeImage returns where an image is drawn. One that was decoded for its tile keeps its size, and is only copied.
func placeImage(t tile, size image.Point) image.Rectangle {
	const slack = 2 // pixels that rounding may cost
	area := videoBox(t)
	if spare := area.Size().Sub(size); min(spare.X, spare.Y) >= 0 && min(spare.X, spare.Y) <= slack {
		area = scene.Box{X: area.X + scene.Even(spare.X/2), Y: area.Y + scene.Even(spare.Y/2), W: size.X, H: size.Y}
	} else {
		area = area.Fit(max(1, (100*size.X+size.Y/2)/max(size.Y, 1)))
	}
	return toRectangle(area).Add(image.Pt(t.Box.X, t.Box.Y))
}
