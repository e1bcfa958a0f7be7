package bridge_test

import (
	"strings"
	"testing"

	"dragoman/bridge/bridgetest"
)

// TestImports holds the dependency rule for this folder: arrows point towards bridge (CONTRIBUTING.md).
func TestImports(t *testing.T) {
	const core = "dragoman/bridge"
	rules := map[string]struct {
		may []string // prefixes, besides the standard library
		why string
	}{
		core:                        {nil, "the room model knows nobody: what it needs of others it declares as a port (Media, Place, Gate), which they implement"},
		core + "/bridgetest":        {[]string{core}, "tests of every package use it, so it may drag in nothing but the model"},
		core + "/bridgetest/leaks":  {[]string{core + "/bridgetest", "go.uber.org/goleak"}, "it looks at goroutines, whoever has started them"},
		core + "/bridgetest/vacant": {nil, "it only tries ports"},
		core + "/gate":              {[]string{core, "golang.org/x/crypto", "golang.org/x/time", "github.com/golang-jwt", "github.com/coreos/go-oidc"}, "a gate judges credentials: it needs their formats, not media, dialects or the cluster"},
		core + "/gate/oidctest":     {[]string{"github.com/zitadel/oidc", "github.com/go-jose/go-jose", "golang.org/x/oauth2"}, "tests log in with it: it knows OpenID Connect and nothing of ours"},
		core + "/persist":           {[]string{core}, "dialects import it, so it declares stored data and knows no database"},
		core + "/store":             {[]string{core, core + "/persist", "modernc.org/sqlite", "github.com/jackc/pgx"}, "a store speaks SQL, to rooms' definitions and nothing else"},
		core + "/store/pgtest":      {[]string{"github.com/jackc/pgx"}, "tests start a server with it: it knows PostgreSQL and nothing of ours"},
		core + "/notify":            {[]string{core, core + "/persist", "github.com/wneessen/go-mail"}, "who tells people outside speaks SMTP or HTTP, and knows nothing of rooms"},
		core + "/notify/smtptest":   {[]string{"github.com/emersion/go-smtp"}, "tests get mail with it: it knows SMTP and nothing of ours"},
	}
	packages := bridgetest.Imports(t, "bridge")
	for pkg, imports := range packages {
		rule, known := rules[pkg]
		if !known {
			t.Errorf("%s is a new package: say here what it may import, and why", pkg)
			continue
		}
		for _, path := range imports {
			if !allowed(path, rule.may) {
				t.Errorf("%s must not import %s: %s", pkg, path, rule.why)
			}
		}
	}
	if packages[core] == nil {
		t.Errorf("%s was not looked at: %v", core, packages)
	}
}

// allowed reports whether a path is of the standard library (its first element has
// no dot, and is not ours) or below a prefix.
func allowed(path string, prefixes []string) bool {
	first, _, _ := strings.Cut(path, "/")
	if !strings.Contains(first, ".") && first != "dragoman" {
		return true
	}
	for _, p := range prefixes {
		if path == p || strings.HasPrefix(path, p+"/") && p != "dragoman/bridge" {
			return true
		}
	}
	return false
}
