package assets

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

const mainModule = `import {
  a,
} from "./a.js";
/** @import {T} from "./types.js" */
const texts = ["Node.js", "../icons.svg#x", "app/icons.svg#x"];
import("./lazy.js");
import(` + "`./${client.name}.js`);"

func newPage(leaf string) *Page {
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		Index:     `<head></head><script type="module" src="app/main.js"></script>`,
		"main.js": mainModule, "a.js": "import \"./main.js\";\nexport * from \"./leaf.js\";", "leaf.js": leaf,
		"types.js": "", "lazy.js": "", "icons.svg": "",
	} {
		files["page/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	return New(files, "app/")
}

func get(p *Page, url string, header ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/"+url, nil)
	if len(header) > 0 {
		r.Header.Set(header[0], header[1])
	}
	p.Serve(w, r, r.URL.Path[1:])
	return w
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestReferences(t *testing.T) {
	p := newPage("")
	listVersioned := func(url string) string {
		found := regexp.MustCompile(`[^/"]+\?v=`+p.load().version).FindAllString(get(p, url).Body.String(), -1)
		return strings.ReplaceAll(strings.Join(found, " "), "?v="+p.load().version, "")
	}
	expect(t, "document", listVersioned(Index), "main.js a.js leaf.js main.js")
	expect(t, "module", listVersioned("main.js?v="+p.load().version), "a.js icons.svg lazy.js ${client.name}.js")
	expect(t, "without a version", get(p, "main.js").Body.String(), mainModule)
	expect(t, "with an invalid version", get(p, "main.js?v=%22123456789ab").Body.String(), mainModule)
}

func TestBlankComments(t *testing.T) {
	const code = "/** @type {A} */ (a).run(\"//\"); /* b */\n  * 2;\n"
	expect(t, "module", blankComments("// a\n  /**\n   * b/c\n   **/\n"+code+"/** d */"), "\n\n\n\n"+code)
}

func TestTwoBuildsBehindOneProxy(t *testing.T) {
	old, upgraded := newPage("1"), newPage("2")
	expect(t, "another node's version", newPage("1").load().version, old.load().version)
	for url, want := range map[string]string{
		"main.js?v=" + upgraded.load().version: "max-age=31536000, immutable", "main.js?v=" + old.load().version: "no-store",
		"main.js": "no-cache", "absent.js?v=" + upgraded.load().version: "",
	} {
		expect(t, url, get(upgraded, url).Header().Get("Cache-Control"), want)
	}
	late := "main.js?v=" + old.load().version
	expect(t, "a late import", get(upgraded, late).Body.String(), get(old, late).Body.String())
	for _, url := range []string{Index, "leaf.js"} {
		tag := get(old, url).Header().Get("ETag")
		expect(t, url+" of the same build", get(old, url, "If-None-Match", tag).Code, http.StatusNotModified)
		expect(t, url+" of another build", get(upgraded, url, "If-None-Match", tag).Code, http.StatusOK)
	}
}

func TestCompression(t *testing.T) {
	for accepted, want := range map[string]string{"": "", "br": "", "gzip; q=0.0": "", "br, GZIP;q=0.5": "gzip", "gzip": "gzip"} {
		w := get(newPage("leaf"), "leaf.js", "Accept-Encoding", accepted)
		expect(t, accepted, w.Header().Get("Content-Encoding"), want)
		expect(t, "Vary", w.Header().Get("Vary"), "Accept-Encoding")
		var body io.Reader = w.Body
		if want != "" {
			body, _ = gzip.NewReader(body)
		}
		data, _ := io.ReadAll(body)
		expect(t, "body", string(data), "leaf")
	}
}

// An import without the version would run a second instance of its module.
func TestProductPages(t *testing.T) {
	unversioned := regexp.MustCompile(`(from |import[ (]).\./.*\.js[^?]`)
	for dir, prefix := range map[string]string{"lobby": "lobby/", "lobby/home": "", "admin": "", "player": ""} {
		p := New(os.DirFS("../../"+dir), prefix, Texts(nil, ""), ServerTexts(nil))
		expect(t, dir+" preloads modules", len(p.load().listModules()) > 3, true)
		for name := range p.load().files {
			w := get(p, name+"?v="+p.load().version)
			expect(t, dir+": "+name, unversioned.FindString(w.Body.String()), "")
			expect(t, name+" has a media type", w.Header().Get("Content-Type") != "", true)
		}
	}
}
