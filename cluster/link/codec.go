package link

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"

	"dragoman/bridge"
)

// Codec encodes and decodes link messages. A struct is encoded as its non-zero fields, each as number, length and
// value, followed by a 0. A node skips the numbers that it does not know. The numbers come from fieldTable. Channels,
// functions and interfaces are not encoded.
//
// A Codec is built from wireTypes and is immutable.
type Codec struct {
	types map[string]reflect.Type
	names map[reflect.Type]string
	plans map[reflect.Type]*plan
}

// plan is the precomputed encoding information of a type.
type plan struct {
	binary bool // the type implements encoding.BinaryMarshaler and BinaryUnmarshaler
	fields []field
}

// NewCodec returns a codec for the types in wireTypes.
func NewCodec() *Codec {
	c := &Codec{types: map[string]reflect.Type{}, names: map[reflect.Type]string{}, plans: map[reflect.Type]*plan{}}
	table := parseFields(fieldTable)
	for name, v := range wireTypes() {
		t := reflect.TypeOf(v)
		c.types[name], c.names[t] = t, name
		c.addPlan(t, table)
	}
	c.addPlan(reflect.TypeFor[head](), table)
	return c
}

var (
	marshaler   = reflect.TypeFor[encoding.BinaryMarshaler]()
	unmarshaler = reflect.TypeFor[encoding.BinaryUnmarshaler]()
)

// addPlan computes the plans of a type and of all types that it contains.
func (c *Codec) addPlan(t reflect.Type, table map[string][]fieldEntry) {
	if c.plans[t] != nil {
		return
	}
	p := &plan{}
	c.plans[t] = p
	if t.Implements(marshaler) && reflect.PointerTo(t).Implements(unmarshaler) {
		p.binary = true
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		c.addPlan(t.Elem(), table)
	case reflect.Map:
		c.addPlan(t.Key(), table)
		c.addPlan(t.Elem(), table)
	case reflect.Struct:
		p.fields = numberFields(t, table[t.String()])
		for _, f := range p.fields {
			c.addPlan(t.FieldByIndex(f.index).Type, table)
		}
	}
}

// encoder encodes one message.
type encoder struct {
	*Codec
	cuts []int // ascending offsets of the boundaries of the elements of long lists and maps; see deltaWriter
}

// cut records the end of b as a boundary in a list of the given length.
func (c *encoder) cut(b []byte, length int) {
	if length >= longList {
		c.cuts = append(c.cuts, len(b))
	}
}

// append appends the encoding of v to b.
func (c *encoder) append(b []byte, v reflect.Value) ([]byte, error) {
	p := c.plans[v.Type()]
	if p == nil {
		return nil, fmt.Errorf("cannot encode type %s", v.Type())
	}
	if p.binary {
		raw, err := v.Interface().(encoding.BinaryMarshaler).MarshalBinary()
		return appendBytes(b, raw), err
	}
	switch v.Kind() {
	case reflect.Struct:
		return c.appendStruct(b, p, v)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return appendBytes(b, v.Bytes()), nil
		}
		return c.appendList(b, v)
	case reflect.Map:
		return c.appendMap(b, v)
	case reflect.Pointer:
		if v.IsNil() {
			return append(b, 0), nil
		}
		return c.append(append(b, 1), v.Elem())
	}
	return appendScalar(b, v)
}

func appendScalar(b []byte, v reflect.Value) ([]byte, error) {
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			return append(b, 1), nil
		}
		return append(b, 0), nil
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return binary.AppendVarint(b, v.Int()), nil
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return binary.AppendUvarint(b, v.Uint()), nil
	case reflect.Float64:
		return binary.AppendUvarint(b, math.Float64bits(v.Float())), nil
	case reflect.String:
		return append(binary.AppendUvarint(b, uint64(v.Len())), v.String()...), nil
	}
	return nil, fmt.Errorf("cannot encode type %s", v.Type())
}

func appendBytes(b, raw []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(raw))), raw...)
}

func (c *encoder) appendStruct(b []byte, p *plan, v reflect.Value) (_ []byte, err error) {
	for _, f := range p.fields {
		value := v.FieldByIndex(f.index)
		if f.inverted {
			value = reflect.ValueOf(!value.Bool())
		}
		hasOtherNumber := f.asGuest != nil && v.FieldByIndex(f.asGuest).Bool() != f.guests
		if value.IsZero() || hasOtherNumber {
			continue
		}
		b = binary.AppendUvarint(b, f.number)
		at, earlier := len(b), len(c.cuts)
		if b, err = c.append(b, value); err != nil {
			return nil, err
		}
		// Insert the length before the value.
		var size [binary.MaxVarintLen64]byte
		n := binary.PutUvarint(size[:], uint64(len(b)-at))
		b = slices.Insert(b, at, size[:n]...)
		for i := earlier; i < len(c.cuts); i++ {
			c.cuts[i] += n
		}
	}
	return append(b, 0), nil
}

func (c *encoder) appendList(b []byte, v reflect.Value) (_ []byte, err error) {
	b = binary.AppendUvarint(b, uint64(v.Len()))
	c.cut(b, v.Len())
	for i := range v.Len() {
		if b, err = c.append(b, v.Index(i)); err != nil {
			return nil, err
		}
		c.cut(b, v.Len())
	}
	return b, nil
}

// appendMap encodes the pairs sorted by their encoded keys.
func (c *encoder) appendMap(b []byte, v reflect.Value) ([]byte, error) {
	type pair struct {
		key   []byte
		value reflect.Value
	}
	pairs := make([]pair, 0, v.Len())
	for it := v.MapRange(); it.Next(); {
		key, err := c.append(nil, it.Key())
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, pair{key, it.Value()})
	}
	slices.SortFunc(pairs, func(a, b pair) int { return bytes.Compare(a.key, b.key) })
	b = binary.AppendUvarint(b, uint64(len(pairs)))
	c.cut(b, len(pairs))
	for _, p := range pairs {
		var err error
		if b, err = c.append(append(b, p.key...), p.value); err != nil {
			return nil, err
		}
		c.cut(b, len(pairs))
	}
	return b, nil
}

// reader decodes values. After the first error it behaves as if the input were empty.
type reader struct {
	codec *Codec
	b     []byte
	err   error
}

func errMalformed(what string) error {
	return bridge.Errorf(bridge.BadRequest, "malformed cluster message: %s", what)
}

func (r *reader) fail(what string) {
	if r.err == nil {
		r.err = errMalformed(what)
	}
	r.b = nil
}

func (r *reader) uvarint() uint64 {
	n, k := binary.Uvarint(r.b)
	if k <= 0 {
		r.fail("invalid number")
		return 0
	}
	r.b = r.b[k:]
	return n
}

// count reads a number of elements, each of which must take at least one byte.
func (r *reader) count() int {
	n := r.uvarint()
	if n > uint64(len(r.b)) {
		r.fail("length exceeds the message")
		return 0
	}
	return int(n)
}

func (r *reader) bytes() []byte {
	n := r.count()
	raw := r.b[:n]
	r.b = r.b[n:]
	return raw
}

// value decodes into v, which must be settable.
func (r *reader) value(v reflect.Value) {
	p := r.codec.plans[v.Type()]
	switch {
	case r.err != nil:
		return
	case p == nil:
		r.fail("unsupported type")
		return
	case p.binary:
		if err := v.Addr().Interface().(encoding.BinaryUnmarshaler).UnmarshalBinary(r.bytes()); err != nil && r.err == nil {
			r.fail("invalid " + v.Type().Name())
		}
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		r.structure(p, v)
		for _, f := range p.fields {
			if f.inverted {
				v.FieldByIndex(f.index).SetBool(!v.FieldByIndex(f.index).Bool())
			}
		}
	case reflect.Slice:
		r.slice(v)
	case reflect.Map:
		r.mapping(v)
	case reflect.Pointer:
		if r.uvarint() != 0 && r.err == nil {
			v.Set(reflect.New(v.Type().Elem()))
			r.value(v.Elem())
		}
	default:
		r.scalar(v)
	}
}

func (r *reader) scalar(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(r.uvarint() != 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n, k := binary.Varint(r.b)
		if k <= 0 || v.OverflowInt(n) {
			r.fail("invalid number")
			return
		}
		r.b = r.b[k:]
		v.SetInt(n)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		n := r.uvarint()
		if v.OverflowUint(n) {
			r.fail("invalid number")
			return
		}
		v.SetUint(n)
	case reflect.Float64:
		v.SetFloat(math.Float64frombits(r.uvarint()))
	case reflect.String:
		v.SetString(string(r.bytes()))
	default:
		r.fail("unsupported type")
	}
}

func (r *reader) structure(p *plan, v reflect.Value) {
	for last := uint64(0); r.err == nil; {
		number := r.uvarint()
		if number == 0 {
			return
		}
		raw := r.bytes()
		if r.err == nil && number <= last {
			r.fail("fields are out of order")
			return
		}
		last = number
		i, known := slices.BinarySearchFunc(p.fields, number, func(f field, n uint64) int { return cmp.Compare(f.number, n) })
		if !known || r.err != nil {
			continue
		}
		inner := reader{codec: r.codec, b: raw}
		inner.value(v.FieldByIndex(p.fields[i].index))
		if f := p.fields[i]; f.guests && !v.FieldByIndex(f.index).IsZero() {
			v.FieldByIndex(f.asGuest).SetBool(true)
		}
		if len(inner.b) > 0 {
			inner.fail("a field is longer than its value")
		}
		if inner.err != nil {
			r.err = inner.err
		}
	}
}

func (r *reader) slice(v reflect.Value) {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		v.SetBytes(append([]byte{}, r.bytes()...))
		return
	}
	n := r.count()
	v.Set(reflect.MakeSlice(v.Type(), 0, min(n, 1024)))
	for i := 0; i < n && r.err == nil; i++ {
		v.Grow(1)
		v.SetLen(i + 1)
		r.value(v.Index(i))
	}
}

func (r *reader) mapping(v reflect.Value) {
	n := r.count()
	m := reflect.MakeMap(v.Type())
	for i := 0; i < n && r.err == nil; i++ {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		r.value(key)
		r.value(value)
		if r.err == nil {
			m.SetMapIndex(key, value)
		}
	}
	v.Set(m)
}
