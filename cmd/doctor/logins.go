package doctor

import (
	"context"
	"slices"
	"strings"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/config/textfile"
)

// listAccounts returns nothing for an invalid section, which the validation reports.
func (c *checkup) listAccounts() []serve.DialectAccounts {
	sources, err := serve.ListAccounts(&c.cfg)
	if err != nil {
		return nil
	}
	return sources
}

// checkLogins checks that a dialect without guest access has a source of accounts.
func checkLogins(_ context.Context, c *checkup) (found []Finding) {
	for _, a := range c.listAccounts() {
		if a.Required && !c.cfg.Dev && a.UserFile == "" && a.Callback.URL == "" {
			found = append(found, Finding{
				"dialects." + a.Dialect, "warn", "no client can log in: the dialect has no guest access, and no accounts are configured",
				"set the dialect's user_file or callback, or disable the dialect",
			})
		}
	}
	return found
}

// checkUserFiles warns of user files without users.
func checkUserFiles(_ context.Context, c *checkup) (found []Finding) {
	for _, a := range c.listAccounts() {
		if a.UserFile != "" && hasOnlyComments(a.UserFile) {
			found = append(found, Finding{
				"dialects." + a.Dialect + ".user_file", "warn", a.UserFile + " lists no users, so every password login is refused",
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
