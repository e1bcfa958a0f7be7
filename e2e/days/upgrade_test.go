//go:build long && !race

package days

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

// TestMeetingDuringAnUpgrade holds a meeting on a node of the previous release and a current one, each as the room's owner.
func TestMeetingDuringAnUpgrade(t *testing.T) {
	accounts := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer accounts.Close()
	c := installCluster(t, "old", "new")
	old, current := c.nodes[0], c.nodes[1]
	released, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	old.binary = released
	c.configure(`{dialects: [{name: nkmedia, callback: %q}], drain: {spread: 0s}}`, accounts.URL)
	old.start()

	// A host signs in, and a teacher bans a pupil.
	signedIn := proxyHeader("192.0.2.9")
	resp, _ := old.request(signedIn, "POST", "/lobby/home/api/session", `{"user": "host", "password": "secret"}`)
	cookie, _, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	signedIn.Set("Cookie", cookie)
	old.run("room", "create", "class", "--keep")
	link := old.link("class")
	current.start()
	awaitCluster(old, current)
	teacher, pupil, banned := current.browser("Teacher", "192.0.2.2"), current.browser("Pupil", "192.0.2.1"), old.browser("Other", "192.0.2.1")
	teacher.is(inside, teacher.join("class", old.link("class", "--moderator")))
	pupil.is(inside, pupil.join("class", link))
	banned.is(inside, banned.join("class", link))
	teacher.do("mute", fields{"target": pupil.id})
	teacher.do("ban", fields{"target": banned.id})
	visitor := current.browser("Visitor", "192.0.2.3")
	visitor.is(inside, visitor.join("class", link))
	visitor.leave()
	teacher.sees("member", `"id":"`+visitor.id+`","gone":true`)

	for _, n := range []*clusterNode{current, old} {
		if _, body := n.request(signedIn, "GET", "/lobby/home/api/session", ""); !strings.Contains(body, `"name"`) {
			t.Errorf("the host is signed out: %s", body)
		}
	}

	// The current node takes the room over. The ban holds, and spares the classmate on both nodes.
	old.crash()
	eventually(t, "the room has moved", func() bool { return teacher.try("hand", fields{"on": true}) == "" })
	pupil.is(inside, pupil.reload())
	old.start()
	awaitCluster(old, current)
	banned.is("banned", banned.reload())
	pupil.site = old.site
	pupil.is(inside, pupil.reload())
}
