//go:build long && !race

package browser

import (
	"strings"
	"testing"

	"dragoman/e2e/node"
)

// opensWithoutDevices opens a link of the meeting view, and waits for its entrance.
func (g *guest) opensWithoutDevices(link string) *guest {
	g.Helper()
	check(g.T, g.Open(g.Context(), strings.Replace(link, "/invite/", "/?invite=", 1)+"&audio=0&video=0"))
	g.shows("#entrance:not(.loading)", "")
	return g
}

// TestHostIsIll has a host name a co-host from home, while that colleague and the guests already wait.
func TestHostIsIll(t *testing.T) {
	s := install(t, node.Binary(t))
	jane := openLink(t, &chromium, s.url, "Jane Doe", "lobby").opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.saves("#schedule", "", "title", "Weekly", "repeat", "weekly", "invitees", "gus@example.org")
	jane.presses("#meetings button", "Links")
	jane.shows("#links-hint", "wait to be admitted")
	jane.checkAccessibility("links")
	address := eval[string](jane, `document.querySelector("#address input").value`)
	jane.presses("#links [data-close]", "")

	mona := openLink(t, &chromium, s.url, "Mona Weber", "lobby").opensHome()
	mona.signsIn("mweber", "open sesame")
	mona.shows("#rooms-title", "")
	gus := openLink(t, &chromium, s.url, "Gus", "lobby").opensWithoutDevices(s.readMailedLink(t))
	namesake := openLink(t, &chromium, s.url, "Gus", "lobby").opensWithoutDevices(address)
	for _, g := range []*guest{mona.opensWithoutDevices(address), gus, namesake} {
		g.submitsForm().shows("#admission", "waiting room")
	}

	jane.presses("#meetings button", "Edit")
	jane.shows("#editor", "")
	jane.types("co-hosts", "Mona Weber <mona@example.org>")
	jane.checkAccessibility("form")
	jane.presses("#save", "")
	mona.shows("#record", "")
	mona.opensDoor().shows("#knocking li:first-child", "Invited as gus@example.org")
	mona.shows("#knocking li:last-child", "Guest")
	mona.checkAccessibility("door")
	mona.admits()
	gus.waitJoined()
	mona.presses("#show-people", "")
	mona.types("waits", "nobody")
	namesake.waitJoined()
	mona.presses("#invite", "")
	mona.shows("#invite-waits", "without waiting")
	mona.presses("#invitation .close", "")

	jane.opensWithoutDevices(address).submitsForm()
	mona.shows("#roster", "Signed in as jane@example.org")
	mona.checkAccessibility("people")
	mona.presses("#roster button", "Actions for Jane Doe")
	mona.shows("#person button", "Pin")
	mona.waitFor("!" + visibleWith("#person button", "Ban") + " && !" + visibleWith("#person button", "moderator"))
	gus.presses("#show-people", "")
	gus.shows("#roster", "Host")
	gus.waitFor(`!window.lobby.frames().some((f) => f.text.includes("@example.org"))`)

	// The front page's button stores a room, as that of the home page does.
	jane.opensWithoutDevices(s.url+"/?").presses("#start", "Start a meeting")
	jane.shows("#record", "")
	check(t, jane.Open(t.Context(), s.url+"/lobby/home/"))
	jane.saves("#rooms button", "Edit: Meeting with Jane Doe", "co-hosts", "mona@example.org", "waits", "nobody")
	jane.shows("#rooms", "join directly")
	jane.saves("#meetings button", "Edit", "co-hosts", "", "invitees", "gus@example.org, mona@example.org")
	mona.waitFor("!" + visibleWith("#record, #moderation, #roster [data-kind]", ""))
	check(t, mona.Open(t.Context(), s.url+"/lobby/home/"))
	mona.shows("#timeless", "You are a co-host")
	mona.savePicture("home")

	gus.opensWithoutDevices(s.url+"/?room=kfmq-7xwd-p3ah").shows("#problem", "This meeting is over")
	gus.waitFor("!" + visibleWith("#create", ""))
}
