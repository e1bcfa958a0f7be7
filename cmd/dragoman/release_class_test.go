//go:build !race || long

package main

const classLink = `"invite": "$classCode"`

func hasClassData(dir string) bool { return dir == data080 || hasSignedInGuests(dir) }

func hasSignedInGuests(dir string) bool { return dir == data090 || hasFailedInvitation(dir) }

// useClassData checks the running meeting that the data has from 0.8.0 on: limited screens, a presenter and an absent client.
// From 0.9.0 on, the room holds a mute for that client.
func (n *installation) useClassData(holdsMute bool) {
	abe := n.visit("snapshot", "Abe", classLink+`, "visit": "$absentVisit", "again": true, "receipt": "$absentReceipt"`)
	if muted := abe.received["muted"].get("data.kind") == "audio"; muted != holdsMute {
		n.Errorf("the absent client is muted: %t, want %t", muted, holdsMute)
	}
	abe.shows("room.screensLimited", "true")
	abe.shows("self.noScreen", "true")
	if snapshot := abe.received["snapshot"]; snapshot.get("data.self.hand") == "" {
		n.Errorf("the absent client has lost its raised hand: %s", snapshot.text)
	}
	n.visit("snapshot", "Pat", classLink).shows("self.noScreen", "")
	n.visit("snapshot", "Nils", classLink).shows("self.noScreen", "true")
	n.useClassBans()
}

// useClassBans returns with a banned invitee, a banned guest, and a banned guest who had signed in at the link.
// The last two are in their own browsers, because 0.8.0 has stored no account for them.
func (n *installation) useClassBans() {
	const elsewhere = "198.51.100.2"
	for _, c := range []struct{ name, cookie string }{{"Joseph", "$joeCookie"}, {"Greg", ""}, {"Max", "$maxCookie"}, {"Max", ""}} {
		tab := n.visitWith(n.headerOf(elsewhere, c.cookie), "refused", c.name, classLink)
		contains(n.T, tab.received["refused"].text, "banned")
	}
	n.visitWith(n.headerOf(elsewhere, ""), "snapshot", "Nora", classLink)
}

// useSignedInGuests checks that the room recognizes guests by the accounts that the data has from 0.9.0 on.
// Their browsers, names and addresses are new.
func (n *installation) useSignedInGuests() {
	tom := n.visitWith(n.headerOf("198.51.100.3", "$tomCookie"), "snapshot", "Thomas", classLink)
	tom.shows("self.noScreen", "")
	tom.shows("self.moderator", "false")
	n.useSignedInBan()
}

func (n *installation) useSignedInBan() {
	tab := n.visitWith(n.headerOf("198.51.100.4", "$maxCookie"), "refused", "Maximilian", classLink)
	contains(n.T, tab.received["refused"].text, "banned")
}
