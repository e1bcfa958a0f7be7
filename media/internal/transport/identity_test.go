package transport

import (
	"errors"
	"testing"
)

// The sums are those of "abc" in FIPS 180.
func TestFingerprints(t *testing.T) {
	const sha1, sha256 = "A9:99:3E:36:47:06:81:6A:BA:3E:25:71:78:50:C2:6C:9C:D0:D8:9D", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	for text, want := range map[string]error{
		"sha-1 " + sha1: nil, "sha-256 " + sha256: nil,
		"sha-256 " + sha1: ErrFingerprint, "sha-256 " + sha256[:62]: ErrFingerprint, "sha-256 " + sha256 + "xx": ErrFingerprint,
		"md5 900150983cd24fb0d6963f7d28e17f72": ErrFingerprint, "sha-256 ": ErrFingerprint, "": ErrFingerprint,
	} {
		if err := ParseFingerprint(text).verify([][]byte{[]byte("abc")}, nil); !errors.Is(err, want) {
			t.Errorf("%q: %v", text, err)
		}
	}
	f := ParseFingerprint("sha-1 " + sha1)
	if err := f.verify(nil, nil); !errors.Is(err, ErrFingerprint) {
		t.Errorf("no certificate: %v", err)
	}
	if got := f.String(); got != "sha-1 "+sha1 {
		t.Errorf("written as %q", got)
	}
}
