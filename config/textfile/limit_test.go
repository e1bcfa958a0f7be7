package textfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadAllStopsAtTheLimit(t *testing.T) {
	if data, err := ReadAll(strings.NewReader("1234"), "pipe", 4); string(data) != "1234" || err != nil {
		t.Errorf("%q, %v", data, err)
	}
	pipe := strings.NewReader("1234567890")
	if _, err := ReadAll(pipe, "pipe", 4); err == nil || !strings.HasPrefix(err.Error(), "pipe is larger than 4 bytes") || pipe.Len() != 5 {
		t.Errorf("%v, %d bytes left", err, pipe.Len())
	}
	f, err := os.Open("limit_test.go")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	_, err = ReadAll(f, f.Name(), 4)
	if at, _ := f.Seek(0, io.SeekCurrent); at != 0 || !errors.As(err, new(*TooLargeError)) {
		t.Errorf("%v after %d bytes", err, at)
	}
}

func TestEditKeepsTheLimit(t *testing.T) {
	name := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(name, []byte("1234"), 0o600); err != nil {
		t.Fatal(err)
	}
	for limit, want := range map[int]string{3: "is larger than 3 bytes", 4: "would become larger than 4 bytes"} {
		err := Edit(name, limit, func(text string) (string, error) { return text + "5", nil })
		if text, _ := Read(name); err == nil || !strings.Contains(err.Error(), want) || text != "1234" {
			t.Errorf("%v, %q", err, text)
		}
	}
}
