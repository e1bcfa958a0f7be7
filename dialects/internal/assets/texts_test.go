package assets

import (
	"strings"
	"testing"
	"testing/fstest"

	"dragoman/bridge/catalog"
	"dragoman/bridge/catalog/catalogtest"
)

func TestPageGetsItsPartOfTheCatalog(t *testing.T) {
	build := func(c *catalog.Catalog) *Page {
		return New(fstest.MapFS{
			"page/" + Index: {Data: []byte(`<head></head><script type="module" src="main.js"></script>`)},
			"page/main.js":  {Data: []byte(`import { textsOf } from "../../internal/assets/page/catalog.js";`)},
		}, "", Texts(c, "notice.when."), ServerTexts(c))
	}
	p := build(nil)
	version := "?v=" + p.load().version
	for _, c := range []struct{ file, has, lacks string }{
		{Index, readerName + version, serverTextsName},
		{"main.js", `"./` + readerName + version, "internal"},
		{readerName, `"notice.when.now":"jetzt"`, "notice.muted"},
		{readerName, `import("./` + serverTextsName + version, "languages.js"},
		{serverTextsName, "notice.muted", `"mail.`},
	} {
		body := get(p, c.file+version).Body.String()
		expect(t, c.file+" has "+c.has, strings.Contains(body, c.has), true)
		expect(t, c.file+" has "+c.lacks, strings.Contains(body, c.lacks), false)
	}
	expect(t, "the version on another node", build(nil).load().version, p.load().version)
	expect(t, "other texts have the same version", build(catalogtest.New()).load().version == p.load().version, false)
}

func TestTextsAreEncodedOnceAtTheFirstRequest(t *testing.T) {
	calls := 0
	p := New(fstest.MapFS{"page/watch.html": {}}, "", Module{"texts.js", func() string { calls++; return "" }})
	other := p.WithIndex("watch.html")
	expect(t, "calls before a request", calls, 0)
	get(other, "texts.js")
	get(p, "texts.js")
	expect(t, "calls after two requests", calls, 1)
}

func BenchmarkNew(b *testing.B) {
	for b.Loop() {
		New(fstest.MapFS{}, "", Texts(nil, "page."), ServerTexts(nil))
	}
}
