package spreed

import (
	"bytes"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
)

// pages are the pages and the assets of the original web client (PROTOCOL.md 1.3), or
// without them a page that says what this is.
type pages struct {
	page   *template.Template
	all    *template.Template // nil: there are no others
	static http.Handler       // nil: there are no assets
	icon   string             // among them
}

// iconIn is where a client has its icon: that differs between versions.
func iconIn(static fs.FS) string {
	const old = "img/favicon.ico"
	if _, err := fs.Stat(static, old); err != nil {
		return path.Base(old)
	}
	return old
}

// plainPage is shown where no web client is installed.
const plainPage = `<!doctype html>
<html><head><meta charset="utf-8"><title>{{.Cfg.Title}}</title></head>
<body><h1>{{.Cfg.Title}}</h1>
<p>This is a conferencing bridge. It speaks the Spreed WebRTC channeling protocol at {{.Cfg.B}}ws;
the web client is not installed here.</p></body></html>
`

// clientPage is what the original web client needs of its page, for a directory
// without templates.
const clientPage = `<!doctype html>
<html class="no-js wf-loading"><head><meta charset="utf-8"><title>{{.Cfg.Title}}</title>
<base href="{{.Cfg.B}}">
<link rel="stylesheet" type="text/css" href="{{.S}}/css/bootstrap.min.css">
<link rel="stylesheet" type="text/css" href="{{.S}}/css/font-awesome.min.css">
<link rel="stylesheet" type="text/css" href="{{.S}}/css/main.min.css">
<script id="globalcontext" type="application/json">{{.}}</script></head>
<body spreed-webrtc><ui></ui>
<script data-main="{{.S}}/js/{{.App}}" data-plugin="{{.Cfg.Plugin}}" src="{{.S}}/js/libs/require/require.js"></script>
</body></html>
`

// What the client's own templates are called.
const (
	mainTemplate   = "mainPage"
	sandboxEnding  = "_sandbox.html"
	templateFolder = "html"
)

func openPages(cfg Config) (pages, error) {
	if cfg.Assets == "" {
		t, err := template.New("page").Parse(plainPage)
		return pages{page: t}, err
	}
	dir := os.DirFS(cfg.Assets)
	if _, err := fs.Stat(dir, assetPath); err != nil {
		return pages{}, fmt.Errorf("assets: %w", err)
	}
	static, err := fs.Sub(dir, assetPath) // nothing beside it is anybody's business
	if err != nil {
		return pages{}, fmt.Errorf("assets: %w", err)
	}
	p := pages{static: http.FileServerFS(static), icon: iconIn(static)}
	found, err := templatesIn(dir)
	if err != nil {
		return p, fmt.Errorf("assets: %w", err)
	}
	if len(found) == 0 {
		p.page, err = template.New("page").Parse(clientPage)
		return p, err
	}
	// The client's templates have their own delimiters.
	if p.all, err = template.New("").Delims("<%", "%>").ParseFS(dir, found...); err != nil {
		return p, fmt.Errorf("assets: %w", err)
	}
	if p.page = p.all.Lookup(mainTemplate); p.page == nil {
		return p, fmt.Errorf("assets: the templates in %s define no %s", templateFolder, mainTemplate)
	}
	return p, p.try(cfg)
}

// templatesIn lists the templates, also those in folders.
func templatesIn(dir fs.FS) (found []string, err error) {
	if _, err := fs.Stat(dir, templateFolder); err != nil {
		return nil, nil // a client without templates
	}
	err = fs.WalkDir(dir, templateFolder, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && path.Ext(name) == ".html" {
			found = append(found, name)
		}
		return err
	})
	return found, err
}

// try renders each page once, so that a broken template fails at startup.
func (p pages) try(cfg Config) error {
	f := frame{App: "main", Cfg: cfg.settings(), S: assetPath, Languages: []string{"en"}}
	for _, t := range p.all.Templates() {
		if t != p.page && path.Ext(t.Name()) != ".html" {
			continue // a part of others
		}
		if err := t.Execute(io.Discard, f); err != nil {
			return fmt.Errorf("assets: %w", err)
		}
	}
	return nil
}

// render writes a page, all of it or none.
func (s *server) render(w http.ResponseWriter, t *template.Template, f frame) {
	var page bytes.Buffer
	if err := t.Execute(&page, f); err != nil {
		s.env.Log.Error("a page of the web client cannot be made", "err", err)
		http.Error(w, "this page cannot be shown: its template is wrong", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	_, _ = page.WriteTo(w) // the client may be gone
}
