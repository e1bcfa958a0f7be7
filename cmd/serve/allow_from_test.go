package serve

import (
	"net/http"
	"strings"
	"testing"
)

func TestAllowFrom(t *testing.T) {
	reaches := func(address string) bool {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/metrics", http.NoBody)
		r.Close = true
		resp, err := http.DefaultClient.Do(r)
		if err == nil {
			resp.Body.Close()
		}
		return err == nil
	}
	local, other := []string{"fd00::/8", "127.0.0.1"}, []string{"10.0.0.0/8"}
	c := free()
	c.HTTP.AllowFrom, c.Admin.AllowFrom = other, local
	p := start(t, c).Ports()
	if reaches(p.HTTP) {
		t.Error("http.allow_from has no effect")
	}
	if _, text := get(t, "http://"+p.Admin+"/metrics"); !strings.Contains(text, "dragoman_disallowed_connections_total 1\n") {
		t.Error("the refusal is not counted")
	}
	c.HTTP.AllowFrom, c.Admin.AllowFrom = local, other
	if p = start(t, c).Ports(); !reaches(p.HTTP) || reaches(p.Admin) {
		t.Error("admin.allow_from must restrict the admin listener, and only it")
	}
	c.Admin.AllowFrom = []string{"example.org"}
	if err := Check(c); err == nil || !strings.Contains(err.Error(), "admin.allow_from") {
		t.Errorf("a host name: %v", err)
	}
}
