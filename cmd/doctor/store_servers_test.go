package doctor

import (
	"strings"
	"testing"

	"dragoman/bridge/store"
)

func TestDescribeServers(t *testing.T) {
	used, extra := &store.Server{Name: "db2:5432"}, []store.Server{{Name: "db1:5432"}}
	for _, c := range []struct {
		servers store.Servers
		want    string
	}{
		{store.Servers{Hosts: 1, Used: used}, ""},                   // a managed service with one address
		{store.Servers{Hosts: 2, Used: used}, "warn"},               // it has no timeline
		{store.Servers{Hosts: 1, Used: used, Extra: extra}, "fail"}, // one name with two addresses
		{store.Servers{Hosts: 2, Extra: extra}, ""},                 // describeStore fails
	} {
		var grades []string
		for _, f := range describeServers(c.servers, nil) {
			grades = append(grades, f.Grade)
		}
		if got := strings.Join(grades, " "); got != c.want {
			t.Errorf("%+v: %q, want %q", c.servers, got, c.want)
		}
	}
}
