package record

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// isPageAsset reports whether a response is a web page or one of its assets, and so not protocol traffic.
func isPageAsset(req *http.Request, resp *http.Response, answer []byte) bool {
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		return false
	}
	if isAssetPath(req.URL.Path) { // also if the file is missing, as favicon.ico often is
		return true
	}
	if resp.StatusCode >= 400 {
		return false
	}
	if strings.Contains(req.URL.Path, "/lobby/") { // the lobby page's queries about its own node
		return true
	}
	kind := resp.Header.Get("Content-Type")
	for _, part := range []string{"text/css", "javascript", "image/", "font/", "audio/", "video/", "wasm", "manifest"} {
		if strings.Contains(kind, part) {
			return true
		}
	}
	begin := bytes.ToLower(bytes.TrimSpace(answer[:min(len(answer), 200)]))
	return bytes.HasPrefix(begin, []byte("<!doctype html")) || bytes.HasPrefix(begin, []byte("<html"))
}

// isAssetPath reports whether a path names a static file, such as a template, a translation or an icon.
func isAssetPath(p string) bool {
	return strings.Contains(p, "/static/") || slices.Contains([]string{
		".html", ".css", ".js", ".map", ".ico", ".png", ".svg", ".gif", ".jpg", ".woff", ".woff2", ".ttf", ".webmanifest",
	}, path.Ext(p))
}

// origin is the address at which a client has reached the recorder.
type origin struct {
	host string
	tls  bool
}

// pageTLS matches the member of a Spreed page's context that selects ws or wss.
var pageTLS = regexp.MustCompile(`"Ssl":\s*(?:true|false)`)

// replaceServer replaces the server's address in a text with the recorder's.
func (o origin) replaceServer(text, server string) string {
	secure := ""
	if o.tls {
		secure = "s"
	}
	host := regexp.QuoteMeta(server)
	urls := regexp.MustCompile(`\b(http|ws)s?://` + host + `([^\w.:-]|$)`)
	text = urls.ReplaceAllString(text, "${1}"+secure+"://"+o.host+"${2}")
	text = regexp.MustCompile(`"Host":\s*"`+host+`"`).ReplaceAllLiteralString(text, `"Host":"`+o.host+`"`)
	return pageTLS.ReplaceAllLiteralString(text, `"Ssl":`+strconv.FormatBool(o.tls))
}

// plainHost matches a Host header that needs no escaping in a page.
var plainHost = regexp.MustCompile(`^[\w.:\[\]-]+$`)

// redirectPage makes a page, or a discovery document, refer to the recorder instead of the server. The request had to
// name the server's host, and a Spreed server writes that name into the page as the address of its WebSocket.
func (o origin) redirectPage(resp *http.Response, server string) error {
	if !plainHost.MatchString(o.host) {
		return nil
	}
	for _, name := range []string{"Location", "Content-Security-Policy", "Content-Security-Policy-Report-Only"} {
		for i, value := range resp.Header[name] {
			resp.Header[name][i] = o.replaceServer(value, server)
		}
	}
	isPage := strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") || strings.Contains(resp.Request.URL.Path, "/.well-known/")
	if !isPage || resp.Request.Method == http.MethodHead {
		return nil
	}
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxBody+1))
	if err = errors.Join(err, resp.Body.Close()); err != nil {
		return err
	}
	if len(data) > maxBody {
		return errors.New("the page is too large to replace the server's address in it")
	}
	text := o.replaceServer(string(data), server)
	resp.Body, resp.ContentLength = io.NopCloser(strings.NewReader(text)), int64(len(text))
	resp.Header.Set("Content-Length", strconv.Itoa(len(text)))
	return nil
}
