package admin

import (
	"compress/gzip"
	"io"
	"strings"
	"testing"
)

func TestProfiles(t *testing.T) {
	n := start(t, nil)
	for path, unit := range map[string]string{"cpu?seconds=1": "nanoseconds", "heap": "inuse_space", "goroutine": "TestProfiles"} {
		for key, want := range map[string]int{"": 401, readOnlyKey: 403} {
			if status, _ := n.do("GET", "/api/v1/profiles/"+path, key, ""); status != want {
				t.Errorf("%s with the key %q: %d, want %d", path, key, status, want)
			}
		}
		_, body := n.do("GET", "/api/v1/profiles/"+path, full, "")
		r, err := gzip.NewReader(strings.NewReader(body))
		if err != nil {
			t.Fatalf("%s: %v: %s", path, err, body)
		}
		if profile, err := io.ReadAll(r); err != nil || !strings.Contains(string(profile), unit) {
			t.Errorf("the profile %s lacks %q: %v", path, unit, err)
		}
	}
	n.want(400, "GET", "/api/v1/profiles/cpu?seconds=121", "", nil)
	n.want(404, "GET", "/api/v1/profiles/cmdline", "", nil)
}
