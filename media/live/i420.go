package live

import "image"

// i420 is an image in BT.601 with limited range, whose origin is 0, 0. All coordinates are even.
type i420 struct{ *image.YCbCr }

// yuv is a colour, by plane.
type yuv [3]byte

func toYUV(red, green, blue byte) yuv {
	r, g, b := int(red), int(green), int(blue)
	return yuv{byte(16 + (66*r+129*g+25*b+128)>>8), byte(128 + (-38*r-74*g+112*b+128)>>8), byte(128 + (112*r-94*g-18*b+128)>>8)}
}

func wrapI420(pixels []byte, width, height int) i420 {
	luma, chroma := width*height, width*height/4
	return i420{&image.YCbCr{
		Y: pixels[:luma], Cb: pixels[luma : luma+chroma], Cr: pixels[luma+chroma:], YStride: width, CStride: width / 2,
		SubsampleRatio: image.YCbCrSubsampleRatio420, Rect: image.Rect(0, 0, width, height),
	}}
}

// plane is one component of an image.
type plane struct {
	pixels []byte
	stride int
	step   int // pixels of the image for one of the plane, in each direction
}

func (m i420) planes() [3]plane {
	return [3]plane{{m.Y, m.YStride, 1}, {m.Cb, m.CStride, 2}, {m.Cr, m.CStride, 2}}
}

// convert converts from the image's coordinates to the plane's.
func (p plane) convert(r image.Rectangle) image.Rectangle {
	return image.Rectangle{r.Min.Div(p.step), r.Max.Div(p.step)}
}

// row returns the part of a line that lies in a rectangle.
func (p plane) row(r image.Rectangle, y int) []byte {
	return p.pixels[y*p.stride+r.Min.X : y*p.stride+r.Max.X]
}

func (m i420) fill(area image.Rectangle, color yuv) {
	if area = area.Intersect(m.Rect); area.Empty() {
		return
	}
	for i, p := range m.planes() {
		r := p.convert(area)
		first := p.row(r, r.Min.Y)
		for x := range first {
			first[x] = color[i]
		}
		for y := r.Min.Y + 1; y < r.Max.Y; y++ {
			copy(p.row(r, y), first)
		}
	}
}

// drawImage copies or scales an image to a target, of which it draws only the part within clip.
func (m i420) drawImage(src i420, target, clip image.Rectangle) {
	if clip = clip.Intersect(target).Intersect(m.Rect); clip.Empty() || src.Rect.Empty() {
		return
	}
	from := src.planes()
	for i, p := range m.planes() {
		to, r := p.convert(target), p.convert(clip)
		if target.Size() != src.Rect.Size() {
			p.scale(from[i], p.convert(src.Rect), to, r)
			continue
		}
		for y := r.Min.Y; y < r.Max.Y; y++ {
			copy(p.row(r, y), from[i].row(r.Sub(to.Min), y-to.Min.Y))
		}
	}
}

// tap is the position of a scaled pixel between two pixels of the source.
type tap struct {
	first, second int
	weight        uint32 // of the second, in 1/256
}

func findTap(i, scaled, original int) tap {
	position := max((2*i+1)*original*128/scaled-128, 0)
	return tap{position >> 8, min(position>>8+1, original-1), uint32(position & 255)}
}

func (t tap) mix(first, second byte) byte {
	return byte((uint32(first)*(256-t.weight) + uint32(second)*t.weight + 128) >> 8)
}

// scale interpolates bilinearly. It is slower than FFmpeg, and only bridges the time until a decoder has the new size.
func (p plane) scale(src plane, from, to, clip image.Rectangle) {
	columns, line := make([]tap, clip.Dx()), make([]byte, from.Dx())
	for x := range columns {
		columns[x] = findTap(clip.Min.X-to.Min.X+x, to.Dx(), from.Dx())
	}
	for y := clip.Min.Y; y < clip.Max.Y; y++ {
		t := findTap(y-to.Min.Y, to.Dy(), from.Dy())
		upper, lower, out := src.row(from, t.first), src.row(from, t.second), p.row(clip, y)
		for x := range line {
			line[x] = t.mix(upper[x], lower[x])
		}
		for x, c := range columns {
			out[x] = c.mix(line[c.first], line[c.second])
		}
	}
}

// overlay is a translucent image with even dimensions.
type overlay struct {
	size   image.Point
	planes [3][]translucent
}

// translucent is a sample that is added to a share of the one below it. Both fields are in 1/256.
type translucent struct{ sample, below uint16 }

func newOverlay(img *image.NRGBA) *overlay {
	o := &overlay{size: img.Rect.Size()}
	for i, step := range [3]int{1, 2, 2} {
		o.planes[i] = make([]translucent, 0, o.size.X*o.size.Y/(step*step))
		for y := 0; y < o.size.Y; y += step {
			for x := 0; x < o.size.X; x += step {
				n, sample, opacity := step*step, 0, 0
				for k := range n {
					c := img.NRGBAAt(x+k%step, y+k/step)
					alpha := int(c.A) * 256 / 255
					sample, opacity = sample+alpha*int(toYUV(c.R, c.G, c.B)[i]), opacity+alpha
				}
				o.planes[i] = append(o.planes[i], translucent{uint16(sample / n), uint16(256 - (opacity+n/2)/n)})
			}
		}
	}
	return o
}

// blend draws the part of an overlay that lies within clip.
func (m i420) blend(o *overlay, at image.Point, clip image.Rectangle) {
	target := image.Rectangle{at, at.Add(o.size)}
	clip = clip.Intersect(target).Intersect(m.Rect)
	for i, p := range m.planes() {
		to, r := p.convert(target), p.convert(clip)
		for y := r.Min.Y; y < r.Max.Y; y++ {
			out := p.row(r, y)
			for x, t := range o.planes[i][(y-to.Min.Y)*to.Dx()+r.Min.X-to.Min.X:][:len(out)] {
				out[x] = byte((uint32(t.sample) + uint32(t.below)*uint32(out[x]) + 128) >> 8)
			}
		}
	}
}
