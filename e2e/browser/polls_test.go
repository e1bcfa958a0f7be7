//go:build long && !race

package browser

import (
	"net/http"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	scripted "dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestPollsAndTimers takes a moderator and a German guest through a poll, a break, the chat switch and a call for help.
func TestPollsAndTimers(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	check(t, node.Operator(n.Admin()).Do(t.Context(), http.MethodPost, "/api/v1/rooms", admin.Spec{ID: "class", Keep: true}, nil))
	var link admin.Link
	check(t, node.Operator(n.Admin()).Do(t.Context(), http.MethodPost, "/api/v1/rooms/class/links", admin.LinkRequest{Moderator: true}, &link))
	address := n.URL() + "/?view=meeting&room=class&height=" + small
	jane := openLink(t, &chromium, address+"#key="+link.Key, "Jane Doe", "lobby").withoutDevices().submitsForm()
	jane.waitJoined()
	gus := opensInGerman(t, address, "Gustav").withoutDevices().submitsForm()
	gus.waitJoined()
	asn, _ := scripted.Lookup("asn")
	addr, path := n.Place(asn.Name)
	withoutChat := asn.New(scripted.Options{Addr: addr, Path: path, Name: "Anna"})
	t.Cleanup(withoutChat.Close)
	check(t, withoutChat.Join(t.Context(), "class", bridge.NoRole))

	jane.choosesFromMenu("#start-timer")
	jane.presses("#new-timer-break", "")
	jane.presses("#new-timer .primary", "")
	gus.shows("#timer", "Pause")
	gus.shows("#timer-clock", "4:")
	holdsPoll(jane, gus)
	jane.presses("#timer", "")
	jane.presses("#timer-toast button", "Stop")
	gus.shows("#timer-toast", "Die Pause ist zu Ende")

	jane.presses("#show-chat", "")
	jane.presses("#no-chat", "")
	gus.shows("#status-toast", "Der Chat ist gesperrt")
	jane.presses("#no-chat[aria-pressed=true]", "")
	gus.shows("#status-toast", "wieder freigegeben")

	jane.presses("#show-people", "")
	jane.presses("#breakouts", "")
	jane.presses("#breakout-form .primary", "")
	gus.shows("#group", "Room 2")
	gus.presses("#hand", "")
	jane.shows("#hands-toast", "Room 2: Gustav raised a hand")
	jane.presses("#show-chat", "")
	jane.savePicture("hand")
	jane.presses("#hands-toast .primary", "")
	jane.shows("#group", "Room 2")
	jane.waitFor("!" + visibleWith("#hands-toast", ""))
}

func holdsPoll(jane, gus *guest) {
	votes := func(g *guest, choice string) { g.presses("#poll button", choice) }
	jane.choosesFromMenu("#start-poll")
	jane.types("new-poll-topic", "Where shall we have lunch?")
	jane.types("new-poll-choices", "Canteen\nThe <b>Italian</b> place\n\nPark")
	jane.checkAccessibility("new-poll")
	jane.presses("#new-poll .primary", "")
	gus.presses("#poll-toast .primary", "")
	votes(gus, "Canteen")
	jane.shows("#poll-turnout", "1 vote · Cannot vote (telephone, or app without chat): 1")
	gus.rejoinsAfterReload().presses("#show-poll", "")
	gus.shows("#poll-state", "Ihre Stimme wurde gezählt")
	votes(gus, "<b>Italian</b>")
	gus.shows("#poll [aria-pressed=true]", "Italian")
	votes(jane, "Park")
	jane.shows("#poll-turnout", "2 votes")
	jane.waitFor("!" + visibleWith("#poll b", "%"))
	jane.checkAccessibility("poll")
	jane.presses("#stop-poll", "")
	gus.shows("#poll-results li:nth-child(1)", "0 (0 %)")
	gus.shows("#poll-results li:nth-child(2)", "1 (50 %)")
	gus.checkAccessibility("result")
	jane.presses("#close-side", "")
	jane.choosesFromMenu("#poll-result")
	jane.shows("#poll-results li:nth-child(3)", "1 (50%)")
	gus.rejoinsAfterReload().choosesFromMenu("#poll-result") // the room stores no chat
	gus.shows("#poll-results", "lunch")

	jane.run(`["multiple", "live"].forEach((option) => document.getElementById("new-poll-" + option).click())`)
	jane.startsPoll("Which days?", "Monday\nTuesday\nFriday")
	for _, day := range []string{"Monday", "Tuesday", "Friday", "Tuesday"} {
		votes(gus, day)
	}
	jane.waitFor(`[...document.querySelectorAll("#poll b")].map((b) => b.innerText[0]).join() === "1,0,1"`)
	gus.checkAccessibility("live")
}
