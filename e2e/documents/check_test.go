package documents

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// findings is what was looked at, and what is wrong with it.
type findings struct {
	problems               []string // "file:line: what", in order
	links, files, sections int
}

// checker goes through the documents and comments of a repository.
type checker struct {
	fs.FS
	findings
	documents map[string]document
	all       map[string][]string // paths by the last part of their name
}

// document is what can be named of a Markdown file.
type document struct {
	text     string          // without blocks of code, but with their lines
	anchors  map[string]bool // of headings, as GitHub makes them
	sections map[string]bool // numbers of headings; where none has one, of the items of lists
}

// wireReference is the name of documents about protocols. They name files of other
// projects, and sections of their own by the number alone.
const wireReference = "PROTOCOL.md"

var (
	fences   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	headings = regexp.MustCompile(`(?m)^#+ +(?:(\d+(?:\.\d+)*)\.? +)?(.*)$`)
	items    = regexp.MustCompile(`(?m)^(\d+)\. `)
	links    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	spans    = regexp.MustCompile("`[^`]+`")

	// Names of files: in code of documents, and in comments.
	inCode     = regexp.MustCompile(`^[\w./-]+\.(?:asn1|css|go|html|js|json|md|sh|sql)$`)
	inComments = regexp.MustCompile(`^["'(]*([\w./-]*\w\.(?:go|md))\b`)

	// Sections that are named: behind their document, one or several; or without one, which
	// is right in the document itself only.
	number   = regexp.MustCompile(`\d+(?:\.\d+)*`)
	cited    = regexp.MustCompile(`([\w./-]*\w\.md)` + blank + `(` + several + `)`)
	alone    = regexp.MustCompile(`\(\d+\.` + several + `\)`)
	nameless = regexp.MustCompile(`\breference` + blank + number.String())
)

// Parts of expressions: what is between two words, perhaps of two lines; and numbers.
const (
	blank   = `(?: |\n[ \t]*)`
	several = `\d+(?:\.\d+)*(?:(?:,|,? and|,? or|,? to)` + blank + `\d+(?:\.\d+)*\b)*`
)

func check(repository fs.FS) (findings, error) {
	c := &checker{FS: repository, documents: map[string]document{}, all: map[string][]string{}}
	var code []string
	err := fs.WalkDir(c, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() {
			if n := e.Name(); slices.Contains([]string{"node_modules", "bin", "testdata", ".git", ".cache"}, n) {
				return fs.SkipDir
			}
			return nil
		}
		c.all[path.Base(name)] = append(c.all[path.Base(name)], name)
		switch path.Ext(name) {
		case ".md":
			return c.read(name)
		case ".go":
			code = append(code, name)
		}
		return nil
	})
	for name, d := range c.documents {
		c.document(name, d)
	}
	for _, name := range code {
		err = errors.Join(err, c.comments(name))
	}
	slices.Sort(c.problems)
	return c.findings, err
}

func (c *checker) read(name string) error {
	data, err := fs.ReadFile(c, name)
	d := document{anchors: map[string]bool{}, sections: map[string]bool{}}
	d.text = fences.ReplaceAllStringFunc(string(data), func(s string) string { return strings.Repeat("\n", strings.Count(s, "\n")) })
	for _, h := range headings.FindAllStringSubmatch(d.text, -1) {
		d.anchors[anchor(strings.TrimLeft(h[0], "# "))] = true
		if d.sections[h[1]] {
			c.problem(name, 1, "there are two sections %s", h[1])
		}
		if h[1] != "" {
			d.sections[h[1]] = true
		}
	}
	if len(d.sections) == 0 {
		for _, i := range items.FindAllStringSubmatch(d.text, -1) {
			d.sections[i[1]] = true
		}
	}
	c.documents[name] = d
	return err
}

// anchor is by what GitHub lets a heading be linked to.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(heading))
}

func (c *checker) problem(name string, line int, format string, args ...any) {
	c.problems = append(c.problems, fmt.Sprintf("%s:%d: %s", name, line, fmt.Sprintf(format, args...)))
}

// document checks one Markdown file.
func (c *checker) document(name string, d document) {
	line := func(at int) int { return 1 + strings.Count(d.text[:at], "\n") }
	for _, m := range links.FindAllStringSubmatchIndex(d.text, -1) {
		if to := d.text[m[2]:m[3]]; !strings.Contains(to, ":") {
			c.links++
			c.link(name, line(m[0]), to)
		}
	}
	if path.Base(name) == wireReference {
		for _, m := range alone.FindAllStringIndex(d.text, -1) {
			for _, n := range number.FindAllString(d.text[m[0]:m[1]], -1) {
				if c.sections++; !d.sections[n] {
					c.problem(name, line(m[0]), "there is no section %s", n)
				}
			}
		}
		return
	}
	for _, m := range spans.FindAllStringIndex(d.text, -1) {
		for file := range strings.FieldsSeq(d.text[m[0]+1 : m[1]-1]) {
			if inCode.MatchString(file) && !path.IsAbs(file) { // else it is of a URL
				c.file(name, line(m[0]), file)
			}
		}
	}
	c.citations(name, d.text, line)
}

func (c *checker) link(name string, line int, to string) {
	file, heading, _ := strings.Cut(to, "#")
	at := path.Join(path.Dir(name), file)
	if file == "" {
		at = name
	}
	if _, err := fs.Stat(c, at); err != nil || path.IsAbs(file) {
		c.problem(name, line, "the link to %s leads nowhere", to)
	} else if d, ok := c.documents[at]; ok && heading != "" && !d.anchors[heading] {
		c.problem(name, line, "%s has no heading #%s", at, heading)
	}
}

// comments checks the comments of one Go file.
func (c *checker) comments(name string) error {
	data, err := fs.ReadFile(c, name)
	if err != nil {
		return err
	}
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, name, data, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for _, group := range parsed.Comments {
		text := said(group)
		line := func(int) int { return files.Position(group.Pos()).Line }
		for word := range strings.FieldsSeq(text) {
			if !strings.Contains(word, ".go") && !strings.Contains(word, ".md") {
				continue // expressions are slow, and comments are many
			}
			if m := inComments.FindStringSubmatch(word); m != nil {
				c.file(name, line(0), m[1])
			}
		}
		c.citations(name, text, line)
	}
	return nil
}

// said is a comment without its slashes.
func said(group *ast.CommentGroup) string {
	var b strings.Builder
	for _, l := range group.List {
		b.WriteString(strings.TrimPrefix(l.Text, "//") + "\n")
	}
	return b.String()
}

// citations checks sections that are named.
func (c *checker) citations(name, text string, line func(at int) int) {
	if !strings.ContainsAny(text, "0123456789") {
		return // as most comments
	}
	for _, m := range cited.FindAllStringSubmatchIndex(text, -1) {
		in, ok := c.find(name, text[m[2]:m[3]])
		for _, n := range number.FindAllString(text[m[4]:m[5]], -1) {
			if c.sections++; ok && !c.documents[in].sections[n] {
				c.problem(name, line(m[0]), "%s has no section %s", in, n)
			}
		}
	}
	if _, ok := c.find(name, wireReference); !ok {
		return
	}
	for _, without := range []*regexp.Regexp{alone, nameless} {
		for _, m := range without.FindAllStringIndex(text, -1) {
			c.problem(name, line(m[0]), "%s does not say of which document", text[m[0]:m[1]])
		}
	}
}

// file checks the name of a file. Folders tell of those that are anywhere below them, too.
func (c *checker) file(name string, line int, file string) {
	c.files++
	below := func(at string) bool {
		return path.Dir(name) == "." || strings.HasPrefix(at, path.Dir(name)+"/")
	}
	if _, ok := c.find(name, file); !ok && !slices.ContainsFunc(c.all[file], below) {
		c.problem(name, line, "there is no %s", file)
	}
}

// find returns the file that is meant by a name in another one: in the same folder, or in
// one above it.
func (c *checker) find(from, file string) (string, bool) {
	for dir := path.Dir(from); ; dir = path.Dir(dir) {
		at := path.Join(dir, file)
		if _, err := fs.Stat(c, at); err == nil {
			return at, true
		}
		if dir == "." {
			return "", false
		}
	}
}
