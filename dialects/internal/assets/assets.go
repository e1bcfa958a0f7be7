// Package assets serves the files of a web page compressed, preloaded and cached, without a build step.
//
// The page's version is a hash of all its files. The server appends it as ?v=VERSION to each reference between them,
// and only a response for the node's own version may be cached without revalidation. Nodes of different builds
// behind one proxy therefore cannot poison a cache.
package assets

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Index is the name of a page's document.
const Index = "index.html"

const (
	directory  = "page"
	hashLength = 12 // hexadecimal digits
)

var mediaTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".svg": "image/svg+xml",
}

// Page holds the files of one page. It is safe for concurrent use.
type Page struct {
	read   func() *fileSet
	loaded atomic.Pointer[fileSet]
}

// fileSet is the content of a page. It is read at the first request, because encoding the texts would slow a node's start.
type fileSet struct {
	files   map[string]*file
	prefix  string
	version string
}

// file caches its two forms at their first request, so that starting a node does not compress anything.
type file struct {
	source           string
	plain, versioned atomic.Pointer[content]
}

// content is a response body in both encodings.
type content struct {
	identity, gzipped []byte
	hash              string
}

// New reads the directory "page" of an embedded file system. prefix is the files' URL relative to the document, and may
// be empty.
func New(embedded fs.FS, prefix string, modules ...Module) *Page {
	return &Page{read: func() *fileSet { return readFiles(embedded, prefix, modules) }}
}

// load returns the page's files. Concurrent first calls each read them.
func (p *Page) load() *fileSet {
	if p.loaded.Load() == nil {
		p.loaded.CompareAndSwap(nil, p.read())
	}
	return p.loaded.Load()
}

func readFiles(embedded fs.FS, prefix string, modules []Module) *fileSet {
	p := &fileSet{files: map[string]*file{}, prefix: prefix}
	summary := fmt.Appendln(nil, rewriteRevision)
	entries, _ := fs.ReadDir(embedded, directory) // embedded files are always readable
	for _, e := range entries {
		data, _ := fs.ReadFile(embedded, path.Join(directory, e.Name()))
		p.files[e.Name()] = &file{source: readerImport.ReplaceAllLiteralString(string(data), `"./`+readerName+`"`)}
		summary = fmt.Appendln(summary, e.Name(), Hash(data))
	}
	for _, m := range modules {
		source := m.render()
		p.files[m.name] = &file{source: source}
		summary = fmt.Appendln(summary, m.name, Hash([]byte(source)))
	}
	p.version = Hash(summary)
	return p
}

// WithIndex returns a page that has the same files, and one of them as its document.
func (p *Page) WithIndex(name string) *Page {
	return &Page{read: func() *fileSet {
		other := *p.load()
		other.files = maps.Clone(other.files)
		other.files[Index] = &file{source: other.files[name].source}
		return &other
	}}
}

// Hash returns a short hash of a file, for a URL or an entity tag.
func Hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])[:hashLength]
}

func isHash(text string) bool {
	return len(text) == hashLength && strings.Trim(text, "0123456789abcdef") == ""
}

// ServeHTTP serves a page at the root of its listener.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.Serve(w, r, cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), Index))
}

// Serve responds with a file. The caller sets Cache-Control for Index, to no-cache or no-store.
func (p *Page) Serve(w http.ResponseWriter, r *http.Request, name string) { p.load().serve(w, r, name) }

func (p *fileSet) serve(w http.ResponseWriter, r *http.Request, name string) {
	f := p.files[name]
	if f == nil {
		http.NotFound(w, r)
		return
	}
	head := w.Header()
	head.Set("Content-Type", mediaTypes[path.Ext(name)])
	switch version := r.URL.Query().Get("v"); {
	case name == Index:
		loadContent(&f.versioned, p.renderIndex).serve(w, r)
	case version == p.version:
		head.Set("Cache-Control", "max-age=31536000, immutable")
		if path.Ext(name) == ".js" { // a module has the policies of its document, and they are a quarter of its size
			head.Del("Content-Security-Policy")
			head.Del("Permissions-Policy")
		}
		loadContent(&f.versioned, func() string { return p.addVersion(blankComments(f.source), version) }).serve(w, r)
	case isHash(version):
		// A page of another build keeps its version in the imports, or else it would run its modules a second time.
		head.Set("Cache-Control", "no-store")
		w.Write([]byte(p.addVersion(blankComments(f.source), version)))
	default:
		head.Set("Cache-Control", "no-cache")
		loadContent(&f.plain, func() string { return f.source }).serve(w, r)
	}
}

// loadContent returns cached content. Concurrent first calls each render it.
func loadContent(cache *atomic.Pointer[content], render func() string) *content {
	if c := cache.Load(); c != nil {
		return c
	}
	data := []byte(render())
	var gzipped bytes.Buffer
	w := gzip.NewWriter(&gzipped)
	_, _ = w.Write(data) // a buffer accepts every write
	_ = w.Close()
	c := &content{data, gzipped.Bytes(), Hash(data)}
	cache.Store(c)
	return c
}

func (c *content) serve(w http.ResponseWriter, r *http.Request) {
	body, tag := c.identity, c.hash
	if acceptsGzip(r) && r.Header.Get("Range") == "" {
		body, tag = c.gzipped, tag+"-gz"
		w.Header().Set("Content-Encoding", "gzip")
	}
	w.Header().Add("Vary", "Accept-Encoding")
	w.Header().Set("ETag", strconv.Quote(tag))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}

// acceptsGzip evaluates Accept-Encoding (RFC 9110, 12.5.3).
func acceptsGzip(r *http.Request) bool {
	header := strings.ToLower(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), " ", ""))
	for item := range strings.SplitSeq(header, ",") {
		if coding, weight, weighted := strings.Cut(item, ";q="); coding == "gzip" {
			return !weighted || strings.Trim(weight, "0.") != ""
		}
	}
	return false
}
