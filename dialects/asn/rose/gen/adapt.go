package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// anyEnum is the kind of an ENUMERATED that only the vendor has. Its values need no Go names.
const anyEnum = "any ENUMERATED"

// adapter gives our types the encoding of the vendor's. It pairs operations by number, and from there types by
// their place and members by name. The Go names do not change, so the dialect compiles as it is.
type adapter struct {
	ours, vendor *module
	names        *nameTable
	paired       map[*typ]*typ // the vendor's type for each of ours
	notes        []string      // differences that a team should know
	problems     []error       // differences that prevent generating
}

// adapt changes m to the encoding of the modules in dir, and writes the remaining differences to report.
func adapt(m *module, dir string, report io.Writer) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.asn1"))
	if err != nil || len(files) == 0 {
		return fmt.Errorf("%s: no *.asn1 files found", dir)
	}
	a := &adapter{ours: m, paired: map[*typ]*typ{}}
	if a.vendor, err = readModules(files...); err != nil {
		return err
	}
	if a.names, err = readNames(filepath.Join(dir, namesFile)); err != nil {
		return err
	}
	for i := range m.operations {
		a.pairOperation(&m.operations[i])
	}
	if len(a.paired) == 0 && len(a.problems) == 0 {
		return fmt.Errorf("%s: the modules have none of the conference operations", dir)
	}
	if a.vendor.byName[errorType] != nil {
		a.pairTypes(errorType, errorType, errorType)
	}
	if len(a.problems) == 0 { // otherwise some types were not visited
		a.problems = a.names.unused()
	}
	if len(a.problems) > 0 {
		return errors.Join(a.problems...)
	}
	for _, note := range a.notes {
		if _, err := fmt.Fprintln(report, note); err != nil {
			return err
		}
	}
	return nil
}

func (a *adapter) note(format string, args ...any) {
	a.notes = append(a.notes, fmt.Sprintf(format, args...))
}

func (a *adapter) fail(format string, args ...any) {
	a.problems = append(a.problems, fmt.Errorf(format, args...))
}

func (a *adapter) pairOperation(o *operation) {
	i := slices.IndexFunc(a.vendor.operations, func(v operation) bool { return v.id == o.id })
	if i < 0 {
		a.note("%s: the vendor has no operation %d; it stays available", o.name, o.id)
		return
	}
	v := a.vendor.operations[i]
	o.wire = v.name
	a.pairTypes(o.name, o.argument, v.argument)
	switch {
	case (o.result == "") != (v.result == ""):
		a.fail("%s: only one of the modules gives it a RESULT; the schema and the dialect must be changed", o.name)
	case o.result != "":
		a.pairTypes(o.name, o.result, v.result)
	}
}

// resolve returns a type of m, or nil after recording a problem.
func (a *adapter) resolve(m *module, where, name string) *typ {
	t, err := m.resolve(name)
	if err != nil {
		a.fail("%s: %v", where, err)
		return nil
	}
	if _, known := basic[t.kind]; t.name == "" && !known {
		a.fail("%s: the type %s is not defined; add the module that defines it", where, name)
		return nil
	}
	return t
}

// pairTypes adapts our type to the vendor's that is used in the same place. If one is an INTEGER and the other an
// ENUMERATED, it returns the vendor's universal tag.
func (a *adapter) pairTypes(where, ourName, vendorName string) (wireID byte) {
	t, v := a.resolve(a.ours, where, ourName), a.resolve(a.vendor, where, vendorName)
	if t == nil || v == nil {
		return 0
	}
	switch kinds := [2]string{t.kind, v.kind}; {
	case kinds == [2]string{"INTEGER", "ENUMERATED"}:
		return basic[anyEnum].tag
	case kinds == [2]string{"ENUMERATED", "INTEGER"}:
		return basic["INTEGER"].tag
	case t.kind != v.kind:
		a.fail("%s: %s does not fit the vendor's %s; the schema and the dialect must be changed", where, ourName, vendorName)
	case t.kind == "LIST":
		if a.pairTypes(where, t.of, v.of) != 0 {
			a.fail("%s: a list of %s does not fit the vendor's list of %s", where, t.of, v.of)
		}
	case t.kind == "SEQUENCE" || t.kind == "ENUMERATED":
		a.pairDefinitions(where, t, v)
	}
	return 0
}

func (a *adapter) pairDefinitions(where string, t, v *typ) {
	if before := a.paired[t]; before != nil {
		if before != v {
			a.fail("%s: the vendor has both %s and %s for %s; split that type in the schema", where, before.name, v.name, t.name)
		}
		return
	}
	a.paired[t], t.wire = v, v.name
	if t.kind == "ENUMERATED" {
		a.pairValues(t, v)
		return
	}
	a.pairMembers(t, v)
}

// match returns our members by the names of the vendor's, and those of ours without a counterpart.
func (a *adapter) match(t, v *typ) (matched map[string]member, unmatched []member) {
	matched = map[string]member{}
	for _, f := range t.fields {
		name := a.names.lookup(t.name, f.name, v)
		if other, taken := matched[name]; taken {
			a.fail("%s: both %s and %s are mapped to %s", t.name, other.name, f.name, name)
		} else if hasMember(v, name) {
			matched[name] = f
		} else {
			unmatched = append(unmatched, f)
		}
	}
	return matched, unmatched
}

// pairMembers gives a SEQUENCE the vendor's members, in the vendor's order.
func (a *adapter) pairMembers(t, v *typ) {
	matched, unmatched := a.match(t, v)
	var fields []member
	var extra []string
	for _, g := range v.fields {
		f, ok := matched[g.name]
		if ok {
			f.wire, f.wireID = &g, a.pairTypes(t.name+"."+f.name, f.of, g.of)
		} else {
			f, extra = a.importMember(v, g), append(extra, g.name)
		}
		if !ok && !g.optional {
			a.note("%s: the vendor's mandatory %s is ignored, and sent empty", t.name, g.name)
		}
		fields = append(fields, f)
	}
	candidates := "none"
	if len(extra) > 0 {
		candidates = strings.Join(extra, ", ")
	}
	for _, f := range unmatched {
		if !a.names.isAbsent(t.name, f.name) {
			a.fail("%s.%s: not in the vendor's %s; map it in %s (unmatched there: %s)", t.name, f.name, v.name, namesFile, candidates)
		}
		f.absent = true
		fields = append(fields, f)
	}
	t.fields = fields
}

// pairValues records the vendor's number for each value of an ENUMERATED. A value that is not matched by name keeps
// its number, unless the vendor uses that for a matched value.
func (a *adapter) pairValues(t, v *typ) {
	matched, unmatched := a.match(t, v)
	numbers, differ := map[int64]int64{}, false
	for _, g := range v.fields {
		if f, ok := matched[g.name]; ok {
			numbers[f.value], differ = g.value, differ || f.value != g.value
		}
	}
	taken := slices.Collect(maps.Values(numbers))
	for _, f := range unmatched {
		if slices.Contains(taken, f.value) {
			a.fail("%s.%s: the vendor's %s uses %d for another value; map it in %s", t.name, f.name, v.name, f.value, namesFile)
		}
		numbers[f.value] = f.value
		meaning := "nothing"
		if i := slices.IndexFunc(v.fields, func(g member) bool { return g.value == f.value }); i >= 0 {
			meaning = v.fields[i].name
		}
		a.note("%s.%s: stays %d, which is %s in the vendor's %s", t.name, f.name, f.value, meaning, v.name)
	}
	if differ {
		t.numbers = numbers
	}
}

// importMember returns a member for one that only the vendor has. Its Go name starts with Vendor.
func (a *adapter) importMember(outer *typ, g member) member {
	where := outer.name + "." + g.name
	if t, err := a.vendor.resolve(g.of); err == nil && t.kind == "CHOICE" && g.tag >= 0 {
		a.fail("%s: a tagged CHOICE is not supported", where)
	}
	name := "vendor" + strings.ToUpper(g.name[:1]) + jsonName(g.name[1:])
	return member{name: name, of: a.importType(where, g.of), optional: g.optional, wire: &g}
}

// importType copies a type of the vendor, without its comments, and returns its name in our module.
func (a *adapter) importType(where, name string) string {
	v := a.resolve(a.vendor, where, name)
	if v == nil {
		return name
	}
	if _, known := basic[v.kind]; known {
		return v.kind
	}
	if v.kind == "ENUMERATED" {
		return anyEnum
	}
	t := &typ{name: "Vendor" + jsonName(v.name), kind: v.kind, wire: v.name}
	if a.ours.byName[t.name] != nil {
		return t.name
	}
	a.ours.add(t)
	if v.kind == "LIST" {
		t.of = a.importType(v.name, v.of)
	}
	for _, g := range v.fields {
		t.fields = append(t.fields, a.importMember(v, g))
	}
	return t.name
}

func hasMember(t *typ, name string) bool {
	return slices.ContainsFunc(t.fields, func(f member) bool { return f.name == name })
}
