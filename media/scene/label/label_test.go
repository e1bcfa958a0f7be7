package label

import (
	"image/color"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/font/gofont/gomono"
)

var testStyle = Style{Size: 20, MaxWidth: 301, Text: color.NRGBA{A: 255}}

func newPainter(t testing.TB, dirs ...string) *Painter {
	p, err := NewPainter(dirs)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestBuiltInFont(t *testing.T) {
	p := newPainter(t)
	for text, want := range map[string]bool{"Çelik Ελένη Иван": true, "a\nb\x00": true, strings.Repeat("W", 5000): true, "Ann 田中": false} {
		img, complete := p.Draw(text, testStyle)
		if complete != want || img == nil || img.Rect.Dx() > 300 || slices.Max(img.Pix) != 255 {
			t.Errorf("%.20q: complete is %v, or the image is blank or too wide", text, complete)
		}
	}
	if img, complete := p.Draw(" \n", testStyle); img != nil || !complete {
		t.Error("a blank text has a label")
	}
}

func TestDamagedFontsAreSkipped(t *testing.T) {
	dir := t.TempDir()
	for name, data := range map[string][]byte{"a.ttf": nil, "b.ttf": gomono.TTF[:9000], "c.TTF": gomono.TTF} {
		os.WriteFile(filepath.Join(dir, name), data, 0o600)
	}
	glyphs := newPainter(t, dir, filepath.Join(dir, "missing")).layOut("iW", 20, 300)[0].Glyphs
	if glyphs[0].Advance != glyphs[1].Advance {
		t.Error("the installed monospaced font is not used")
	}
}

// drawnOrder returns the characters of a label from left to right.
func drawnOrder(p *Painter, text string, width int) string {
	var got []rune
	for _, run := range p.layOut(text, 20, width) {
		for _, g := range run.Glyphs {
			if ellipsis, _ := run.Face.NominalGlyph('…'); g.GlyphID == ellipsis {
				got = append(got, '…')
			} else {
				got = append(got, []rune(text)[g.TextIndex()])
			}
		}
	}
	return string(got)
}

// The orders are those of Chromium with dir="auto". A bracket is listed as typed, although it may be drawn mirrored.
func TestVisualOrder(t *testing.T) {
	p := newPainter(t)
	for text, want := range map[string]string{
		"אב": "בא", "ab אב": "ab בא", "אב cd": "cd בא", "אב 12 גד": "דג 12 בא", "x אב 12 גד": "x דג 12 בא",
		"Room חדר 2 Berlin": "Room 2 רדח Berlin", "Ali (غرفة 3)": "Ali (3 ةفرغ)", "x אב 12, y": "x 12 בא, y",
	} {
		if got := drawnOrder(p, text, 1000); got != want {
			t.Errorf("%+q is drawn as %+q", text, got)
		}
	}
}

func TestEllipsisEndsTheLine(t *testing.T) {
	p := newPainter(t)
	if got := drawnOrder(p, "a "+strings.Repeat("א", 50), 100); !strings.HasSuffix(got, "…") {
		t.Errorf("a left-to-right text is drawn as %+q", got)
	}
	if got := drawnOrder(p, "א "+strings.Repeat("a", 50), 100); !strings.HasPrefix(got, "…") {
		t.Errorf("a right-to-left text is drawn as %+q", got)
	}
}
