package rose

import "reflect"

// The code that gen -vendor writes uses these walks, where the vendor's module differs from ../schema.

// required walks a field that is optional in Go and mandatory on the wire. An empty text stands for its absence.
func required[T any](w walker, f field, v **T, walk func(w walker, f field, v *T)) {
	value := *v
	if value == nil || w.reads() {
		value = new(T)
	}
	walk(w, f, value)
	if !w.reads() {
		return
	}
	if *v = value; reflect.TypeFor[T]().Kind() == reflect.String && reflect.ValueOf(*value).IsZero() {
		*v = nil
	}
}

// omissible walks a field that is mandatory in Go and optional on the wire. It is always written.
func omissible[T any](w walker, f field, v *T, walk func(w walker, f field, v *T)) {
	if !w.reads() || w.has(f) {
		walk(w, f, v)
	}
}

// renumbered walks an enumeration whose values have other numbers on the wire.
func renumbered[E interface {
	~int64
	Known() bool
}](w walker, f field, v *E, numbers map[int64]int64) {
	const unknown = -1 // in no enumeration of ../schema
	n, known := numbers[int64(*v)]
	if !known {
		n = unknown
	}
	w.enumerated(f, &n, func() bool { return known })
	if !w.reads() {
		return
	}
	*v = unknown
	for own, wire := range numbers {
		if wire == n {
			*v = E(own)
		}
	}
}
