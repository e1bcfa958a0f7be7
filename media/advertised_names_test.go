package media

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
)

func TestAdvertisedNameSyntax(t *testing.T) {
	for text, valid := range map[string]bool{
		"meet.example.org": true, "meet.example.org.": true, "Meet-1.example.org:17000/10.0.0.1": true, "localhost": true,
		"203.0.113": false, "203.0.113.256": false, "meet.example.org:0": false, "meet.example.org:x": false, "meet..org": false,
		"https://meet.example.org": false, "meet example.org": false, "": false, "[meet.example.org": false,
	} {
		if _, err := parseAddress(text); (err == nil) != valid {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestAdvertisedNameFollowsDNS(t *testing.T) {
	var records []string
	var text strings.Builder
	cfg := Config{UDP: ":7000", Lookup: func(context.Context, string) (all []netip.Addr, err error) {
		for _, r := range records {
			all = append(all, netip.MustParseAddr(r))
		}
		if all == nil {
			err = errors.New("no response")
		}
		return all, err
	}}
	e := &shared{advertise: newAdvertiser(cfg, slog.New(slog.NewTextHandler(&text, nil)))}
	if err := e.SetAdvertise(t.Context(), []string{"meet.example.org:17000"}); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ name, records, want string }{
		{"never resolved", "", "10.0.0.1 7000"},
		{"resolved", "::ffff:203.0.113.7 2001:db8::1", "203.0.113.7 17000"},
		{"changed", "203.0.113.8", "203.0.113.8 17000"},
		{"DNS is down", "", "203.0.113.8 17000"},
		{"only in /etc/hosts", "127.0.1.1", "203.0.113.8 17000"},
	} {
		records = strings.Fields(step.records)
		e.ResolveAdvertise(t.Context())
		got := advertised("1 1 udp 2130706431 10.0.0.1 7000 typ host", e.advertise.current())
		if len(got) != 1 || !strings.Contains(got[0], step.want) {
			t.Errorf("%s: %q, want %s", step.name, got, step.want)
		}
	}
	if n := strings.Count(text.String(), "cannot resolve"); n != 2 {
		t.Errorf("%d warnings for two outages:\n%s", n, &text)
	}
}
