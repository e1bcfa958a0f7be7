package config

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"dragoman/dialects/all"
)

var update = flag.Bool("update", false, "write reference.txt from the sources")

// TestReferenceIsCurrent checks that every field has a comment and that reference.txt matches the comments.
func TestReferenceIsCurrent(t *testing.T) {
	s := &scanner{t: t, structs: map[string]*ast.StructType{}, about: map[string]string{}}
	s.parse(".")
	s.parse("../bridge")
	s.parse("../media")
	s.parse("../bridge/notify")
	s.parse("../cluster")
	s.parse("../cluster/relay")
	s.parse("../cluster/livekit")
	s.parse("../dialects/livekit/agents")
	s.walk(reflect.TypeFor[Config](), "")
	for _, e := range all.List() {
		s.parse("../dialects/" + e.New().Name())
		s.walk(reflect.TypeOf(e.Config), "dialects."+e.New().Name())
	}
	got := s.out.String()
	if *update {
		if err := os.WriteFile("reference.txt", []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got != referenceText {
		t.Error("reference.txt is out of date: run go test ./config -run TestReferenceIsCurrent -update")
	}
}

func TestDescriptionKeepsLeadingNoun(t *testing.T) {
	if got := reference()["recorder.s3.secret"].short(); got != "Secret access key" {
		t.Errorf("recorder.s3.secret is described as %q", got)
	}
}

func TestReferenceStartsWithCommonKeys(t *testing.T) {
	var b strings.Builder
	var dialects []Section
	for _, e := range all.List() {
		dialects = append(dialects, Section{Name: e.New().Name(), Config: e.Config})
	}
	if err := WriteReference(&b, dialects); err != nil {
		t.Fatal(err)
	}
	first := strings.Split(b.String(), "\n## ")[1]
	for _, path := range commonKeys {
		if !strings.Contains(first, "\n- [`"+path+"`](#") || strings.Count(b.String(), "\n- `"+path+"` (") != 1 {
			t.Errorf("want a link to %s in the first section, and one description", path)
		}
	}
}

type scanner struct {
	t       *testing.T
	structs map[string]*ast.StructType // by package and name
	about   map[string]string          // description of each struct, from its doc comment
	out     strings.Builder
}

func (s *scanner) parse(dir string) {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(files) == 0 {
		s.t.Fatalf("no sources in %s: %v", dir, err)
	}
	for _, name := range files {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, d := range f.Decls {
			if decl, ok := d.(*ast.GenDecl); ok && decl.Tok == token.TYPE {
				s.types(f.Name.Name, decl)
			}
		}
	}
}

func (s *scanner) types(pkg string, decl *ast.GenDecl) {
	for _, spec := range decl.Specs {
		spec := spec.(*ast.TypeSpec)
		if st, ok := spec.Type.(*ast.StructType); ok {
			s.structs[pkg+"."+spec.Name.Name] = st
			s.about[pkg+"."+spec.Name.Name] = about(spec.Name.Name, decl.Doc.Text())
		}
	}
}

// about turns "HTTP is the shared listener." into "The shared listener.", and "ICELite enables ICE lite." into
// "Enables ICE lite."
func about(name, comment string) string {
	text := strings.Join(strings.Fields(comment), " ")
	rest, ok := strings.CutPrefix(text, name+" ")
	verb, object, _ := strings.Cut(rest, " ")
	switch {
	case !ok:
		return text
	case verb == "is" || verb == "are" || verb == "says":
		rest = object
	case !strings.HasSuffix(verb, "s"), strings.HasSuffix(verb, "ss"): // "Title of the page", "Secret access key"
		return text
	}
	return strings.ToUpper(rest[:1]) + rest[1:]
}

// collectComments adds the descriptions of a struct's fields, including those of embedded structs.
func (s *scanner) collectComments(t reflect.Type, comments map[string]string) {
	st := s.structs[t.String()]
	if st == nil {
		s.t.Fatalf("no source for %s", t)
	}
	for _, f := range st.Fields.List {
		for _, name := range f.Names {
			comments[name.Name] = about(name.Name, f.Doc.Text()+" "+f.Comment.Text())
		}
	}
	for f := range t.Fields() {
		if f.Anonymous {
			s.collectComments(f.Type, comments)
		}
	}
}

func (s *scanner) walk(t reflect.Type, path string) {
	comments := map[string]string{}
	s.collectComments(t, comments)
	v := reflect.New(t).Elem()
	for _, f := range fieldsOf(v) {
		at := join(path, f.name)
		var goName string
		for _, visible := range reflect.VisibleFields(t) {
			if visible.Type == f.value.Type() && v.FieldByIndex(visible.Index).Addr().Pointer() == f.value.Addr().Pointer() {
				goName = visible.Name
			}
		}
		ft := f.value.Type()
		text := comments[goName]
		if text == "" && isSection(ft) {
			text = s.about[ft.String()]
		} else if text == "" && isSections(ft) {
			text = s.about[ft.Elem().String()]
		}
		if text != "" {
			s.out.WriteString(at + "\t" + text + "\n")
		} else {
			s.t.Errorf("%s.%s has no comment", t, goName)
		}
		switch {
		case isSection(ft):
			s.walk(ft, at)
		case isSections(ft):
			s.walk(ft.Elem(), at+"[]")
		}
	}
}
