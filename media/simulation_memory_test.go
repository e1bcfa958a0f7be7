//go:build !race

package media

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"dragoman/bridge"
)

// heldBytes returns the memory of the camera's video track and of its subscriptions. The heap's size would include the
// meetings of parallel tests.
func (c *simCamera) heldBytes() (total int) {
	m := memoryWalk{seen: map[uintptr]bool{}}
	m.visit(reflect.ValueOf(c.pub.tracks[bridge.Video]))
	slices.SortFunc(m.blocks, func(a, b memoryBlock) int { return cmp.Compare(a.from, b.from) })
	var end uintptr
	for _, b := range m.blocks { // a packet points into its slab
		total += int(max(b.to, end) - max(b.from, end))
		end = max(b.to, end)
	}
	return total
}

type memoryBlock struct{ from, to uintptr }

// memoryWalk collects the blocks that a value of package forward refers to. It follows no interface.
type memoryWalk struct {
	seen   map[uintptr]bool // structs
	blocks []memoryBlock
}

func (m *memoryWalk) visit(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() || m.seen[v.Pointer()] {
			return
		}
		m.seen[v.Pointer()] = v.Elem().Kind() == reflect.Struct
		m.blocks = append(m.blocks, memoryBlock{v.Pointer(), v.Pointer() + v.Type().Elem().Size()})
		m.visit(v.Elem())
	case reflect.Slice:
		m.blocks = append(m.blocks, memoryBlock{v.Pointer(), v.Pointer() + uintptr(v.Cap())*v.Type().Elem().Size()})
		for i := range v.Len() {
			m.visit(v.Index(i))
		}
	case reflect.Struct:
		if strings.HasSuffix(v.Type().PkgPath(), "/forward") {
			for _, field := range v.Fields() {
				m.visit(field)
			}
		}
	default:
	}
}
