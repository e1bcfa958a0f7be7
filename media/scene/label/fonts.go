package label

import (
	"bytes"
	"cmp"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/font/opentype"
	"github.com/go-text/typesetting/font/opentype/tables"
	"github.com/go-text/typesetting/fontscan"
	"golang.org/x/image/font/gofont/goregular"
)

// SystemDirs returns the host's font directories, including those of its fontconfig files.
func SystemDirs() []string {
	dirs, _ := fontscan.DefaultFontDirectories(log.New(io.Discard, "", 0)) // it fails if there are none
	return dirs
}

// fontFile is an installed font. Of a collection, only the first font is used.
type fontFile struct {
	path  string
	rank  int // the lowest is preferred
	chars font.Cmap
	face  *font.Face // nil until a character needs it
}

// fontSet selects a font for each character. fontscan.FontMap is not used, because it needs a writable cache and does
// not find fonts that are installed while the process runs.
type fontSet struct {
	files   []fontFile
	builtin *font.Face
}

func scanFonts(dirs []string) (*fontSet, error) {
	builtin, err := font.ParseTTF(bytes.NewReader(goregular.TTF))
	if err != nil {
		return nil, err
	}
	s := &fontSet{builtin: builtin}
	for _, dir := range dirs {
		_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error { // unreadable entries are skipped
			if slices.Contains([]string{".ttf", ".otf", ".ttc", ".otc"}, strings.ToLower(filepath.Ext(name))) {
				s.addFile(filepath.Join(dir, name))
			}
			return nil
		})
	}
	slices.SortStableFunc(s.files, func(a, b fontFile) int { return cmp.Compare(a.rank, b.rank) })
	return s, nil
}

// readFont calls read if the file is a font. A damaged font is skipped, even if its parser panics.
func readFont(path string, read func(*opentype.Loader)) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()
	defer func() { _ = recover() }()
	if loaders, err := opentype.NewLoaders(f); err == nil && len(loaders) > 0 {
		read(loaders[0])
	}
}

func (s *fontSet) addFile(path string) {
	readFont(path, func(l *opentype.Loader) {
		raw, _ := l.RawTable(opentype.MustNewTag("cmap")) // a missing table fails to parse
		table, _, err := tables.ParseCmap(raw)
		if err != nil {
			return
		}
		if chars, _, err := font.ProcessCmap(table, tables.FPNone); err == nil {
			description, _ := font.Describe(l, nil)
			s.files = append(s.files, fontFile{path: path, rank: rankFont(description), chars: chars})
		}
	})
}

// rankFont prefers regular sans-serif fonts, and among them Noto, whose scripts match each other.
func rankFont(d font.Description) (rank int) {
	family := font.NormalizeFamily(d.Family)
	emoji := strings.Contains(family, "emoji")
	for _, preferred := range []bool{
		d.Aspect.Style == font.StyleNormal && d.Aspect.Weight == font.WeightNormal && d.Aspect.Stretch == font.StretchNormal,
		!strings.Contains(family, "mono"),
		strings.Contains(family, "sans") || emoji,
		family == "notosans",
		strings.HasPrefix(family, "noto"),
		emoji,
	} {
		if rank *= 2; !preferred {
			rank++
		}
	}
	return rank
}

// findFace returns the font that has the most of the characters, preferring the better rank.
func (s *fontSet) findFace(text []rune) *font.Face {
	for {
		best, most := -1, 0
		for i := 0; i < len(s.files) && most < len(text); i++ {
			if n := countCovered(s.files[i].chars, text); n > most {
				best, most = i, n
			}
		}
		if best < 0 || countCovered(s.builtin.Cmap, text) > most {
			return s.builtin
		}
		f := &s.files[best]
		if f.face == nil {
			readFont(f.path, func(l *opentype.Loader) {
				if parsed, err := font.NewFont(l); err == nil {
					f.face = font.NewFace(parsed)
				}
			})
		}
		if f.face != nil {
			return f.face
		}
		s.files = slices.Delete(s.files, best, best+1)
	}
}

func countCovered(chars font.Cmap, text []rune) (n int) {
	for _, r := range text {
		if glyph, ok := chars.Lookup(r); ok && glyph != 0 {
			n++
		}
	}
	return n
}

// fallback is a shaping.Fontmap that uses one font where possible. Letters join only within a font.
type fallback struct {
	main   *font.Face
	others *fontSet // nil: none
}

// ResolveFace implements shaping.Fontmap.
func (f fallback) ResolveFace(r rune) *font.Face {
	if text := []rune{r}; f.others != nil && countCovered(f.main.Cmap, text) == 0 {
		return f.others.findFace(text)
	}
	return f.main
}
