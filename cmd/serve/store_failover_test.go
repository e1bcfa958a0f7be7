package serve

import (
	"strings"
	"testing"

	"dragoman/bridge/store"
)

func TestOnlyServerIsNoSecondOne(t *testing.T) {
	for want, used := range map[string]*store.Server{
		"is a database server on an earlier timeline": nil,
		"also leads to a second writable":             {Host: 1},
		"is a second writable":                        {Host: 2},
	} {
		lines := describeExtraServers(store.Servers{Used: used, Extra: []store.Server{{Host: 1}}})
		if len(lines) != 1 || !strings.HasPrefix(lines[0], "host 1 of store.url "+want) {
			t.Errorf("got %q, want %q", lines, want)
		}
	}
}
