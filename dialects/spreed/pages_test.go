package spreed_test

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects"
	"dragoman/dialects/spreed"
)

// writeWebClient writes a web client whose templates use every field that the original's templates use.
func writeWebClient(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write(t, dir, "static/js/main.js", "the script")
	write(t, dir, "static/favicon.ico", "the icon")
	write(t, dir, "html/main.html", `<%define "mainPage"%><html<%if.Csp%> ng-csp<%end%>><%template "head" .%><body><ui></ui>`+
		`<script data-main="<%.Cfg.S%>/js/<%.App%>" data-plugin="<%.Cfg.Plugin%>"></script><%template "extra-body" .%><%.ExtraDBody%></body></html><%end%>`)
	write(t, dir, "html/head.html", `<%define "head"%><base href="<%.Cfg.B%>"><%template "extra-head" .%><%.ExtraDHead%>`+
		`<script id="globalcontext" type="application/json"><%$%></script><%end%>`)
	write(t, dir, "html/extra.html", `<%define "extra-body"%><%end%><%define "extra-head"%><%end%>`)
	write(t, dir, "html/crawler.html", `<%define "crawlerPage"%><%.Scheme%>://<%.Host%><%.Cfg.B%><%.Room%><%end%>`)
	for _, name := range []string{"pdfcanvas", "odfcanvas", "youtubevideo"} {
		write(t, dir, "html/sandboxes/"+name+"_sandbox.html", `<base href="<%.Cfg.B%>"><script src="<%.Cfg.S%>/js/x.js" data-parent-origin="<%.Origin%>"></script></html>`)
	}
	return dir
}

// TestClientPages checks that the original client's pages are served completely, with their security headers.
func TestClientPages(t *testing.T) {
	dir := writeWebClient(t)
	h := mount(t, func(c *spreed.Config) { c.Assets = dir })
	r := get(h, "/team")
	page := body(t, r)
	if r.StatusCode != http.StatusOK || !strings.HasSuffix(page, "</script></body></html>") {
		t.Errorf("%s, and a page that ends with %q", r.Status, page[max(0, len(page)-60):])
	}
	checkContext(t, page)
	if icon := body(t, get(h, "/favicon.ico")); icon != "the icon" {
		t.Errorf("the icon is %q", icon)
	}
	for header, part := range map[string]string{
		"Content-Security-Policy": "frame-ancestors 'self'", "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer", "Permissions-Policy": "camera=(self)",
	} {
		if !strings.Contains(r.Header.Get(header), part) {
			t.Errorf("%s is %q, want %s", header, r.Header.Get(header), part)
		}
	}
	for name, policy := range map[string]string{
		"pdfcanvas": "script-src https://meet.example:8443 blob: 'unsafe-eval'", "odfcanvas": "script-src https://meet.example:8443;", "youtubevideo": "default-src 'none'",
	} {
		r := get(h, "/sandbox/https:/meet.example:8443/"+name+".html")
		if text := body(t, r); r.StatusCode != http.StatusOK || !strings.HasSuffix(text, `data-parent-origin="https://meet.example:8443"></script></html>`) {
			t.Errorf("%s: %s %s", name, r.Status, text)
		}
		if got := r.Header.Get("Content-Security-Policy"); !strings.Contains(got, policy) || !strings.Contains(got, "sandbox allow-scripts") {
			t.Errorf("%s: Content-Security-Policy is %q, want %q", name, got, policy)
		}
	}
	for path, want := range map[string]int{
		"/sandbox/https:/meet.example/nothing.html": 404, "/sandbox/https:/meet.example/pdfcanvas": 404, "/sandbox/data:/x/pdfcanvas.html": 400,
		"/sandbox/https:/x;script-src%20*/pdfcanvas.html": 400, "/sandbox/https:/x/a.html/room": 200,
	} {
		if r := get(h, path); r.StatusCode != want {
			t.Errorf("%s: %s, want %d", path, r.Status, want)
		}
	}
}

// TestPolicy checks that the operator can configure the Content-Security-Policy.
func TestPolicy(t *testing.T) {
	dir := writeWebClient(t)
	for set, want := range map[string]string{"none": "", "default-src 'self'; frame-ancestors https://cloud.example": "default-src 'self'; frame-ancestors https://cloud.example"} {
		h := mount(t, func(c *spreed.Config) { c.Assets, c.ContentSecurityPolicy = dir, set })
		if got := get(h, "/").Header.Get("Content-Security-Policy"); got != want {
			t.Errorf("%q: %q, want %q", set, got, want)
		}
	}
	videos := func(modules ...string) bool {
		h := mount(t, func(c *spreed.Config) { c.Assets, c.Modules = dir, modules })
		return strings.Contains(get(h, "/").Header.Get("Content-Security-Policy"), "youtube")
	}
	if !videos("youtube") || videos("presentation") {
		t.Error("the policy must allow YouTube exactly when that module is enabled")
	}
	if got := get(mount(t, nil), "/").Header.Get("Content-Security-Policy"); !strings.HasPrefix(got, "default-src 'none'") {
		t.Errorf("the placeholder page has policy %q, want default-src 'none'", got)
	}
}

// TestLanguages checks that the page lists the browser's languages under the names that the client uses.
func TestLanguages(t *testing.T) {
	dir := writeWebClient(t)
	h := mount(t, func(c *spreed.Config) { c.Assets = dir })
	for accepted, want := range map[string][]string{
		"": {"en"}, "de": {"de"}, "en-US,en;q=0.8, zh-CN;q=0.9,*;q=0.5,fr;q=0": {"en-us", "zh-cn", "en"}, "da;q=x, en-gb ; q=0.8": {"da", "en-gb"}, ";;,": {"en"},
	} {
		r := httptest.NewRequest(http.MethodGet, "http://meet.example/team", nil)
		r.Header.Set("Accept-Language", accepted)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		_, rest, _ := strings.Cut(w.Body.String(), `type="application/json">`)
		text, _, _ := strings.Cut(rest, "</script>")
		var c struct{ Languages []string }
		if err := json.Unmarshal([]byte(text), &c); err != nil || !slices.Equal(c.Languages, want) {
			t.Errorf("%q: %q, want %q (%v)", accepted, c.Languages, want, err)
		}
	}
}

// TestTemplatesThatFail checks that broken templates fail at startup, and that a later failure does not send a
// partial page.
func TestTemplatesThatFail(t *testing.T) {
	for name, text := range map[string]string{
		"main.html":                    `<%define "mainPage"%><p>half a page<%.Nothing%><%end%>`,
		"sandboxes/a_sandbox.html":     `<p>half a page<%.Nothing%>`,
		"sandboxes/sub/b_sandbox.html": `<%template "missing"%>`,
	} {
		dir := writeWebClient(t)
		write(t, dir, "html/"+name, text)
		w := newWorld(t)
		w.cfg = func(c *spreed.Config) { c.Assets = dir }
		if err := spreed.New().Mount(http.NewServeMux(), w.Env); err == nil || !strings.HasPrefix(err.Error(), "assets: ") {
			t.Errorf("%s: %v", name, err)
		}
		_ = w.Rooms.Close(context.Background())
	}
	dir := writeWebClient(t)
	write(t, dir, "html/main.html", `<%define "mainPage"%><p>half a page<%if eq .Room "bad"%><%.Nothing%><%end%><%end%>`)
	var log bytes.Buffer
	w := newWorld(t)
	defer w.Rooms.Close(context.Background())
	w.Env.Log = slog.New(slog.NewTextHandler(&log, nil))
	w.cfg = func(c *spreed.Config) { c.Assets = dir }
	mux := http.NewServeMux()
	if err := spreed.New().Mount(mux, w.Env); err != nil {
		t.Fatal(err)
	}
	r := get(mux, "/bad")
	if text := body(t, r); r.StatusCode != http.StatusInternalServerError || strings.Contains(text, "half a page") || !strings.Contains(log.String(), "level=ERROR") {
		t.Errorf("%s %q; the log has %q", r.Status, text, log.String())
	}
}

// TestPageAddresses checks that the page contains the right WebSocket address, even behind a proxy that sets no
// X-Forwarded-Proto.
func TestPageAddresses(t *testing.T) {
	w := newWorld(t)
	defer w.Rooms.Close(context.Background())
	dir := writeWebClient(t)
	w.cfg = func(c *spreed.Config) { c.Assets = dir }
	w.Env.Outside = dialects.PublicEndpoints{
		Public: &url.URL{Scheme: "https", Host: "dragoman.example"}, Prefix: "/spreed/", Hosts: []string{"meet.old.example"},
	}
	router, err := dialects.NewRouter([]dialects.Route{{Dialect: spreed.New(), Env: w.Env, Hosts: w.Env.Outside.Hosts}}, http.NotFoundHandler())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		h               http.Handler
		host, path      string
		wantHost, wantB string
		ssl             bool
	}{
		{router, "127.0.0.1:8080", "/spreed/team", "dragoman.example", "/spreed/", true},
		{router, "meet.old.example", "/team", "meet.old.example", "/", true},
		{router.Only("spreed"), "meet.example", "/team", "meet.example", "/", true},
		{router.Only("spreed"), "10.0.0.5:8084", "/team", "10.0.0.5:8084", "/", false},
	} {
		r := httptest.NewRequest(http.MethodGet, "http://x"+c.path, nil)
		r.Host = c.host
		rw := httptest.NewRecorder()
		c.h.ServeHTTP(rw, r)
		_, rest, _ := strings.Cut(rw.Body.String(), `type="application/json">`)
		text, _, _ := strings.Cut(rest, "</script>")
		var got struct {
			Host string
			Ssl  bool
			Cfg  struct{ B string }
		}
		if err := json.Unmarshal([]byte(text), &got); err != nil || got.Host != c.wantHost || got.Ssl != c.ssl || got.Cfg.B != c.wantB {
			t.Errorf("%s%s: %+v, want %s %s %t (%v)", c.host, c.path, got, c.wantHost, c.wantB, c.ssl, err)
		}
	}
}
