//go:build long && !race

package label

import "testing"

func TestInstalledFonts(t *testing.T) {
	p := newPainter(t, SystemDirs()...)
	for _, name := range []string{"田中 太郎", "김민수", "प्रिया शर्मा", "สมชาย", "محمد علي", "שרה (Sarah)", "Nguyễn 👩‍💻"} {
		if img, complete := p.Draw(name, testStyle); img == nil || !complete {
			t.Errorf("%s is incomplete; install the fonts with `make fonts`", name)
		}
	}
	// The first and the third letter are the same, in its initial and its medial form.
	if g := p.layOut("محمد", 20, 300)[0].Glyphs; len(g) == 4 && g[1].GlyphID == g[3].GlyphID {
		t.Error("Arabic letters are not joined")
	}
}
