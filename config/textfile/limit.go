package textfile

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// MaxSize is the size limit of a file whose format has none of its own, in bytes.
const MaxSize = 16 << 20

// TooLargeError reports that a file exceeds its size limit.
type TooLargeError struct {
	Name  string
	Limit int // bytes
}

// Error implements error.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%s is larger than %s: check that it is the right file", e.Name, formatSize(e.Limit))
}

// LongLine returns the error for a line that exceeds a limit in bytes. The caller adds the line's number.
func LongLine(limit int) error {
	return fmt.Errorf("the line is too long: the limit is %s", formatSize(limit))
}

func formatSize(n int) string {
	switch {
	case n%(1<<20) == 0:
		return fmt.Sprintf("%d MiB", n>>20)
	case n%(1<<10) == 0:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d bytes", n)
}

// ReadBytes is os.ReadFile for a path that an operator gives; see ReadAll.
func ReadBytes(name string, limit int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, name, limit)
}

// ReadAll returns the content of a file, or a *TooLargeError if it has more than limit bytes. It refuses a larger
// regular file without reading it. A pipe or a device has no size, and is read up to the limit.
func ReadAll(r io.Reader, name string, limit int) ([]byte, error) {
	if f, ok := r.(fs.File); ok && isLarger(f, limit) {
		return nil, &TooLargeError{name, limit}
	}
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(data) > limit {
		return nil, &TooLargeError{name, limit}
	}
	return data, err
}

func isLarger(f fs.File, limit int) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular() && info.Size() > int64(limit)
}

// NewReader returns a reader of a file's text, for a parser that has its own limits. A file in UTF-16 is decoded as a
// whole, and may have at most limit bytes. Any other file is passed on unchanged.
func NewReader(f fs.File, name string, limit int) (io.Reader, error) {
	r := bufio.NewReader(f)
	if mark, _ := r.Peek(2); !isUTF16(mark) { // the next read repeats an error
		return r, nil
	}
	if isLarger(f, limit) {
		return nil, &TooLargeError{name, limit}
	}
	data, err := ReadAll(r, name, limit)
	text, _ := Decode(data) // the parser names the place of invalid text
	return strings.NewReader(text), err
}
