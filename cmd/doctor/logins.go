package doctor

import (
	"context"

	"dragoman/cmd/serve"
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

// checkLiveKitKeys checks that the LiveKit dialect has a key with which to verify tokens.
func checkLiveKitKeys(_ context.Context, p *checkup) []Finding {
	if !serve.LacksLiveKitKeys(&p.cfg) {
		return nil
	}
	return []Finding{{
		"dialects.livekit.keys", "warn", "no LiveKit client can join: no API key is configured",
		"add a key with a random secret and reload the node, or disable the dialect",
	}}
}
