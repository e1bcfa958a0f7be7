package doctor

import (
	"context"
	"maps"
	"slices"
	"strings"

	"dragoman/dialects/asn"
)

// checkMeetings checks the settings that asn needs to schedule meetings and send mail about them.
func checkMeetings(_ context.Context, p *checkup) []Finding {
	c := asn.DefaultConfig()
	if p.cfg.Dev || !p.dialectEnabled(asn.Name) || p.cfg.Section(asn.Name)(&c) != nil {
		return nil
	}
	var found []Finding
	advice := c.Advice(p.cfg.OIDC.Issuer != "", int64(p.cfg.Limits.Frame))
	for _, key := range slices.Sorted(maps.Keys(advice)) {
		text, todo, _ := strings.Cut(advice[key], ": ")
		if !strings.Contains(key, ".") {
			key = "dialects." + asn.Name + "." + key
		}
		found = append(found, Finding{key, "warn", text, todo})
	}
	if p.cfg.Mail.Server == "" {
		found = append(found, Finding{"mail.server", "warn", "not set: no meeting invitations are mailed", "set mail.server and mail.from"})
	}
	return found
}
