package spreed

import (
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// A pageExtension is a subdirectory of Config.ExtraD. It adds to the page, and has static files of its own.
type pageExtension struct {
	name      string
	templates *template.Template // head.html and body.html; both are optional
	static    fs.FS
}

// newTemplates returns an empty set of templates with the web client's delimiters and functions.
func newTemplates() *template.Template {
	return template.New("").Delims("<%", "%>").Funcs(template.FuncMap{"json": encodeForScript})
}

// encodeForScript returns v as JSON. The encoder escapes <, > and &, so the result cannot end a script element.
func encodeForScript(v any) (template.JS, error) {
	text, err := json.Marshal(v)
	return template.JS(text), err
}

// parseOptional adds the files that match a pattern to t. There need not be any.
func parseOptional(t *template.Template, dir, pattern string) error {
	found, err := fs.Glob(os.DirFS(dir), pattern)
	if len(found) > 0 {
		_, err = t.ParseFS(os.DirFS(dir), pattern)
	}
	return err
}

// openExtra opens Config.Extra, whose templates replace those of the web client.
func (p *pages) openExtra(dir string) error {
	if dir == "" {
		return nil
	}
	if _, err := os.ReadDir(dir); err != nil {
		return err
	}
	p.extra = os.DirFS(filepath.Join(dir, assetPath))
	if p.all == nil {
		return nil
	}
	err := parseOptional(p.all, dir, "*.html")
	p.page = p.all.Lookup(mainTemplate)
	return err
}

// openExtensions opens the subdirectories of Config.ExtraD in the order of their names.
func (p *pages) openExtensions(dir string) error {
	if dir == "" {
		return nil
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		sub := filepath.Join(dir, entry.Name())
		if info, err := os.Stat(sub); err != nil || !info.IsDir() { // Stat follows symbolic links
			continue
		}
		x := pageExtension{name: entry.Name(), templates: newTemplates(), static: os.DirFS(filepath.Join(sub, assetPath))}
		if err := errors.Join(parseOptional(x.templates, sub, "head.html"), parseOptional(x.templates, sub, "body.html")); err != nil {
			return fmt.Errorf("%s: %w", x.name, err)
		}
		p.extensions = append(p.extensions, x)
	}
	return err
}

// renderExtensions sets ExtraDHead and ExtraDBody.
func (p *pages) renderExtensions(f *pageData) error {
	for _, x := range p.extensions {
		data := pageData{Cfg: f.Cfg, S: path.Join("extra.d", assetPath, "current", x.name)}
		for name, slot := range map[string]*template.HTML{"head.html": &f.ExtraDHead, "body.html": &f.ExtraDBody} {
			t := x.templates.Lookup(name)
			if t == nil {
				continue
			}
			var out strings.Builder
			if err := t.Execute(&out, data); err != nil {
				return fmt.Errorf("extra_d: %s: %w", x.name, err)
			}
			*slot += template.HTML(out.String())
		}
	}
	return nil
}

func (s *server) serveExtra(w http.ResponseWriter, r *http.Request) { serveStatic(w, r, s.pages.extra) }

func (s *server) serveExtension(w http.ResponseWriter, r *http.Request) {
	for _, x := range s.pages.extensions {
		if x.name == r.PathValue("name") {
			serveStatic(w, r, x.static)
			return
		}
	}
	http.NotFound(w, r)
}
