package link

import (
	_ "embed"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// fieldTable has the wire numbers of the fields of each struct, in ascending order:
//
//	bridge.Info: 1 ID bridge.RoomID, 10! NoHands bool, 48 _
//
// "!" marks an inverted field, and "_" a retired number. An embedded struct without a number has its fields listed
// instead. "go test -run TestFieldTable -update" adds new fields.
//
//go:embed fields.txt
var fieldTable string

// fieldEntry is a field in fieldTable.
type fieldEntry struct {
	number   uint64
	inverted bool
	name     string
	goType   string // only tests compare it
}

// parseFields returns the entries of a table by the name of their struct. TestFieldTable checks the syntax.
func parseFields(text string) map[string][]fieldEntry {
	table := map[string][]fieldEntry{}
	for line := range strings.Lines(text) {
		owner, list, _ := strings.Cut(line, ":")
		var entries []fieldEntry
		for item := range strings.SplitSeq(list, ",") {
			if words := strings.Fields(item); len(words) >= 2 {
				digits, inverted := strings.CutSuffix(words[0], "!")
				number, _ := strconv.ParseUint(digits, 10, 64)
				entries = append(entries, fieldEntry{number, inverted, words[1], strings.Join(words[2:], " ")})
			}
		}
		table[owner] = entries
	}
	return table
}

// field is an encoded field of a struct.
type field struct {
	index    []int
	number   uint64
	inverted bool // a boolean that is negated on the wire
	// asGuest is the index of the struct's AsGuest, and guests the value for which this field is sent; see splitUser.
	asGuest []int
	guests  bool
}

// numberFields returns the fields of a struct that its entries name, in the same order.
func numberFields(t reflect.Type, entries []fieldEntry) (all []field) {
	for _, e := range entries {
		if f, ok := t.FieldByName(e.name); ok && f.IsExported() {
			all = append(all, field{index: f.Index, number: e.number, inverted: e.inverted})
		}
	}
	splitUser(t, all)
	return all
}

// splitUser sends the User of a signed-in guest under the number of AsGuest. Nodes take a User under its own number for an
// account with rights.
func splitUser(t reflect.Type, all []field) {
	asGuest, ok := t.FieldByName("AsGuest")
	if !ok {
		return
	}
	user, _ := t.FieldByName("User")
	for i, f := range all {
		if guests := slices.Equal(f.index, asGuest.Index); guests || slices.Equal(f.index, user.Index) {
			all[i] = field{index: user.Index, number: f.number, asGuest: asGuest.Index, guests: guests}
		}
	}
}
