// Package label draws a line of text in any script, with the installed fonts. A font for Latin, Greek and Cyrillic is
// built in.
package label

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/go-text/typesetting/bidi"
	"github.com/go-text/typesetting/di"
	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/font/opentype"
	"github.com/go-text/typesetting/shaping"
	"golang.org/x/image/draw"
	"golang.org/x/image/math/fixed"
	"golang.org/x/image/vector"
	classes "golang.org/x/text/unicode/bidi"
)

// maxRunes bounds the work for a text.
const maxRunes = 256

// Style is the appearance of a label.
type Style struct {
	Size             int // of the font, in pixels
	MaxWidth         int // in pixels; a longer text ends with an ellipsis
	Text, Background color.NRGBA
}

// Painter draws labels and caches their fonts. It is not safe for concurrent use.
type Painter struct {
	fonts  *fontSet
	shaper shaping.HarfbuzzShaper
}

// NewPainter returns a Painter for the fonts that are now in the directories; see SystemDirs.
func NewPainter(dirs []string) (*Painter, error) {
	fonts, err := scanFonts(dirs)
	if err != nil {
		return nil, fmt.Errorf("cannot load the built-in font: %w", err)
	}
	return &Painter{fonts: fonts}, nil
}

// Draw returns a label with an even width and height, or nil for a blank text. complete is false if the fonts cannot
// show all of the text.
func (p *Painter) Draw(text string, style Style) (img *image.NRGBA, complete bool) {
	defer func() {
		if recover() != nil { // the text is untrusted, and a fault of the shaper must cost only its label
			img, complete, p.shaper = nil, false, shaping.HarfbuzzShaper{}
		}
	}()
	margin := style.Size / 3
	line := p.layOut(text, style.Size, style.MaxWidth-2*margin)
	var width fixed.Int26_6
	for _, run := range line {
		width += run.Advance
	}
	if width <= 0 {
		return nil, true
	}
	img = image.NewNRGBA(image.Rect(0, 0, min(width.Ceil()+2*margin+1, style.MaxWidth)&^1, style.Size*8/5&^1))
	draw.Draw(img, img.Rect, image.NewUniform(style.Background), image.Point{}, draw.Src)
	outlines := vector.NewRasterizer(img.Rect.Dx(), img.Rect.Dy())
	pen, complete := fixed.P(margin, style.Size*7/6), true
	for _, run := range line {
		for _, g := range run.Glyphs {
			drawn := drawGlyph(img, outlines, &run, g, pen.Add(fixed.Point26_6{X: g.XOffset, Y: -g.YOffset}))
			pen.X, complete = pen.X+g.Advance, complete && drawn
		}
	}
	outlines.Draw(img, img.Rect, image.NewUniform(style.Text), image.Point{})
	return img, complete
}

// layOut returns the runs of a text as one line, from left to right.
func (p *Painter) layOut(text string, size, width int) shaping.Line {
	runes := []rune(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " "))
	if runes = runes[:min(len(runes), maxRunes)]; len(runes) == 0 || width <= 0 {
		return nil
	}
	direction := baseDirection(runes)
	levels := resolveLevels(runes, direction)
	ellipsis := p.shape([]rune("…"), []bidi.Level{baseLevel(direction)}, size, direction)[0]
	config := shaping.WrapConfig{Direction: direction, TruncateAfterLines: 1, Truncator: ellipsis, BreakPolicy: shaping.Always}
	lines, truncated := new(shaping.LineWrapper).WrapParagraph(config, width, runes, shaping.NewSliceIterator(p.shape(runes, levels, size, direction)))
	if len(lines) == 0 {
		return nil
	}
	if truncated > 0 { // the ellipsis has the offset of the first omitted rune, but belongs at the end of the line
		levels[len(runes)-truncated] = baseLevel(direction)
	}
	reorderRuns(lines[0], levels)
	return lines[0]
}

// shape splits a text by embedding level, script and font, and converts each run to glyphs.
func (p *Painter) shape(text []rune, levels []bidi.Level, size int, direction di.Direction) (runs []shaping.Output) {
	whole := shaping.Input{Text: text, RunEnd: len(text), Direction: direction, Size: fixed.I(size)}
	for _, script := range splitByLevel(new(shaping.Segmenter).Split(whole, fallback{main: p.fonts.builtin}), levels) {
		letters := slices.DeleteFunc(slices.Clone(text[script.RunStart:script.RunEnd]), func(r rune) bool {
			return !unicode.In(r, unicode.Letter, unicode.Mark) || unicode.Is(unicode.Variation_Selector, r)
		})
		if len(letters) == 0 {
			letters = []rune{'a'} // digits and symbols match Latin text
		}
		for _, run := range shaping.SplitByFace(script, fallback{p.fonts.findFace(letters), p.fonts}) {
			runs = append(runs, p.shaper.Shape(run))
		}
	}
	return runs
}

// baseDirection returns the direction of the first strong character (UAX #9, P2).
func baseDirection(text []rune) di.Direction {
	for _, r := range text {
		switch properties, _ := classes.LookupRune(r); properties.Class() {
		case classes.L:
			return di.DirectionLTR
		case classes.R, classes.AL:
			return di.DirectionRTL
		}
	}
	return di.DirectionLTR
}

// baseLevel returns the embedding level of a paragraph.
func baseLevel(direction di.Direction) bidi.Level {
	if direction == di.DirectionRTL {
		return 1
	}
	return 0
}

// resolveLevels returns the embedding level of each rune (UAX #9). It reads an unexported field, because the runs of this
// library and of x/text merge adjacent levels of one direction, such as a number within Hebrew and the English after it.
func resolveLevels(text []rune, direction di.Direction) []bidi.Level {
	base := bidi.LeftToRight
	if direction == di.DirectionRTL {
		base = bidi.RightToLeft
	}
	resolved := reflect.ValueOf(new(bidi.Paragraph).Segment(text, base)).FieldByName("levels")
	levels := make([]bidi.Level, len(text))
	for i := range levels {
		levels[i] = bidi.Level(resolved.Index(i).Int())
	}
	return levels
}

// splitByLevel splits runs wherever the embedding level changes.
func splitByLevel(runs []shaping.Input, levels []bidi.Level) (split []shaping.Input) {
	for _, run := range runs {
		for i := run.RunStart + 1; i < run.RunEnd; i++ {
			if levels[i] != levels[i-1] {
				head := run
				head.RunEnd, run.RunStart = i, i
				split = append(split, head)
			}
		}
		split = append(split, run)
	}
	return split
}

// reorderRuns puts a line into visual order (UAX #9, L2). The order of shaping.LineWrapper ignores nested levels, such
// as a number within Hebrew within English.
func reorderRuns(line shaping.Line, levels []bidi.Level) {
	for level := slices.Max(levels); level > 0; level-- {
		for from, to := 0, 0; from < len(line); from = to + 1 {
			for to = from; to < len(line) && levels[line[to].Runes.Offset] >= level; {
				to++
			}
			slices.Reverse(line[from:to])
		}
	}
}

// drawGlyph draws a bitmap, such as an emoji, or adds an outline. It reports whether the font has the glyph.
func drawGlyph(img *image.NRGBA, outlines *vector.Rasterizer, run *shaping.Output, g shaping.Glyph, origin fixed.Point26_6) bool {
	if bitmap, ok := run.Face.GlyphData(g.GlyphID).(font.GlyphBitmap); ok && bitmap.Format == font.PNG {
		src, err := png.Decode(bytes.NewReader(bitmap.Data))
		if err == nil {
			x, y := origin.X+g.XBearing, origin.Y-g.YBearing
			draw.BiLinear.Scale(img, image.Rect(x.Round(), y.Round(), (x+g.Width).Round(), (y-g.Height).Round()), src, src.Bounds(), draw.Over, nil)
		}
		return err == nil
	}
	outline, _ := run.Face.GlyphDataOutline(g.GlyphID) // a space may have none
	scale := float32(run.Size) / 64 / float32(run.Face.Upem())
	for _, s := range outline.Segments {
		a := s.Args
		for i := range a {
			a[i].X, a[i].Y = float32(origin.X)/64+a[i].X*scale, float32(origin.Y)/64-a[i].Y*scale
		}
		switch s.Op {
		case opentype.SegmentOpMoveTo:
			outlines.ClosePath()
			outlines.MoveTo(a[0].X, a[0].Y)
		case opentype.SegmentOpLineTo:
			outlines.LineTo(a[0].X, a[0].Y)
		case opentype.SegmentOpQuadTo:
			outlines.QuadTo(a[0].X, a[0].Y, a[1].X, a[1].Y)
		case opentype.SegmentOpCubeTo:
			outlines.CubeTo(a[0].X, a[0].Y, a[1].X, a[1].Y, a[2].X, a[2].Y)
		}
	}
	outlines.ClosePath()
	return g.GlyphID != 0
}
