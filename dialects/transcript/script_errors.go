package transcript

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"dragoman/config/textfile"
)

// cutOffError replaces the text of io.ErrUnexpectedEOF.
type cutOffError struct{}

func (cutOffError) Error() string {
	return "invalid JSON: the line ends inside a value, so the file is cut off or a step has several lines"
}

func (cutOffError) Unwrap() error { return io.ErrUnexpectedEOF }

// explainJSONError rewords an error of the decoder for the author of a line, without the names of Go's types.
func explainJSONError(err error, into any) error {
	syntax, isSyntax := errors.AsType[*json.SyntaxError](err)
	mismatch, isMismatch := errors.AsType[*json.UnmarshalTypeError](err)
	name, isUnknown := strings.CutPrefix(err.Error(), "json: unknown field ")
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return cutOffError{}
	case isSyntax:
		return fmt.Errorf("invalid JSON at byte %d of the line: %w", syntax.Offset, err)
	case isMismatch && mismatch.Field == "":
		return fmt.Errorf("want an object, not a JSON %s", mismatch.Value)
	case isMismatch:
		return fmt.Errorf("%q cannot be a JSON %s", mismatch.Field, mismatch.Value)
	case isUnknown:
		return fmt.Errorf("unknown field %s%s", name, textfile.DidYouMean(strings.Trim(name, `"`), listKeys(reflect.TypeOf(into))))
	}
	return err
}

// listKeys returns the JSON keys of a pointer to a struct, followed by those of the structs to which its fields point.
func listKeys(pointer reflect.Type) (keys []string) {
	if pointer.Kind() != reflect.Pointer || pointer.Elem().Kind() != reflect.Struct {
		return nil
	}
	var nested []string
	for field := range pointer.Elem().Fields() {
		if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); key != "" && key != "-" {
			keys, nested = append(keys, key), append(nested, listKeys(field.Type)...)
		}
	}
	return append(keys, nested...)
}

// suggestStep returns the end of the error for an unknown value of "do".
func suggestStep(do string) string {
	if do == "" || do == "send" || do == "hear" {
		return `; a frame has only "dir", which is ">" or "<"`
	}
	return textfile.DidYouMean(do, slices.DeleteFunc(slices.Sorted(maps.Keys(fields)), func(kind string) bool {
		return kind == "send" || kind == "hear" || kind == do
	}))
}
