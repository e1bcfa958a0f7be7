//go:build long && !race

package browser

import (
	"testing"

	"dragoman/e2e/node"
)

// TestSiteWithOnlyTheLobby follows the guide with --dialect none. A host meets a guest, and a visitor gets no room.
func TestSiteWithOnlyTheLobby(t *testing.T) {
	s := install(t, node.Binary(t), "--dialect ahoy --dialect asn", "--dialect none", "<<EOF\n", "<<EOF\nrooms: [{name: staff}]\n")
	gus := openLink(t, &chromium, s.url+"/?room=mine", "Gus", "lobby")
	gus.shows("#entrance", "There is no room named")
	gus.waitFor(`document.getElementById("create").hidden`)
	check(t, gus.Open(t.Context(), s.url+"/?room=staff"))
	gus.shows("#what", "you need an invitation link")
	check(t, gus.Open(t.Context(), s.url))
	gus.waitFor(`document.querySelector("#entrance:not(.loading) #starting")?.hidden`)
	gus.savePicture("visitor")
	refusal := eval[string](gus, `new Promise((resolve) => {
		const ws = new WebSocket("wss://" + location.host + "/lobby/meeting"), key = crypto.randomUUID();
		ws.onopen = () => ws.send(JSON.stringify({ type: "join", room: "mine", name: "Gus", key, visit: key, create: true }));
		ws.onmessage = (e) => resolve(e.data);
	})`)
	contains(t, refusal, "invitation")

	jane := openLink(t, &chromium, s.url, "Jane Doe", "lobby").opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.saves("#schedule", "", "title", "Lesson", "invitees", "gus@example.org")
	jane.presses("#meetings a", "Start: Lesson")
	jane.shows("#entrance #headline", "Lesson")
	check(t, jane.Open(t.Context(), withSmallVideo(eval[string](jane, "history.state.ownURL"))))
	jane.joinsFromPreview()

	check(t, gus.Open(t.Context(), s.readMailedLink(t)))
	gus.shows("#headline", "Lesson")
	gus.withoutDevices().submitsForm().shows("#admission", "waiting room")
	jane.presses("#show-people", "")
	jane.admits()
	gus.waitJoined()
	gus.waitFor(`[...document.querySelectorAll("video:not(#preview)")].some((v) => v.videoWidth > 0)`)
	jane.waitFor(`document.getElementById("other-clients").hidden`)
}
