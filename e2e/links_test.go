//go:build !race || long

package e2e

import (
	"testing"

	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
)

func (p production) link(room string, q admin.LinkRequest) string {
	p.t.Helper()
	link, err := p.operator().Link(p.t.Context(), room, q)
	if err != nil {
		p.t.Fatal(err)
	}
	return link.Key
}

// TestLinkKeys checks that the key of a link is a password in every dialect that has passwords and guests.
func TestLinkKeys(t *testing.T) {
	t.Parallel()
	p := startProduction(t, t.TempDir())
	if _, err := p.operator().Create(t.Context(), admin.Spec{ID: "board", Password: new("unknown to guests")}); err != nil {
		t.Fatal(err)
	}
	guest, moderator := p.link("board", admin.LinkRequest{}), p.link("hall", admin.LinkRequest{Moderator: true})
	expired := p.link("board", admin.LinkRequest{ValidFor: "1ns"})
	if err := p.operator().Lock(t.Context(), "hall", true); err != nil {
		t.Fatal(err)
	}
	for _, dialect := range driver.Names("livekit", "nkmedia") { // these two have no guests
		p.admits(dialect, dialect, "board", guest)
		p.admits(dialect, dialect, "hall", moderator)
		if in, locked := p.participant("board", dialect), p.participant("hall", dialect); in.Role != "speaker" || locked.Role != "moderator" {
			t.Errorf("%s: the guest link gives %s, and the moderator link %s", dialect, in.Role, locked.Role)
		}
		p.refuses(dialect, "Eve", "board", expired)
		p.refuses(dialect, "Eve", "board", moderator) // of another room
	}
	p.refuses("ahoy", "Eve", "hall", p.link("hall", admin.LinkRequest{})) // locked

	// A link does not apply to a room that a client creates under the same name.
	old := p.link("board", admin.LinkRequest{Moderator: true})
	if err := p.operator().Close(t.Context(), "board"); err != nil {
		t.Fatal(err)
	}
	p.admits("ahoy", "Carl", "board", "his own password")
	p.refuses("ahoy", "Eve", "board", old)
}
