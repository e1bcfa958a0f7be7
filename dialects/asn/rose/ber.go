package rose

import (
	"math"
	"strings"
	"time"
	"unicode/utf8"

	ber "github.com/go-asn1-ber/asn1-ber"
)

// maxDepth is the maximum nesting of packets, twice the depth of any valid message. The BER library copies a
// packet's content once for each level.
const maxDepth = 20

// measure returns the length of the packet at the start of data. It returns false if the packet is truncated, is
// nested too deeply, or has an indefinite length.
func measure(data []byte, depth int) (n int, ok bool) {
	head, length, ok := header(data)
	if !ok || depth == 0 || length > len(data)-head {
		return 0, false
	}
	if data[0]&0x20 != 0 {
		for rest := data[head : head+length]; len(rest) > 0; {
			inner, ok := measure(rest, depth-1)
			if !ok {
				return 0, false
			}
			rest = rest[inner:]
		}
	}
	return head + length, true
}

// highTag in an identifier octet means that the tag number follows (X.690, 8.1.2.4).
const highTag = 0x1f

// header parses the identifier and the length of a packet. Tag numbers above 127 are not supported.
func header(data []byte) (head, length int, ok bool) {
	head = 2
	if len(data) > 0 && data[0]&highTag == highTag {
		head++
	}
	if len(data) < head || head > 2 && (data[1] < highTag || data[1] >= 0x80) {
		return 0, 0, false
	}
	n := int(data[head-1])
	if n < 0x80 {
		return head, n, true
	}
	n &= 0x7f
	if n == 0 || n > 4 || len(data) < head+n {
		return 0, 0, false
	}
	for _, b := range data[head : head+n] {
		length = length<<8 | int(b)
	}
	return head + n, length, true
}

// Length returns the length of the BER message at the start of data, or 0 if its header is
// incomplete. The error is ErrUnread.
func Length(data []byte) (int, error) {
	if len(data) < 2 || data[1] > 0x80 && len(data) < 2+int(data[1]&0x7f) && data[1] <= 0x84 {
		return 0, nil
	}
	head, length, ok := header(data)
	if !ok || data[0]&highTag == highTag {
		return 0, ErrUnread
	}
	return head + length, nil
}

// identifier splits one of the field's identifier octets into class, type and tag.
func (f field) identifier(id byte) (ber.Class, ber.Type, ber.Tag) {
	tag := ber.Tag(id & highTag)
	if tag == highTag {
		tag = ber.Tag(f.high)
	}
	return ber.Class(id & 0xc0), ber.Type(id & 0x20), tag
}

// octet returns the first identifier octet of a packet.
func octet(p *ber.Packet) byte {
	return byte(p.ClassType) | byte(p.TagType) | byte(min(p.Tag, highTag))
}

// berWriter writes the fields of a value into a packet (PROTOCOL.md 3.3).
type berWriter struct{ into *ber.Packet }

func (w berWriter) reads() bool    { return false }
func (w berWriter) has(field) bool { return false }

// writeBER writes a value as a SEQUENCE.
func writeBER(v Value) *ber.Packet {
	p := ber.NewSequence("")
	v.walk(berWriter{p})
	return p
}

// writeChoice writes a CHOICE, which has no packet of its own.
func writeChoice(v Value) []byte {
	p := ber.NewSequence("")
	v.walk(berWriter{p})
	return p.Data.Bytes()
}

// put writes a primitive field.
func (w berWriter) put(f field, content string) {
	id := f.ids[0]
	if f.inner != 0 {
		id = f.inner
	}
	class, kind, tag := f.identifier(id)
	w.add(f, ber.NewString(class, kind, tag, content, ""))
}

// add writes a packet, wrapped in another one if the tag is explicit.
func (w berWriter) add(f field, p *ber.Packet) {
	if f.inner != 0 {
		class, kind, tag := f.identifier(f.ids[0])
		outer := ber.Encode(class, kind, tag, nil, "")
		outer.AppendChild(p)
		p = outer
	}
	w.into.AppendChild(p)
}

// nest returns the packet of a constructed field.
func (w berWriter) nest(f field) *ber.Packet {
	id := f.ids[0]
	if f.inner != 0 {
		id = f.inner
	}
	class, kind, tag := f.identifier(id)
	return ber.Encode(class, kind, tag, nil, "")
}

func (w berWriter) text(f field, v *string)   { w.put(f, *v) }
func (w berWriter) octets(f field, v *[]byte) { w.put(f, string(*v)) }
func (w berWriter) null(f field, _ *struct{}) { w.put(f, "") }

func (w berWriter) truth(f field, v *bool) {
	content := "\x00"
	if *v {
		content = "\xff"
	}
	w.put(f, content)
}

func (w berWriter) number(f field, v *int64) {
	p := ber.NewInteger(ber.ClassUniversal, ber.TypePrimitive, ber.TagInteger, *v, "")
	w.put(f, p.Data.String())
}

func (w berWriter) enumerated(f field, v *int64, _ func() bool) { w.number(f, v) }

func (w berWriter) moment(f field, v *time.Time) { w.put(f, realContent(toDays(*v))) }

func (w berWriter) any(_ field, v *Any) {
	if v.Value != nil {
		w.into.AppendChild(writeBER(v.Value))
	} else if v.packet != nil {
		w.into.AppendChild(v.packet)
	}
}

func (w berWriter) sequence(f field, v Value) {
	p := w.nest(f)
	v.walk(berWriter{p})
	w.add(f, p)
}

func (w berWriter) choice(_ field, v Value) { v.walk(w) }

func (w berWriter) list(f field, l items) {
	p := w.nest(f)
	for i := range l.n {
		l.at(berWriter{p}, i)
	}
	w.add(f, p)
}

// realContent encodes the content of a REAL in base 2, with a mantissa of seven octets (X.690, 8.5.7). The BER
// library writes the decimal form, which the vendor's runtimes do not expect.
func realContent(x float64) string {
	if x == 0 {
		return ""
	}
	const bits = 56
	head := byte(0x80)
	if x < 0 {
		head, x = 0xc0, -x
	}
	fraction, exponent := math.Frexp(x)
	mantissa := uint64(math.Ldexp(fraction, bits))
	out := []byte{head, byte(int8(exponent - bits))}
	for shift := bits - 8; shift >= 0; shift -= 8 {
		out = append(out, byte(mantissa>>shift))
	}
	return string(out)
}

// realValue decodes the content of a REAL. The BER library wrongly reads a binary mantissa as signed, so it is
// used only for the other forms.
func realValue(content []byte) (float64, bool) {
	if len(content) == 0 || content[0]&0x80 == 0 {
		x, err := ber.ParseReal(content)
		return x, err == nil
	}
	head, rest := content[0], content[1:]
	base, known := map[byte]int{0x00: 1, 0x10: 3, 0x20: 4}[head&0x30]
	n := int(head&0x03) + 1
	if n == 4 && len(rest) > 0 {
		n, rest = int(rest[0]), rest[1:]
	}
	if !known || n < 1 || n > 2 || len(rest) <= n || len(rest) > n+8 {
		return 0, false
	}
	exponent, err := ber.ParseInt64(rest[:n])
	if err != nil {
		return 0, false
	}
	var mantissa uint64
	for _, b := range rest[n:] {
		mantissa = mantissa<<8 | uint64(b)
	}
	x := math.Ldexp(float64(mantissa), int(exponent)*base+int(head>>2&0x03))
	if head&0x40 != 0 {
		x = -x
	}
	return x, !math.IsInf(x, 0)
}

// readBER reads a SEQUENCE into a value.
func readBER(p *ber.Packet, v Value) error {
	bad := ""
	if octet(p) != 0x30 {
		return &Mistyped{}
	}
	v.walk(&berReader{rest: p.Children, bad: &bad})
	if bad != "" {
		return &Mistyped{Member: bad}
	}
	return nil
}

// readChoice reads a CHOICE, which has no packet of its own.
func readChoice(p *ber.Packet, v Value) error {
	bad := ""
	v.walk(&berReader{rest: []*ber.Packet{p}, bad: &bad})
	if bad != "" {
		return &Mistyped{Member: bad}
	}
	return nil
}

// berReader reads the elements of one SEQUENCE. Unknown ones at its end are ignored.
type berReader struct {
	rest []*ber.Packet
	path string
	bad  *string // the first invalid member; shared with nested readers
}

func (r *berReader) reads() bool { return true }

func (r *berReader) has(f field) bool { return len(r.rest) > 0 && f.begins(r.rest[0]) }

// begins reports whether a field can start with the packet.
func (f field) begins(p *ber.Packet) bool {
	return f.ids == "" || strings.IndexByte(f.ids, octet(p)) >= 0 && (p.Tag < highTag || p.Tag == ber.Tag(f.high))
}

func (r *berReader) fail(f field) {
	if *r.bad == "" {
		*r.bad = joinPath(r.path, f.name)
	}
}

// take returns the element of a mandatory field, unwrapped if its tag is explicit, or nil if it is
// missing.
func (r *berReader) take(f field) *ber.Packet {
	if !r.has(f) {
		r.fail(f)
		return nil
	}
	p := r.rest[0]
	r.rest = r.rest[1:]
	if f.inner == 0 {
		return p
	}
	if len(p.Children) != 1 || octet(p.Children[0]) != f.inner {
		r.fail(f)
		return nil
	}
	return p.Children[0]
}

// content returns the content of a primitive element.
func (r *berReader) content(f field) ([]byte, bool) {
	p := r.take(f)
	if p == nil {
		return nil, false
	}
	return p.Data.Bytes(), true
}

func (r *berReader) text(f field, v *string) {
	if data, ok := r.content(f); ok {
		if *v = string(data); !utf8.ValidString(*v) {
			*v = ""
			r.fail(f)
		}
	}
}

func (r *berReader) octets(f field, v *[]byte) {
	if data, ok := r.content(f); ok {
		*v = data
	}
}

func (r *berReader) truth(f field, v *bool) {
	if data, ok := r.content(f); ok {
		if *v = len(data) == 1 && data[0] != 0; len(data) != 1 {
			r.fail(f)
		}
	}
}

func (r *berReader) number(f field, v *int64) {
	if data, ok := r.content(f); ok {
		n, err := ber.ParseInt64(data)
		if *v = n; err != nil || len(data) == 0 {
			r.fail(f)
		}
	}
}

func (r *berReader) enumerated(f field, v *int64, _ func() bool) { r.number(f, v) }

func (r *berReader) moment(f field, v *time.Time) {
	if data, ok := r.content(f); ok {
		days, ok := realValue(data)
		at, in := fromDays(days)
		if *v = at; !ok || !in {
			r.fail(f)
		}
	}
}

func (r *berReader) null(f field, _ *struct{}) { r.take(f) }

func (r *berReader) any(f field, v *Any) { v.packet = r.take(f) }

func (r *berReader) sequence(f field, v Value) {
	if p := r.take(f); p != nil {
		v.walk(&berReader{rest: p.Children, path: joinPath(r.path, f.name), bad: r.bad})
	}
}

func (r *berReader) choice(f field, v Value) {
	if !r.has(f) {
		r.fail(f)
		return
	}
	v.walk(r)
}

func (r *berReader) list(f field, l items) {
	p := r.take(f)
	if p == nil {
		return
	}
	inner := &berReader{rest: p.Children, path: r.path, bad: r.bad}
	for len(inner.rest) > 0 && *r.bad == "" {
		l.grow(inner)
	}
}
