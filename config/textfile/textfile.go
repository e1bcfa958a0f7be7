// Package textfile reads files that people edit manually, in the encodings that their editors save, and suggests
// corrections of misspelt names. It imports no other code of the project, so every folder may use it.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText reports that a file is neither UTF-8 nor UTF-16 with a byte-order mark.
var ErrNotText = errors.New("the file is not valid UTF-8: save it as UTF-8")

// Read reads a manually edited text file of at most MaxSize bytes; see Decode.
func Read(name string) (string, error) { return read(name, MaxSize) }

func read(name string, limit int) (string, error) {
	data, err := ReadBytes(name, limit)
	if err != nil {
		return "", err
	}
	text, err := Decode(data)
	if err != nil {
		return text, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// MaxSecret is the largest secret that a file may hold, in bytes.
const MaxSecret = 4096

// maxSecretFile allows for UTF-16, and for white space around the secret.
const maxSecretFile = 16 * MaxSecret

// ReadSecret reads a file that holds one secret, and trims the surrounding white space. Binary content is used
// unchanged, except that trailing line endings are removed.
func ReadSecret(name string) (string, error) {
	text, err := read(name, maxSecretFile)
	_, tooLarge := errors.AsType[*TooLargeError](err)
	switch {
	case tooLarge: // the text is empty
	case err == nil:
		text = TrimBlank(text)
	case errors.Is(err, ErrNotText):
		text = strings.TrimRight(text, "\r\n")
	default:
		return "", err
	}
	if text == "" || len(text) > MaxSecret {
		return "", fmt.Errorf("%s is not a valid secret file: it must contain 1 to %d bytes", name, MaxSecret)
	}
	return text, nil
}

// Decode decodes the encodings that text editors save: UTF-8 with or without a byte-order mark, and UTF-16
// with one. With ErrNotText it returns the bytes unchanged.
func Decode(data []byte) (string, error) {
	wide := isUTF16(data)
	if wide && len(data)%2 != 0 {
		return string(data), ErrNotText
	}
	text, _, err := transform.Bytes(utf.BOMOverride(transform.Nop), data)
	if err != nil || !wide && (!utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0) {
		return string(text), ErrNotText
	}
	return string(text), nil
}

// isUTF16 reports whether data starts with a byte-order mark of UTF-16.
func isUTF16(data []byte) bool {
	return bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
}

// TrimBlank removes invisible characters from both ends of a text: spaces, including no-break and zero-width ones,
// line endings and stray byte-order marks.
func TrimBlank(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
}
