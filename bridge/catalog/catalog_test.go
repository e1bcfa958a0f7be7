package catalog_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

func mustNew(t *testing.T, codes ...string) *catalog.Catalog {
	t.Helper()
	c, err := catalog.New(codes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestNegotiate(t *testing.T) {
	c := mustNew(t, "de", "en")
	for header, want := range map[string]string{
		"": "de", "*": "de", "fr": "de", "en": "en", "EN-gb": "en", "fr-CH, fr;q=0.9, en;q=0.8, de;q=0.7": "en",
		"de;q=0.2,en;q=0.3": "en", "en,de": "en", "en;q=0": "de", "!!,en;q=0.5": "en", "en," + strings.Repeat("fr,", 1000): "en",
	} {
		if got := c.Negotiate(header).Code(); got != want {
			t.Errorf("%.50q selects %s, want %s", header, got, want)
		}
	}
	for _, c := range []*catalog.Catalog{nil, mustNew(t), mustNew(t, "en")} {
		if c.Negotiate("de").Code() != "en" || c.Find("de-AT").Code() != "de" {
			t.Error("German must be known, but not be enabled")
		}
	}
	if _, err := catalog.New([]string{"german"}); err == nil || !strings.Contains(err.Error(), "choose from") {
		t.Errorf("an unknown language: %v", err)
	}
}

func TestFormat(t *testing.T) {
	const typed = "Accept \"Plan B\"\u00a0? می\u200cخواهم 👩\u200d🏫 {{.text}} %s"
	refused := func(err error) bridge.Notice { return bridge.NewNotice("notice.refused", "reason", err) }
	german := mustNew(t, "de").Default()
	for name, c := range map[string]struct {
		n      bridge.Notice
		en, de string
	}{
		"typed text": {bridge.Quote(typed + "\nx\u202e"), `"` + typed + ` x"`, "„" + typed + " x“"},
		"singular":   {bridge.NewNotice("notice.when.minutes", "count", 1), "in a minute", "in einer Minute"},
		"plural":     {bridge.NewNotice("notice.when.minutes", "count", 21), "in 21 minutes", "in 21 Minuten"},
		"list":       {bridge.JoinNotices(bridge.AndList, bridge.Verbatim("a"), bridge.Notice{}, bridge.Verbatim("b")), "a and b", "a und b"},
		"refusal": {
			refused(bridge.Errorf(bridge.Exists, "no second vote").WithReason("refusal.voted")),
			"Your request was refused: no second vote.", "Ihre Anfrage wurde abgelehnt: Sie haben bereits abgestimmt.",
		},
		"internal error":   {refused(errors.New("a secret")), "Your request was refused: internal.", "Ihre Anfrage wurde abgelehnt: internal."},
		"unknown kind":     {bridge.DecodeSiteNotice("New.", `{"kind":"future"}`), "New.", "New."},
		"unknown part":     {bridge.DecodeSiteNotice("New.", bridge.NewNotice("future").AsRemote().EncodeForSite()), "New.", "New."},
		"missing argument": {bridge.DecodeSiteNotice("Old.", `{"kind":"notice.refused"}`), "Old.", "Old."},
		"invalid value":    {bridge.DecodeSiteNotice("Old.", `{"kind":"notice.muted","args":1}`), "Old.", "Old."},
	} {
		if en, de := catalog.English().Format(c.n), german.Format(c.n); en != c.en || de != c.de {
			t.Errorf("%s: got %q and %q, want %q and %q", name, en, de, c.en, c.de)
		}
	}
}

func TestIncompleteLanguage(t *testing.T) {
	l, err := catalog.Parse("pl", []byte(`{
		"notice.remote": {"hash": "sha1-0", "other": "> {{.notice}}"}, "notice.when.now": "",
		"notice.when.seconds": {"one": "one", "few": "few", "other": "other"}}`))
	if err != nil {
		t.Fatal(err)
	}
	got := []string{l.Format(bridge.NewNotice("notice.when.now").AsRemote())}
	for _, count := range []int{1, 22, 5} {
		got = append(got, l.Text("notice.when.seconds", "count", count))
	}
	if want := []string{"> now", "one", "few", "other"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A poll with all its choices must fit into the limits that bound another site's notices.
func TestLimitsBetweenSites(t *testing.T) {
	german := mustNew(t, "de").Default()
	transmit := func(n bridge.Notice) string {
		return german.Format(bridge.DecodeSiteNotice("English", n.EncodeForSite()))
	}
	poll := bridge.Poll{Topic: "Lunch?", Choices: slices.Repeat([]string{strings.Repeat("soup ", 16)}, bridge.MaxChoices)}
	n := bridge.JoinNotices(bridge.Sentences, poll.Notice(), bridge.NewNotice(bridge.NoticePublicVote)).AsRemote()
	if got := transmit(n); got != german.Format(n) {
		t.Errorf("a large poll arrives as %q", got)
	}
	if !strings.HasSuffix(catalog.English().Format(n), bridge.PublicVote) {
		t.Error("a site that gets only the text would withhold the votes")
	}
	deep := bridge.Quote("x")
	for range 20 {
		deep = deep.AsRemote()
	}
	inflated := bridge.Notice{Kind: "notice.microphones.enabled", Items: make([]bridge.Notice, 4000)}
	for _, n := range []bridge.Notice{deep, inflated, bridge.Quote(strings.Repeat("x", 20_000))} {
		if got := transmit(n); got != "English" {
			t.Errorf("%s arrives as %.50q", n.Kind, got)
		}
	}
}

func FuzzSiteNotice(f *testing.F) {
	f.Add(bridge.JoinNotices(bridge.CommaList, bridge.Quote("a"), bridge.NewNotice("notice.when.minutes", "count", -1)).Encode())
	f.Fuzz(func(t *testing.T, value string) {
		if got := mustNew(t, "de").Default().Format(bridge.DecodeSiteNotice("text", value)); len(got) > 2*bridge.MaxText {
			t.Errorf("the text has %d bytes", len(got))
		}
	})
}
