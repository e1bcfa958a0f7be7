// Package api pins the exported API of a documented package in its tests.
package api

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Check fails the test for each line of a file that is not in have, the result of Describe.
func Check(t testing.TB, file string, have []string) {
	t.Helper()
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(want)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(have, line) {
			t.Errorf("released, but missing or changed: %s", line)
		}
	}
}

// Describe returns the signatures of constants, functions and types, sorted. A pointer stands for its element type.
func Describe(names map[string]any) (lines []string) {
	for name, v := range names {
		lines = append(lines, describe(name, v)...)
	}
	slices.Sort(lines)
	return lines
}

// describe returns one line for a name, and one for each exported field and method of a type.
func describe(name string, v any) (lines []string) {
	add := func(format string, args ...any) {
		lines = append(lines, name+strings.TrimSpace(fmt.Sprintf(format, args...)))
	}
	switch pointer := reflect.TypeOf(v); pointer.Kind() {
	case reflect.Func:
		add(": %T", v)
	case reflect.Pointer:
		typ := pointer.Elem()
		add(": %s", typ.Kind())
		if typ.Kind() == reflect.Interface {
			add(": %d methods", typ.NumMethod()) // another method would break implementations
		}
		for _, receiver := range []reflect.Type{typ, pointer} {
			for m := range receiver.Methods() {
				add(".%s: %s", m.Name, m.Type)
			}
		}
		if typ.Kind() == reflect.Struct {
			for f := range typ.Fields() {
				if f.IsExported() {
					add(".%s: %s %s", f.Name, f.Type, f.Tag)
				}
			}
		}
	default:
		add(": %T = %v", v, v)
	}
	return lines
}
