package doctor

import (
	"context"
	"strings"

	"dragoman/cmd/serve"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/spreed"
)

// checkRoomCreation reports whether visitors can create rooms. That is no warning, because Ahoy and Spreed sites want it.
func checkRoomCreation(_ context.Context, c *checkup) []Finding {
	const what = "room creation"
	if c.cfg.Dev {
		return []Finding{{what, "ok", "visitors can create rooms, because development mode accepts every login", ""}}
	}
	var open []string
	for _, entry := range all.List() {
		d := entry.New()
		if c.dialectEnabled(d.Name()) && letsVisitorsCreate(d, c.cfg.Section(d.Name())) {
			open = append(open, d.Name())
		}
	}
	return []Finding{{what, "ok", DescribeRoomCreation(open), ""}}
}

func letsVisitorsCreate(d dialects.Dialect, decodeSection func(any) error) bool {
	if d.Name() == spreed.Name { // its own clients can have more rights than the lobby's guests
		section := spreed.DefaultConfig()
		err := decodeSection(&section)
		return err == nil && section.LetsVisitorsCreate()
	}
	return d.Policy(dialects.Env{Config: decodeSection}).Guests.Create != nil
}

// DescribeRoomCreation says whether visitors can create rooms, given the names of the dialects that allow it.
func DescribeRoomCreation(open []string) string {
	if len(open) == 0 {
		return "visitors without an account cannot create rooms"
	}
	return `visitors without an account can create rooms; to prevent that, set "create: false" for ` + strings.Join(open, ", ")
}

// checkKeptRooms is the warning of serve.CloseSite for the rooms that are not in the configuration.
func checkKeptRooms(ctx context.Context, c *checkup) (found []Finding) {
	for _, r := range c.listKeptRooms(ctx) {
		if r.PasswordStatus() == "yes" || r.Requires != "" {
			continue
		}
		if text := serve.DescribeMissingPassword(c.cfg, r.ID); text != "" {
			found = append(found, Finding{"room password", "warn", text, `see "dragoman room password"`})
		}
	}
	return found
}
