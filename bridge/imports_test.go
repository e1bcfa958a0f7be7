package bridge_test

import (
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// TestImports enforces the dependency rule for this folder: dependencies point towards bridge (CONTRIBUTING.md).
func TestImports(t *testing.T) {
	const core = "dragoman/bridge"
	rules := map[string]struct {
		may []string // prefixes, besides the standard library
		why string
	}{
		core:                      {nil, "the room model depends on no other package; it declares interfaces (Media, Admitter, Gate) that others implement"},
		core + "/access":          {[]string{core, core + "/gate", core + "/persist"}, "it applies stored credentials to rooms, without a database driver, dialects or the cluster"},
		core + "/bridgetest":      {[]string{core, core + "/sdpscan", "dragoman/e2e/testkit"}, "tests of every package use it, so it may depend only on the room model"},
		core + "/catalog":         {[]string{core, "golang.org/x/text"}, "dialects, mail and the federation import it, so it knows only notices and languages"},
		core + "/directory":       {[]string{core, core + "/gate", core + "/persist"}, "it reads accounts and user files, without a database driver"},
		core + "/gate":            {[]string{core, core + "/persist", "golang.org/x/oauth2", "dragoman/config/textfile", "golang.org/x/crypto", "golang.org/x/time", "github.com/golang-jwt", "github.com/coreos/go-oidc", "github.com/hashicorp/golang-lru/v2"}, "a gate verifies credentials: it needs their formats, not media, dialects or the cluster"},
		core + "/gate/oidctest":   {[]string{"github.com/zitadel/oidc", "github.com/go-jose/go-jose", "golang.org/x/oauth2"}, "it is a standalone OpenID Connect provider for tests"},
		core + "/history":         {[]string{core}, "it measures sessions through the room model and declares its store, so it depends on neither media nor a database"},
		core + "/persist":         {[]string{core}, "dialects import it, so it declares stored data and depends on no database"},
		core + "/recording":       {[]string{core}, "dialects import it, so it declares the recording service and depends on no media"},
		core + "/roomlist":        {[]string{core, core + "/persist"}, "the admin API imports it, so it declares its sources and depends on neither the cluster nor a database"},
		core + "/schedule":        {[]string{core, core + "/gate", core + "/persist", core + "/schedule", core + "/catalog", "github.com/teambition/rrule-go"}, "dialects import it and its subpackages, so they depend on no dialect, database or mail server"},
		core + "/sdpscan":         {nil, "dialects import it, so it must not depend on Pion or media"},
		core + "/transcription":   {[]string{core, "github.com/livekit/protocol/livekit"}, "the LiveKit dialect and the federation import it, so it knows only the packets"},
		core + "/usage":           {[]string{core}, "dialects import it, so it declares its store and depends on no database"},
		core + "/udpsource":       {[]string{"golang.org/x/net"}, "dialects, media and the cluster import it, so it knows only sockets"},
		core + "/store":           {[]string{core, core + "/persist", core + "/history", core + "/usage", core + "/recording", core + "/store/staging", "dragoman/config/textfile", "golang.org/x/sys", "golang.org/x/text", "modernc.org/sqlite", "github.com/klauspost/compress/gzip", "github.com/jackc/pgx"}, "the store only maps stored data to SQL"},
		core + "/store/staging":   {nil, "it only replaces a file by a rename"},
		core + "/store/storetest": {[]string{core + "/store"}, "it only prepares stores for tests"},
		core + "/store/pgtest":    {[]string{"github.com/jackc/pgx"}, "it is a standalone PostgreSQL launcher for tests"},
		core + "/notify":          {[]string{core, core + "/persist", "github.com/wneessen/go-mail"}, "it sends notifications by SMTP or HTTP and does not depend on running rooms"},
		core + "/notify/smtptest": {[]string{"github.com/emersion/go-smtp"}, "it is a standalone SMTP server for tests"},

		core + "/catalog/catalogtest": {[]string{core + "/catalog"}, "it only derives a language for tests"},
	}
	packages := testkit.Imports(t, "bridge")
	for pkg, imports := range packages {
		rule, known := rules[pkg]
		if strings.HasPrefix(pkg, core+"/schedule/") {
			rule, known = rules[core+"/schedule"]
		}
		if !known {
			t.Errorf("%s has no import rule: add its allowed imports and the reason to this test", pkg)
			continue
		}
		for _, path := range imports {
			if !allowed(path, rule.may) {
				t.Errorf("%s must not import %s: %s", pkg, path, rule.why)
			}
		}
	}
	if packages[core] == nil {
		t.Errorf("%s is missing from the scanned packages: %v", core, packages)
	}
}

// allowed reports whether a path is in the standard library (its first element has no dot and is not this module)
// or below one of the prefixes.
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
