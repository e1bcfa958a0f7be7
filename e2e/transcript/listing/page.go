package listing

import (
	"bufio"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"regexp"
	"strings"

	"dragoman/dialects/transcript"
)

//go:embed page
var pageFiles embed.FS

// maxFrame is the number of bytes of a step that a page holds.
const maxFrame = 64 << 10

// A pageFile is an item of a page's list of files. page/main.js describes the fields of this type and the next two.
type pageFile struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	Verdict string `json:"verdict"`
	Summary string `json:"summary"`

	load func() *diagram // lets a page of many files be written one file at a time
}

// A diagram is the data of one file, which the page parses when the file is selected.
type diagram struct {
	Lanes    []lane            `json:"lanes"`
	Rows     []row             `json:"rows"`
	Names    map[string]string `json:"names"`
	All      bool              `json:"all"`
	Error    string            `json:"error"`
	Hints    []string          `json:"hints,omitempty"`
	Compared bool              `json:"compared"`
	Findings []finding         `json:"findings,omitempty"`
}

type lane struct {
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

// A row is a step, or a difference that has no step.
type row struct {
	Line    int    `json:"line"`
	Time    string `json:"time,omitempty"`
	Lane    int    `json:"lane,omitzero"` // from 1; 0 is the server's
	Role    role   `json:"role"`
	Text    string `json:"text"`
	Note    string `json:"note,omitempty"`
	Routine bool   `json:"routine,omitzero"`
	Mark    string `json:"mark,omitempty"`

	step *transcript.Step // nil for a difference
}

// WritePage writes a self-contained HTML page with a sequence diagram.
func (l *Listing) WritePage(w io.Writer, o Options) error {
	file := pageFile{Name: o.Clean(l.file), Title: o.Clean(l.script.Title), load: func() *diagram { return l.newDiagram(o) }}
	return writePage(w, file.Name, []pageFile{file}, o)
}

func (l *Listing) newDiagram(o Options) *diagram {
	d := &diagram{Lanes: []lane{{Name: "Server"}}, Rows: make([]row, len(l.entries)), Names: map[string]string{}, All: o.All}
	if !l.isMeeting() {
		d.Lanes[0].Detail = o.Clean(l.script.Dialect)
	}
	lanes := map[*client]int{}
	for _, c := range l.clients {
		lanes[c], d.Lanes = len(d.Lanes), append(d.Lanes, lane{o.Clean(c.name), o.Clean(l.detail(c))})
	}
	for i := range l.entries {
		e := &l.entries[i]
		d.Rows[i] = row{
			Line: e.step.Line, Time: formatTime(e.step.T), Lane: lanes[e.client], Role: e.role, Routine: e.routine, step: e.step,
			Text: o.Clean(strings.TrimPrefix(l.nameOfSender(e)+" "+e.text, " ")), Note: o.Clean(e.step.Note),
		}
	}
	for variable, name := range l.names {
		d.Names[o.Clean(variable)] = o.Clean(shorten(name))
	}
	return d
}

// imports matches the import declarations of the modules, which the page has as one script.
var imports = regexp.MustCompile(`(?m)^import .*\n`)

func readPageFiles(names ...string) string {
	var b strings.Builder
	for _, name := range names {
		text, _ := pageFiles.ReadFile("page/" + name) // embedded
		b.Write(text)
	}
	return strings.ReplaceAll(b.String(), "\r\n", "\n") // as the HTML parser does before it hashes a script
}

func hashSource(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// writePage puts all text from the files into data blocks, as JSON without "<". The script inserts it as text nodes.
func writePage(w io.Writer, title string, files []pageFile, o Options) error {
	style, script := readPageFiles("style.css"), imports.ReplaceAllString(readPageFiles("dom.js", "frame.js", "diagram.js", "details.js", "main.js"), "")
	policy := "default-src 'none'; base-uri 'none'; form-action 'none'; style-src " + hashSource(style) + "; script-src " + hashSource(script)
	b := bufio.NewWriter(w) // keeps its first error until Flush
	_, _ = strings.NewReplacer("{{policy}}", policy, "{{title}}", html.EscapeString(title), "{{style}}", style).WriteString(b, readPageFiles("index.html"))
	if err := writeData(b, "files", files); err != nil {
		return err
	}
	for i, file := range files {
		d := file.load()
		if err := writeData(b, fmt.Sprint("diagram-", i), d); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(b, `<script type="text/plain" id="frames-%d">`, i)
		for j := range d.Rows {
			if s := d.Rows[j].step; s != nil {
				_, _ = b.WriteString(strings.ReplaceAll(o.Clean(cutFrame(encodeStep(s))), "<", `\u003c`))
			}
			_ = b.WriteByte('\n')
		}
		_, _ = b.WriteString("</script>\n")
	}
	_, _ = b.WriteString(`<script type="module">` + script + "</script>\n")
	return b.Flush()
}

func writeData(b *bufio.Writer, id string, v any) error {
	_, _ = b.WriteString(`<script type="application/json" id="` + id + `">`)
	err := json.NewEncoder(b).Encode(v) // escapes "<"
	_, _ = b.WriteString("</script>\n")
	return err
}

func cutFrame(text string) string {
	if len(text) <= maxFrame {
		return text
	}
	return fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(text[:maxFrame], ""), len(text))
}
