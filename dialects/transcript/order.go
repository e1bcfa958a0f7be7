package transcript

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
)

// typeKeys are the members whose text says what a message is, in any dialect, from the general to the specific.
var typeKeys = []string{
	"state", "messageType", "namespace", "operationName", "class", "subclass", "cmd", "Type", "type", "_type",
	"action", "message", "method", "event", "op", "do", "result",
}

// rankMember returns the position of an object's member in a file. Members of equal rank are sorted by key.
func rankMember(object map[string]any, key string) int {
	_, isText := object[key].(string)
	switch i := slices.Index(typeKeys, key); {
	case isText && i >= 0:
		return i
	case object["state"] != nil && (key == "id" || key == "name"): // the subject of a quirks.View's message
		return len(typeKeys)
	case key == "$rest":
		return len(typeKeys) + 2
	}
	return len(typeKeys) + 1
}

// orderedEncoder is EncodeJSON for readers: it orders members by rankMember. Frames on the wire keep sorted keys.
type orderedEncoder struct {
	bytes.Buffer
	scalars *json.Encoder
}

func encodeOrdered(v any) ([]byte, error) {
	e := new(orderedEncoder)
	e.scalars = json.NewEncoder(&e.Buffer)
	e.scalars.SetEscapeHTML(false)
	err := e.encode(v)
	return e.Bytes(), err
}

func (e *orderedEncoder) encode(v any) (err error) {
	object, _ := v.(map[string]any)
	items, _ := v.([]any)
	switch {
	case len(object) > 0:
		separator := byte('{')
		for _, key := range slices.SortedFunc(maps.Keys(object), func(a, b string) int {
			return cmp.Or(rankMember(object, a)-rankMember(object, b), cmp.Compare(a, b))
		}) {
			err = cmp.Or(err, e.encodeAfter(separator, key), e.encodeAfter(':', object[key]))
			separator = ','
		}
		e.WriteByte('}')
	case len(items) > 0:
		separator := byte('[')
		for _, item := range items {
			err = cmp.Or(err, e.encodeAfter(separator, item))
			separator = ','
		}
		e.WriteByte(']')
	default:
		err = e.scalars.Encode(v)
		if err == nil {
			e.Truncate(e.Len() - len("\n"))
		}
	}
	return err
}

func (e *orderedEncoder) encodeAfter(separator byte, v any) error {
	e.WriteByte(separator)
	return e.encode(v)
}
