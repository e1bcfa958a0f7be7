package spreed_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"dragoman/dialects/spreed"
)

func TestExtra(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "cloud/extra-head.html", `<%define "extra-head"%><link href="extra/<%.Cfg.S%>/a.css"><%end%>`)
	write(t, dir, "cloud/body.html", `<script data-plugin="<%.S%>/login.js"></script>`)
	write(t, dir, "cloud/static/login.js", "the plugin")
	write(t, dir, "theme/head.html", `<%if .Cfg.WithModule "contacts"%><meta name="theme"><%end%>`)
	write(t, dir, "README", "not an extension")
	h := mount(t, func(c *spreed.Config) {
		c.Assets, c.Extra, c.ExtraD = writeWebClient(t), filepath.Join(dir, "cloud"), dir
	})
	for path, want := range map[string]string{
		"/team":                                  `<link href="extra/static/a.css"><meta name="theme">`,
		"/":                                      `data-plugin="extra.d/static/current/cloud/login.js"`,
		"/extra/static/login.js":                 "the plugin",
		"/extra/static/ver=1/login.js":           "the plugin",
		"/extra.d/static/current/cloud/login.js": "the plugin",
	} {
		if got := body(t, get(h, path)); !strings.Contains(got, want) {
			t.Errorf("%s lacks %s: %s", path, want, got)
		}
	}
	for _, path := range []string{
		"/extra/static/", "/extra/static/absent.js", "/extra/static/..%2fbody.html", "/extra.d/static/1/cloud/..%2fbody.html", "/extra.d/static/1/absent/a.js",
	} {
		if r := get(h, path); r.StatusCode != http.StatusNotFound {
			t.Errorf("%s: %s, want 404", path, r.Status)
		}
	}
}

// The templates of 0.29.5 and later call the function json.
func TestTemplateFunctionJSON(t *testing.T) {
	dir := writeWebClient(t)
	write(t, dir, "html/main.html", `<%define "mainPage"%><script type="application/json"><%json .%></script><%end%>`)
	got := body(t, get(mount(t, func(c *spreed.Config) { c.Assets, c.Title = dir, "</script>" }), "/team"))
	if !strings.Contains(got, `>{"App":"main","Cfg":{"Title":"\u003c/script\u003e",`) {
		t.Errorf("got %s", got)
	}
}

func TestInvalidExtra(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "theme/head.html", `<%.Unknown%>`)
	w := newWorld(t)
	defer w.Rooms.Close(t.Context())
	for want, change := range map[string]func(*spreed.Config){
		"extra: ":        func(c *spreed.Config) { c.Extra = filepath.Join(dir, "absent") },
		"extra_d: theme": func(c *spreed.Config) { c.ExtraD = dir },
	} {
		w.cfg = change
		if err := spreed.New().Mount(http.NewServeMux(), w.Env); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
