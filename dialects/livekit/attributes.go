package livekit

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"dragoman/bridge"
)

// attribute is a participant attribute under the name that clients see.
type attribute struct{ name, value string }

// appendVisible appends the attributes of p that clients see, in no particular order.
func appendVisible(all []attribute, p bridge.Participant) []attribute {
	for key, value := range p.Attrs {
		name, visible := strings.CutPrefix(key, attrOwn)
		if visible && key != bridge.AttrViewers && (name != attrHand || p.Hand.IsZero()) {
			all = append(all, attribute{strings.ToValidUTF8(name, "\uFFFD"), strings.ToValidUTF8(value, "\uFFFD")}) // protobuf refuses other strings
		}
	}
	if !p.Hand.IsZero() {
		all = append(all, attribute{attrHand, strconv.FormatInt(p.Hand.UnixMilli(), 10)})
	}
	return all
}

// addVisible adds the attributes of p that clients see to a map, which may be nil.
func addVisible(to map[string]string, p bridge.Participant) map[string]string {
	for _, a := range appendVisible(make([]attribute, 0, 16), p) {
		if to == nil {
			to = map[string]string{}
		}
		to[a.name] = a.value
	}
	return to
}

// packedAttributes is a comparable form of attributes: names and values by turns, sorted by name, each after its length
// in four bytes.
type packedAttributes string

// packVisible returns the attributes of p that clients see.
func packVisible(p bridge.Participant) packedAttributes {
	all := appendVisible(make([]attribute, 0, 16), p)
	slices.SortFunc(all, func(a, b attribute) int { return strings.Compare(a.name, b.name) })
	packed := make([]byte, 0, 512)
	for _, a := range all {
		packed = append(binary.BigEndian.AppendUint32(packed, uint32(len(a.name))), a.name...)
		packed = append(binary.BigEndian.AppendUint32(packed, uint32(len(a.value))), a.value...)
	}
	return packedAttributes(packed)
}

// addTo adds the attributes to a map, which may be nil.
func (p packedAttributes) addTo(to map[string]string) map[string]string {
	if to == nil && p != "" {
		to = map[string]string{}
	}
	for p != "" {
		var name, value string
		name, p = p.cutString()
		value, p = p.cutString()
		to[name] = value
	}
	return to
}

func (p packedAttributes) cutString() (first string, rest packedAttributes) {
	end := 4 + binary.BigEndian.Uint32([]byte(p[:4]))
	return string(p[4:end]), p[end:]
}
