//go:build long && !race

package browser

import (
	"testing"

	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// clusterChat is a private conversation between Mona, who moderates, and Ann. Ben must get none of it.
type clusterChat struct{ mona, ann, ben *guest }

// startClusterChat runs the room on a node of one binary, and connects Ann to a node of another. The others use a current node.
func startClusterChat(t *testing.T, owner, annsNode string) clusterChat {
	t.Helper()
	nodes := startProcesses(t, owner, node.Binary(t), annsNode)
	room := nodes[0].createOpenRoom(t)
	link, err := nodes[1].operator.Link(t.Context(), room, admin.LinkRequest{Moderator: true})
	check(t, err)
	address := "http://" + nodes[1].HTTP + "/?view=meeting&audio=0&video=0&room=" + room + "#key=" + link.Key
	c := clusterChat{mona: openLink(t, &chromium, address, "Mona", "lobby").submitsForm()}
	c.ann, c.ben = nodes[2].placeOf(room).addViewer(t, "Ann"), nodes[1].placeOf(room).addViewer(t, "Ben")
	c.mona.addresses(c.ann)
	c.mona.writes("secret 1")
	c.ann.opensPanel("chat")
	c.ann.presses(".line.private button", "Reply privately")
	return c
}

// separate moves only Ann to a breakout room.
func (c clusterChat) separate() {
	c.mona.opensPanel("people")
	c.mona.presses("#breakouts", "")
	c.mona.selects(planOf(c.ann), "Room 1")
	c.mona.selects(planOf(c.ben), "Main room")
	c.mona.presses("#breakout-form .primary", "")
	c.ann.shows("#group", "Room 1")
	c.mona.waitFor("!" + visibleWith(".tile", "Ann"))
	c.mona.opensPanel("chat")
}

func TestPersonOnAnotherNode(t *testing.T) {
	c := startClusterChat(t, node.Binary(t), node.Binary(t))
	c.ann.reloadsIntoChat()
	c.separate()
	c.ann.reloadsIntoChat()
	c.mona.writes("secret 2")
	c.ann.writes("secret 3")
	c.ann.hasChat("secret 1", "secret 2", "secret 3")
	c.mona.hasChat("secret 1", "secret 2", "secret 3")
	c.ben.hasNoTraceOf("secret")

	c.mona.closesRooms(c.ann)
	c.mona.presses("#roster button", "Actions for Ann")
	c.ann.reloadsPage()
	c.mona.waitFor("!" + visibleWith(".tile", "Ann"))
	c.mona.presses("#person button", "Remove from the meeting")
	c.mona.opensPanel("chat")
	c.mona.presses("#end-private", "")
	c.mona.writes("the room has handled the kick before this message")
	c.ann.submitsForm().shows("#problem", "removed you")
}

// A node of the previous release does not pass a message from the main room to a participant in a breakout room.
func TestPrivateMessageToThePreviousRelease(t *testing.T) {
	c := startClusterChat(t, node.Binary(t), previousRelease)
	c.separate()
	c.mona.writes("secret 2")
	c.mona.shows("body", "may not have arrived")
	c.ben.hasNoTraceOf("secret")
}

// A room on a node of the previous release treats a person as a participant ID.
func TestPrivateMessageThroughThePreviousRelease(t *testing.T) {
	c := startClusterChat(t, previousRelease, node.Binary(t))
	c.separate()
	c.mona.types("text", "secret 2")
	c.mona.presses("#send", "")
	c.mona.shows("body", "The message was not sent")
	c.ann.types("text", "secret 3")
	c.ann.presses("#send", "")
	c.mona.hasChat("secret 1", "secret 3")
	c.ann.hasChat("secret 1", "secret 3")
	c.ben.hasNoTraceOf("secret")
}
