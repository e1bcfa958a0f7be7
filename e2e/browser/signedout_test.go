//go:build long && !race

package browser

import (
	"testing"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/e2e/node"
)

// TestJoiningAgainAfterASignOut follows the notice of an ended sign-in, with an account whose name is fixed.
func TestJoiningAgainAfterASignOut(t *testing.T) {
	issuer, err := oidctest.Start()
	check(t, err)
	t.Cleanup(func() { issuer.Stop() })
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.OIDC.Issuer, c.OIDC.ClientIDs, c.Lobby.ClientID = issuer.URL(), []string{oidctest.Frontend}, oidctest.Frontend
		c.OIDC.HostClaim, c.OIDC.HostValues = "x_grp", []string{"/board"}
		c.Rooms = []config.Room{{Name: "meeting"}}
	}})
	address := n.URL() + "/?view=meeting&room=meeting&audio=0&video=0"
	gus := openLink(t, &chromium, address, "Gus", "lobby").submitsForm()
	pupil := openLink(t, &chromium, address, "Cleo", "lobby")
	signIn := func() {
		pupil.presses("#home", "Sign in")
		pupil.presses("#oidc", "")
		pupil.shows("[name=username]", "")
		pupil.run(`((f) => { f.username.value = "ann"; f.password.value = "ann's word"; f.submit(); })(document.forms[0])`)
	}
	joinAndSignOut := func() {
		pupil.presses("#entrance:not(.loading) #enter", "")
		pupil.shows(".tile", "Ann")
		pupil.run(`fetch("lobby/home/api/session", { method: "DELETE" })`)
		pupil.shows("#ended", "Your sign-in has ended")
	}
	signIn()
	pupil.shows("#attends-only", "")
	pupil.opensWithoutDevices(address)
	joinAndSignOut()
	pupil.waitFor(`!document.getElementById("sign-in").hidden`)
	signIn() // returns to the meeting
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
