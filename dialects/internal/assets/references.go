package assets

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// rewriteRevision is part of each version. Raise it when the same source yields another response.
const rewriteRevision = 2

var (
	// reference matches a quoted path, or a template literal with one placeholder for the file's name.
	reference    = regexp.MustCompile("[\"`][\\w./-]+(?:\\$\\{[^}]*\\})?\\.(?:js|css|svg)[\"`#]")
	moduleScript = regexp.MustCompile(`<script type="module"[^>]* src="([^"]+)"`)
	staticImport = regexp.MustCompile(`(?m)^(?:import|export) (?:[\w\s{},*$]+ from )?"(\./[^"]+)"`)
	commentLines = regexp.MustCompile(`(?m)^ *(?://.*|/\*(?:[^*]|\*+[^*/])*\*+/)$`)
)

// blankComments empties the lines that hold only a comment, and so preserves the line numbers in stack traces. It does
// not recognize template literals.
func blankComments(source string) string {
	return commentLines.ReplaceAllStringFunc(source, func(comment string) string { return strings.Repeat("\n", strings.Count(comment, "\n")) })
}

// nameOf returns the file name in a reference from a module or the document.
func (p *fileSet) nameOf(url string) string {
	return strings.TrimPrefix(strings.TrimPrefix(url, "./"), p.prefix)
}

// addVersion appends a version to the references to the page's own files.
func (p *fileSet) addVersion(source, version string) string {
	return reference.ReplaceAllStringFunc(source, func(quoted string) string {
		end := len(quoted) - 1
		url := quoted[1:end]
		if p.files[p.nameOf(url)] == nil && !strings.HasPrefix(url, "./${") {
			return quoted
		}
		return quoted[:end] + "?v=" + version + quoted[end:]
	})
}

// listModules returns the modules that the document needs before its scripts run.
func (p *fileSet) listModules() (names []string) {
	collect := func(pattern *regexp.Regexp, from string) {
		for _, match := range pattern.FindAllStringSubmatch(p.files[from].source, -1) {
			if name := p.nameOf(match[1]); p.files[name] != nil && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	collect(moduleScript, Index)
	for i := 0; i < len(names); i++ { // names grows
		collect(staticImport, names[i])
	}
	return names
}

// renderIndex returns the document with links that request all its modules in one round.
func (p *fileSet) renderIndex() string {
	var links strings.Builder
	for _, name := range p.listModules() {
		fmt.Fprintf(&links, "<link rel=\"modulepreload\" href=%q>\n", p.prefix+name)
	}
	return p.addVersion(strings.Replace(p.files[Index].source, "</head>", links.String()+"</head>", 1), p.version)
}
