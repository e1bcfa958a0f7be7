package transcript

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// cutOffError replaces the text of io.ErrUnexpectedEOF.
type cutOffError struct{}

func (cutOffError) Error() string {
	return "invalid JSON: the line ends inside a value, so the file is cut off or a step has several lines"
}

func (cutOffError) Unwrap() error { return io.ErrUnexpectedEOF }

// explainJSONError rewords an error of the decoder for the author of a line, without the names of Go's types.
func explainJSONError(err error) error {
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
		return fmt.Errorf("unknown field %s", name)
	}
	return err
}
