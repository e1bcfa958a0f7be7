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
	"path/filepath"
)

// pages holds the templates and assets of the original web client (PROTOCOL.md 1.3), or a placeholder page if the
// client is not installed.
type pages struct {
	page   *template.Template
	all    *template.Template // nil if the client has no templates
	static fs.FS              // nil if there are no assets
	icon   string             // path of the favicon in static

	extra      fs.FS // the static files of Config.Extra; may be nil
	extensions []pageExtension
}

// findIcon returns the path of the favicon, which differs between client versions.
func findIcon(static fs.FS) string {
	const old = "img/favicon.ico"
	if _, err := fs.Stat(static, old); err != nil {
		return path.Base(old)
	}
	return old
}

// plainPage is served if no web client is installed.
const plainPage = `<!doctype html>
<html><head><meta charset="utf-8"><title>{{.Cfg.Title}}</title></head>
<body><h1>{{.Cfg.Title}}</h1>
<p>This is a conferencing bridge. It serves the Spreed WebRTC channeling protocol at {{.Cfg.B}}ws;
the web client is not installed here.</p></body></html>
`

// clientPage is the minimal page for the original web client. It is used if the assets directory has no templates.
const clientPage = `<!doctype html>
<html class="no-js wf-loading"><head><meta charset="utf-8"><title>{{.Cfg.Title}}</title>
<base href="{{.Cfg.B}}">
<link rel="stylesheet" type="text/css" href="{{.S}}/css/bootstrap.min.css">
<link rel="stylesheet" type="text/css" href="{{.S}}/css/font-awesome.min.css">
<link rel="stylesheet" type="text/css" href="{{.S}}/css/main.min.css">
<script id="globalcontext" type="application/json">{{.}}</script>{{.ExtraDHead}}</head>
<body spreed-webrtc><ui></ui>
<script data-main="{{.S}}/js/{{.App}}" data-plugin="{{.Cfg.Plugin}}" src="{{.S}}/js/libs/require/require.js"></script>
{{.ExtraDBody}}</body></html>
`

// Names of the web client's own templates.
const (
	mainTemplate   = "mainPage"
	sandboxEnding  = "_sandbox.html"
	templateFolder = "html"
)

func openPages(cfg Config) (pages, error) {
	p, err := openAssets(cfg)
	if err != nil {
		return p, err
	}
	if err := p.openExtra(cfg.Extra); err != nil {
		return p, fmt.Errorf("extra: %w", err)
	}
	if err := p.openExtensions(cfg.ExtraD); err != nil {
		return p, fmt.Errorf("extra_d: %w", err)
	}
	return p, p.testRender(cfg)
}

func openAssets(cfg Config) (pages, error) {
	if cfg.Assets == "" {
		t, err := template.New("page").Parse(plainPage)
		return pages{page: t}, err
	}
	dir := os.DirFS(cfg.Assets)
	if _, err := os.Stat(filepath.Join(cfg.Assets, assetPath)); err != nil { // unlike dir, it reports the whole path
		return pages{}, fmt.Errorf("assets: %w", err)
	}
	static, err := fs.Sub(dir, assetPath) // files outside static must not be served
	if err != nil {
		return pages{}, fmt.Errorf("assets: %w", err)
	}
	p := pages{static: static, icon: findIcon(static)}
	found, err := listTemplates(dir)
	if err != nil {
		return p, fmt.Errorf("assets: %w", err)
	}
	if len(found) == 0 {
		p.page, err = template.New("page").Parse(clientPage)
		return p, err
	}
	if p.all, err = newTemplates().ParseFS(dir, found...); err != nil {
		return p, fmt.Errorf("assets: %w", err)
	}
	if p.page = p.all.Lookup(mainTemplate); p.page == nil {
		return p, fmt.Errorf("assets: the templates in %s define no %s", templateFolder, mainTemplate)
	}
	return p, nil
}

// listTemplates lists the template files, including those in subdirectories.
func listTemplates(dir fs.FS) (found []string, err error) {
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

// testRender renders each page once, so that a broken template fails at startup.
func (p *pages) testRender(cfg Config) error {
	f := pageData{App: "main", Cfg: cfg.settings(), S: assetPath, Languages: []string{"en"}}
	if err := p.renderExtensions(&f); err != nil || p.all == nil {
		return err
	}
	for _, t := range p.all.Templates() {
		if t != p.page && path.Ext(t.Name()) != ".html" {
			continue // a partial template
		}
		if err := t.Execute(io.Discard, f); err != nil {
			return fmt.Errorf("assets: %w", err)
		}
	}
	return nil
}

// render writes a page. It buffers the output, so that a template error does not send a partial page.
func (s *server) render(w http.ResponseWriter, t *template.Template, f pageData) {
	var page bytes.Buffer
	err := s.pages.renderExtensions(&f)
	if err == nil {
		err = t.Execute(&page, f)
	}
	if err != nil {
		s.env.Log.Error("could not render the Spreed web client's page; check the templates in dialects.spreed.assets, extra and extra_d", "err", err)
		http.Error(w, "cannot display this page: template error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	_, _ = page.WriteTo(w) // the client may have disconnected
}
