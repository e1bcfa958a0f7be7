package assets

import (
	_ "embed"
	"encoding/json"
	"maps"
	"regexp"
	"strings"

	"dragoman/bridge/catalog"
)

//go:embed page/catalog.js
var catalogReader string

// readerImport matches the path under which a page's source imports the reader, so that Node.js and tsc find it.
var readerImport = regexp.MustCompile(`"[./]+/internal/assets/page/catalog\.js"`)

const (
	readerName      = "catalog.js"
	serverTextsName = "servertexts.js"
)

// A Module is a script that the server adds to a page's files.
type Module struct {
	name   string
	render func() string
}

// Texts returns the reader of the catalogue, together with the texts whose keys have a prefix.
func Texts(c *catalog.Catalog, prefix string) Module {
	return Module{readerName, func() string {
		return strings.NewReplacer(
			`import languages from "./languages.js";`, "const languages = "+encodeTexts(c, prefix)+";",
			`import("./languages.js")`, `import("./`+serverTextsName+`")`,
		).Replace(catalogReader)
	}}
}

// ServerTexts returns the texts of notices and refusals, which the reader loads on demand.
func ServerTexts(c *catalog.Catalog) Module {
	return Module{serverTextsName, func() string {
		return "export default " + encodeTexts(c, "command.", "notice.", "refusal.") + ";\n"
	}}
}

func encodeTexts(c *catalog.Catalog, prefixes ...string) string {
	languages := map[string]map[string]catalog.Message{}
	for _, l := range c.All() {
		languages[l.Code()] = map[string]catalog.Message{}
		for _, prefix := range prefixes {
			maps.Copy(languages[l.Code()], l.Messages(prefix))
		}
	}
	data, _ := json.Marshal(languages) // maps of strings always have an encoding
	return string(data)
}
