package transcript_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"strconv"
	"strings"
	"testing"
)

// "go doc" does not show the fields of an alias, so the comment of each ends with the command that does.
func TestAliasesLeadToDefinitions(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "types.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	imports := map[string]string{}
	for _, i := range file.Imports {
		name, _ := strconv.Unquote(i.Path.Value)
		imports[path.Base(name)] = name
	}
	for _, d := range file.Decls[1:] {
		decl := d.(*ast.GenDecl)
		for _, spec := range decl.Specs {
			alias := spec.(*ast.TypeSpec)
			target := alias.Type.(*ast.SelectorExpr)
			want := "\tgo doc " + imports[target.X.(*ast.Ident).Name] + "." + target.Sel.Name + "\n"
			if !strings.HasSuffix(decl.Doc.Text(), want) {
				t.Errorf("the comment of %s must end with %q", alias.Name, want)
			}
		}
	}
}
