//go:build long && !race

package browser

import (
	"testing"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// startWithHostGroup starts a node with single sign-on, on which only the members of a group may host.
func startWithHostGroup(t *testing.T, group string) *node.Node {
	issuer, err := oidctest.Start()
	check(t, err)
	t.Cleanup(func() { issuer.Stop() })
	return node.Start(t, node.Options{Config: func(c *config.Config) {
		c.OIDC.Issuer, c.OIDC.ClientIDs, c.Lobby.ClientID = issuer.URL(), []string{oidctest.Frontend}, oidctest.Frontend
		c.OIDC.HostClaim, c.OIDC.HostValues = "x_grp", []string{group}
		c.Rooms = []config.Room{{Name: "meeting"}}
	}})
}

func (g *guest) signsInFromHeader() {
	g.Helper()
	g.presses("#home", "Sign in")
	g.presses("#oidc", "")
	g.shows("[name=username]", "")
	g.run(`((f) => { f.username.value = "ann"; f.password.value = "ann's word"; f.submit(); })(document.forms[0])`)
}

func (g *guest) signsOutInAnotherTab() {
	g.Helper()
	g.run(`fetch("lobby/home/api/session", { method: "DELETE" })`)
	g.shows("#ended", "Your sign-in has ended")
}

// TestJoiningAgainAfterASignOut follows the notice of an ended sign-in, with an account whose name is fixed.
func TestJoiningAgainAfterASignOut(t *testing.T) {
	n := startWithHostGroup(t, "/board")
	address := n.URL() + "/?view=meeting&room=meeting&audio=0&video=0"
	gus := openLink(t, &chromium, address, "Gus", "lobby").submitsForm()
	pupil := openLink(t, &chromium, address, "Cleo", "lobby")
	joinAndSignOut := func() {
		pupil.presses("#entrance:not(.loading) #enter", "")
		pupil.shows(".tile", "Ann")
		pupil.signsOutInAnotherTab()
	}
	pupil.signsInFromHeader()
	pupil.shows("#attends-only", "")
	pupil.opensWithoutDevices(address)
	joinAndSignOut()
	pupil.waitFor(`!document.getElementById("sign-in").hidden`)
	pupil.signsInFromHeader() // returns to the meeting
	joinAndSignOut()
	pupil.savePicture("ended")
	pupil.presses("#rejoin", "Join again")
	pupil.shows("#name:read-write", "")
	pupil.waitFor(`document.getElementById("name").value === ""`)
	pupil.shows("#home", "Sign in")
	pupil.savePicture("form")
	pupil.submitsForm()
	gus.shows(".tile", "Cleo")
}

// TestHostJoinsAgainAsAGuest starts on the front page, whose form names the room and not its address.
func TestHostJoinsAgainAsAGuest(t *testing.T) {
	front := startWithHostGroup(t, "/staff").URL() + "/?view=meeting"
	ann := openLink(t, &chromium, front, "Visitor", "lobby")
	ann.signsInFromHeader()
	ann.shows("#rooms-title", "")
	ann.opensWithoutDevices(front).presses("#start", "Start a meeting")
	ann.waitJoined()
	ann.signsOutInAnotherTab()
	ann.presses("#rejoin", "Join again")
	ann.shows("#headline", "Meeting with Ann")
	ann.savePicture("form")
	ann.submitsForm().shows("#admission", "waiting room")
}
