//go:build long && !race

package browser

import (
	"testing"

	"dragoman/e2e/node"
)

// TestRevokedLinksStayEnded uses a meeting whose address admits without waiting.
func TestRevokedLinksStayEnded(t *testing.T) {
	s := install(t, node.Binary(t))
	jane := openLink(t, &chromium, s.url, "Jane Doe", "lobby").opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.saves("#schedule", "", "title", "Review", "waits", "nobody", "invitees", "gus@example.org")
	jane.presses("#meetings button", "Links")
	jane.presses("#more-links summary", "")
	jane.presses("#new-link button", "")
	jane.shows("#link-list", "Valid until it is revoked")
	jane.checkAccessibility("links-personal")
	separate := eval[string](jane, `[...document.querySelectorAll("#link-list label")].find((e) => e.innerText.includes("Valid until")).control.value`)
	revokes := func(g *guest, link, button string) {
		t.Helper()
		g.opensWithoutDevices(link).submitsForm().waitJoined()
		g.reloadsPage().submitsForm().waitJoined()
		shown := eval[string](g, "location.href")
		jane.presses("#link-list button", button)
		jane.presses("#confirm-ok", "")
		jane.waitFor(`!document.querySelector("#confirm[open]")`)
		g.shows("#ended", "")
		g.reloadsPage().shows("#problem", "revoked")
		check(t, g.Open(t.Context(), "about:blank"), g.Open(t.Context(), shown))
		g.waitFor(visibleWith("#problem", "revoked") + " || " + visibleWith("#what", "you need an invitation link"))
	}
	gus := openLink(t, &chromium, s.url, "Gus", "lobby")
	revokes(gus, separate, "Revoke: Valid until")
	revokes(gus, s.readMailedLink(t), "Replace: Personal link")
	jane.shows("#links-result", "is being mailed")
	revokes(gus, s.readMailedLink(t), "Revoke: Personal link")
	jane.checkAccessibility("links-revoked")
	jane.presses("#link-list button", "Replace: gus@example.org has no valid")
	jane.checkAccessibility("links-replace")
	jane.presses("#confirm-ok", "")
	gus.opensWithoutDevices(s.readMailedLink(t)).submitsForm().waitJoined()
}
