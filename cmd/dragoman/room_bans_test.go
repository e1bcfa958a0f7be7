package main

import (
	"strings"
	"testing"

	"dragoman/dialects/admin"
)

func TestFindBan(t *testing.T) {
	list := admin.Bans{Bans: []admin.Ban{{ID: "a", Name: "b"}, {ID: "b", Name: "Max"}, {ID: "c", Name: "Max"}, {ID: "d", Name: "Eve"}, {ID: "e"}}}
	for which, want := range map[string]string{"b": "b", "Eve": "d", "e": "e"} {
		if got, err := findBan(list, "r", which); got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", which, got, err, want)
		}
	}
	for which, want := range map[string]string{"Max": "by ID: b, c", "": "has no ban", "Ann": "has no ban"} {
		if _, err := findBan(list, "r", which); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", which, err, want)
		}
	}
}

func TestBanWithoutDetails(t *testing.T) {
	cells := banCells(admin.Ban{ID: "a", Evidence: []string{"address"}, AddressOnly: true, Until: admin.UntilMeetingEnd})
	if got := strings.Join(cells, "|"); got != "a|-|-|-|address only|for this meeting" {
		t.Error(got)
	}
}
