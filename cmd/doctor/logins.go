package doctor

import (
	"context"
	"maps"
	"slices"
	"strings"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects/asn"
	"dragoman/dialects/nkmedia"
)

// checkLogins checks that NkMEDIA, which has no guest access, has a source of accounts.
func checkLogins(_ context.Context, p *checkup) []Finding {
	c := nkmedia.DefaultConfig()
	if p.cfg.Dev || !p.dialectEnabled(nkmedia.Name) || p.cfg.Section(nkmedia.Name)(&c) != nil || c.UserFile != "" || c.Callback != "" {
		return nil
	}
	return []Finding{{
		"dialects." + nkmedia.Name, "warn", "no client can log in: NkMEDIA has no guest access, and no accounts are configured",
		"set the dialect's user_file or callback, or disable the dialect",
	}}
}

// checkUserFiles warns of user files without users.
func checkUserFiles(_ context.Context, c *checkup) (found []Finding) {
	a, n := asn.DefaultConfig(), nkmedia.DefaultConfig()
	if c.cfg.Section(asn.Name)(&a) != nil || c.cfg.Section(nkmedia.Name)(&n) != nil {
		return nil // already reported by validation
	}
	files := map[string]string{asn.Name: a.UserFile, nkmedia.Name: n.UserFile}
	for _, dialect := range slices.Sorted(maps.Keys(files)) {
		if name := files[dialect]; name != "" && c.dialectEnabled(dialect) && hasOnlyComments(name) {
			found = append(found, Finding{
				"dialects." + dialect + ".user_file", "warn", name + " lists no users, so every password login is refused",
				`add one with "dragoman user add NAME", or remove this key if all users have single sign-on`,
			})
		}
	}
	return found
}

// checkLobbyUsers warns if the lobby is the only client, and no host can sign in. A site with dialects may need no hosts.
func checkLobbyUsers(_ context.Context, c *checkup) []Finding {
	l := c.cfg.Lobby
	hasDialect := slices.ContainsFunc(c.cfg.Dialects, func(d config.Dialect) bool { return d.Enabled })
	needsPassword := l.Enabled && l.SignIn && l.ClientID == ""
	if hasDialect || !needsPassword || !hasOnlyComments(l.UserFile) {
		return nil
	}
	return []Finding{{
		"lobby.user_file", "warn", l.UserFile + " lists no users, so no host can sign in",
		`add one with "dragoman user add NAME", or set up single sign-on`,
	}}
}

// hasOnlyComments reports whether a readable file has only blank lines and comments.
func hasOnlyComments(name string) bool {
	data, err := textfile.ReadBytes(name, textfile.MaxSize)
	if err != nil {
		return false
	}
	text, err := textfile.Decode(data)
	for line := range strings.Lines(text) {
		if line = textfile.TrimBlank(strings.TrimSpace(line)); line != "" && line[0] != '#' {
			return false
		}
	}
	return err == nil
}

// checkLiveKitKeys checks that the LiveKit dialect has a key with which to verify tokens.
func checkLiveKitKeys(_ context.Context, c *checkup) []Finding {
	if !serve.LacksLiveKitKeys(&c.cfg) {
		return nil
	}
	return []Finding{{
		"dialects.livekit.keys", "warn", "no LiveKit client can join: no API key is configured",
		"add a key with a random secret and reload the node, or disable the dialect",
	}}
}
