package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"unicode/utf16"
)

// Edit changes the text of an existing file, in the file's encoding. It writes in place, so the owner, permissions, ACLs,
// links and bind mounts stay. Concurrent calls are serialized on Linux. The file may have at most limit bytes, before
// and after the change.
func Edit(name string, limit int, change func(text string) (string, error)) (err error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() { // a pipe that is open for writing never ends
		return fmt.Errorf("%s is not a regular file", name)
	}
	if err := lockFile(f); err != nil {
		return fmt.Errorf("cannot lock %s: %w", name, err)
	}
	old, err := ReadAll(f, name, limit)
	if err != nil {
		return err
	}
	text, err := Decode(old)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if text, err = change(text); err != nil {
		return err
	}
	data := encodeLike(old, text)
	if len(data) > limit {
		return fmt.Errorf("%s would become larger than %s", name, formatSize(limit))
	}
	return overwrite(f, old, data)
}

// overwrite extends the file first, so that a full disk leaves the old content. The file is never empty meanwhile.
func overwrite(f *os.File, old, data []byte) error {
	shared := min(len(old), len(data))
	if _, err := f.WriteAt(data[shared:], int64(shared)); err != nil {
		return errors.Join(err, f.Truncate(int64(len(old))))
	}
	if _, err := f.WriteAt(data[:shared], 0); err != nil {
		return err
	}
	if err := f.Truncate(int64(len(data))); err != nil {
		return err
	}
	return f.Sync()
}

// encodeLike is the inverse of Decode for the encoding of a model.
func encodeLike(model []byte, text string) (data []byte) {
	var order binary.AppendByteOrder
	switch {
	case bytes.HasPrefix(model, []byte("\xef\xbb\xbf")):
		return []byte("\ufeff" + text)
	case bytes.HasPrefix(model, []byte("\xff\xfe")):
		order = binary.LittleEndian
	case bytes.HasPrefix(model, []byte("\xfe\xff")):
		order = binary.BigEndian
	default:
		return []byte(text)
	}
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}
