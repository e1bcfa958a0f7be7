package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
)

// namesFile maps our member names to the vendor's. Each line has MEMBER or TYPE.MEMBER, and then the vendor's name,
// or "-" if the vendor has no such member. A comment starts with #.
const namesFile = "names.txt"

// nameTable is the content of namesFile.
type nameTable struct {
	vendor map[string]string
	used   map[string]bool
}

// readNames reads a name table. A missing file is an empty table.
func readNames(file string) (*nameTable, error) {
	n := &nameTable{vendor: map[string]string{}, used: map[string]bool{}}
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for i, line := range strings.Split(strings.TrimPrefix(string(text), "\ufeff"), "\n") {
		line, _, _ = strings.Cut(line, "#")
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case len(words) != 2:
			return nil, fmt.Errorf("%s:%d: expected MEMBER or TYPE.MEMBER, and then the vendor's name or -", file, i+1)
		case n.vendor[words[0]] != "":
			return nil, fmt.Errorf("%s:%d: %s is mapped twice", file, i+1, words[0])
		default:
			n.vendor[words[0]] = words[1]
		}
	}
	return n, nil
}

// lookup returns the name that a member of our type has in the vendor's type v. A line without a type applies only
// where v has that name.
func (n *nameTable) lookup(typeName, name string, v *typ) string {
	if key := typeName + "." + name; n.vendor[key] != "" {
		n.used[key] = true
		return n.vendor[key]
	}
	if hasMember(v, n.vendor[name]) {
		n.used[name] = true
		return n.vendor[name]
	}
	return name
}

// isAbsent reports whether the table confirms that the vendor has no such member.
func (n *nameTable) isAbsent(typeName, name string) bool {
	for _, key := range []string{typeName + "." + name, name} {
		if n.vendor[key] == "-" {
			n.used[key] = true
			return true
		}
	}
	return false
}

// unused returns an error for each line that has had no effect.
func (n *nameTable) unused() (errs []error) {
	for _, key := range slices.Sorted(maps.Keys(n.vendor)) {
		if !n.used[key] {
			errs = append(errs, fmt.Errorf("%s: the line for %s matches nothing; correct or remove it", namesFile, key))
		}
	}
	return errs
}
