package doctor

import (
	"context"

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
