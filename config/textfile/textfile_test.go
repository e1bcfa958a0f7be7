package textfile_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dragoman/config/textfile"
)

// ReadSecret returns the same secret for the encodings that common editors and shells produce.
func TestReadSecret(t *testing.T) {
	const want = "schlüssel eins"
	for name, data := range map[string]string{
		"as it is":             want,
		"a line":               want + "\n",
		"from Windows":         want + "\r\n",
		"byte-order mark":      "\ufeff" + want + "\r\n",
		"trailing blanks":      want + " \t \n\n",
		"a no-break space":     "\u00a0" + want + "\u00a0\n",
		"a zero-width space":   want + "\u200b",
		"UTF-16 little endian": "\xff\xfe" + toUTF16(want+"\r\n", 0),
		"UTF-16 big endian":    "\xfe\xff" + toUTF16(want+"\n", 1),
	} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := textfile.ReadSecret(file); err != nil || got != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	random := filepath.Join(t.TempDir(), "random")
	if err := os.WriteFile(random, []byte("\x9f \x00\xe1 \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := textfile.ReadSecret(random); err != nil || got != "\x9f \x00\xe1 " {
		t.Errorf("random bytes: %q, %v", got, err)
	}
	for name, data := range map[string]string{
		"Latin-1": "schl\xfcssel", "UTF-16 without a mark": toUTF16("key", 0), "half a UTF-16": "\xff\xfea",
	} {
		if got, err := textfile.Decode([]byte(data)); !errors.Is(err, textfile.ErrNotText) || got != data {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// toUTF16 encodes Latin-1 text as UTF-16; low is the index of the low byte.
func toUTF16(s string, low int) string {
	out := make([]byte, 0, 2*len(s))
	for _, r := range s {
		unit := [2]byte{}
		unit[low] = byte(r)
		out = append(out, unit[:]...)
	}
	return string(out)
}
