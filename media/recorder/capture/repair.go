package capture

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Repair completes a directory whose capture did not end normally: it cuts incomplete data off each file, makes the
// files seekable, deletes those without media and ends the index. It needs no FFmpeg and is idempotent. No capture may
// be writing to the directory.
func Repair(dir string) (*Index, error) {
	if _, err := finishFile(filepath.Join(dir, IndexFile)); err != nil {
		return nil, fmt.Errorf("cannot repair the recording's index: %w", err)
	}
	x, err := ReadIndex(dir)
	if err != nil {
		return nil, err
	}
	files := x.Files
	if x.HasMix {
		files = append(files, File{Name: MixFile})
	}
	var end time.Duration
	for _, f := range files {
		length, err := finishFile(filepath.Join(dir, f.Name))
		if err != nil {
			return nil, fmt.Errorf("cannot repair %s: %w", f.Name, err)
		}
		end = max(end, f.Start+length)
	}
	if !x.Ended {
		last := Event{Millis: end.Milliseconds(), Type: EventEnd, Reason: "the capture was interrupted"}
		if err := appendEvent(dir, last); err != nil {
			return nil, fmt.Errorf("cannot repair the recording's index: %w", err)
		}
	}
	return ReadIndex(dir)
}

func appendEvent(dir string, e Event) error {
	f, err := os.OpenFile(filepath.Join(dir, IndexFile), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(e), f.Close())
}

// errNoMedia is the result of finishing a file that has no complete sample.
var errNoMedia = errors.New("the file has no media")

// finishFile completes a file of a capture and returns its duration. It deletes a media file without samples.
func finishFile(path string) (length time.Duration, err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	info, err := f.Stat()
	if err == nil {
		switch filepath.Ext(path) {
		case extOgg:
			length, err = finishOgg(f, info.Size())
		case extWebM:
			length, err = finishWebM(f, info.Size())
		case extMP4:
			length, err = finishMP4(f, info.Size())
		default:
			err = finishIndex(f, info.Size())
		}
	}
	if errors.Is(err, errNoMedia) {
		return 0, errors.Join(f.Close(), os.Remove(path))
	}
	return length, errors.Join(err, f.Close())
}

// finishIndex cuts off an incomplete last line.
func finishIndex(f *os.File, size int64) error {
	tail, err := readTail(f, size, 64<<10)
	if err != nil {
		return err
	}
	return f.Truncate(size - int64(len(tail)-bytes.LastIndexByte(tail, '\n')-1))
}

// readTail reads the last n bytes of a file, or all of a shorter one.
func readTail(f *os.File, size, n int64) ([]byte, error) {
	tail := make([]byte, min(size, n))
	_, err := f.ReadAt(tail, size-int64(len(tail)))
	return tail, err
}
