package link

import (
	"encoding/binary"
	"reflect"
	"strings"
)

// A room's messages repeat long lists that barely change: the recipients of each event, the participants in each snapshot,
// and the attendances. A delta copies such elements from its base, the stream's previous delta of the same type.
//
// Its form is deltaVersion and the base's number, and then any number of times a literal and the offset and length of a
// copy. Only whole elements are matched, so that the size reveals nothing about a part of a secret (RFC 7457, 2.6).

const (
	deltaVersion = 2       // in place of wireVersion
	longList     = 8       // elements; a message without such a list is no delta
	maxBase      = 4 << 20 // bytes; a larger message is no delta
)

// deltaBase is an encoded message and the ends of its parts.
type deltaBase struct {
	number byte
	data   string
	cuts   []int
}

// deltaWriter holds the sender's bases by the type of their body. There are fewer than 256 types.
type deltaWriter map[reflect.Type]deltaBase

// shorten returns the wire form of an encoded message; see encoder.cuts. A nil writer sends no deltas.
func (w deltaWriter) shorten(body reflect.Type, message []byte, cuts []int) []byte {
	if w == nil || len(cuts) == 0 || len(message) > maxBase {
		return message
	}
	base, ok := w[body]
	if !ok {
		base.number = byte(len(w))
	}
	next := deltaBase{base.number, string(message), append(cuts, len(message))}
	w[body] = next
	offsets, out := base.indexParts(), []byte{deltaVersion, base.number}
	var literal []byte
	var start, from, to int // of the next part, and of the copy that follows literal
	flush := func() {
		out = appendBytes(out, literal)
		out = binary.AppendUvarint(binary.AppendUvarint(out, uint64(from)), uint64(to-from))
		literal, from = literal[:0], to
	}
	for _, end := range next.cuts {
		part := next.data[start:end]
		start = end
		if to > from && strings.HasPrefix(base.data[to:], part) {
			to += len(part)
			continue
		}
		if to > from {
			flush()
		}
		if offset, known := offsets[part]; known {
			from, to = offset, offset+len(part)
		} else {
			literal = append(literal, part...)
		}
	}
	flush()
	return out
}

// indexParts returns the offset of each part.
func (b deltaBase) indexParts() map[string]int {
	offsets, start := make(map[string]int, len(b.cuts)), 0
	for _, end := range b.cuts {
		offsets[b.data[start:end]] = start
		start = end
	}
	return offsets
}

// deltaReader holds the receiver's bases.
type deltaReader struct{ bases map[byte][]byte }

// expand is the reverse of shorten. The caller must not modify the result.
func (d *deltaReader) expand(wire []byte) ([]byte, error) {
	if len(wire) < 2 || wire[0] != deltaVersion {
		return wire, nil
	}
	base := d.bases[wire[1]]
	out := make([]byte, 0, len(base)+len(wire))
	for r := (reader{b: wire[2:]}); len(r.b) > 0; {
		out = append(out, r.bytes()...)
		offset, length, size := r.uvarint(), r.uvarint(), uint64(len(base))
		isInBase := offset <= size && length <= size-offset
		if r.err != nil || !isInBase || len(out)+int(length) > maxBase {
			return nil, errMalformed("invalid delta")
		}
		out = append(out, base[offset:offset+length]...)
	}
	if d.bases == nil {
		d.bases = map[byte][]byte{}
	}
	d.bases[wire[1]] = out
	return out, nil
}
