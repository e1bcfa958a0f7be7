//go:build long && !race

package days

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	ahoy "dragoman/dialects/ahoy/client"
)

// teamRooms are enough rooms for each node to own some.
var teamRooms = []string{"board", "sales", "legal", "design", "support", "finance"}

func teamRoomsWith(password string) string {
	text := "rooms:"
	for _, name := range teamRooms {
		text += fmt.Sprintf("\n- {name: %s, password: %s, keep_chat: 50}", name, password)
	}
	return text
}

// A configuration reaches three nodes one after the other, and one of them gets an outdated file.
func TestRollingChangeOfTheConfiguration(t *testing.T) {
	c := installCluster(t, "n1", "n2", "n3")
	c.configure("%s", teamRoomsWith("pw"))
	c.start()
	n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
	for _, room := range teamRooms {
		n1.leaveChatAndBan(room, "pw")
	}

	n2.configure(`rooms: []`)
	report := n2.run("node", "reload")
	for _, room := range teamRooms {
		n1.findsByName(room)
		n1.run("room", "close", room)
		if n2.admitsStranger(room) || n1.admitsStranger(room) {
			t.Fatalf("%s admits a guest without the password", room)
		}
		n2.hasChatAndBan(room, "pw")
	}
	n2.prints(report, "the definition of n1, n3 still applies")
	findings, _ := n1.try("doctor", "--config", "dragoman.yaml") // other checks fail without a proxy
	n1.prints(findings, "board differs or is missing on n2")
	n1.prints(n1.get("/metrics"), "dragoman_config_differing_rooms 6")

	// The next file has a new password, and is rolled out by restarts during a meeting.
	chair := n3.browser("Chair", "198.51.100.2")
	chair.is(inside, chair.join("board", "pw"))
	c.configure("%s", teamRoomsWith("next"))
	for _, n := range []*clusterNode{n1, n2} {
		n.stop()
		n.start()
		awaitCluster(c.nodes...)
	}
	n3.run("node", "reload")
	chair.do("say", fields{"text": "still here"})
	chair.leave()
	for _, room := range teamRooms {
		n1.hasChatAndBan(room, "next")
	}
	eventually(t, "the files agree", func() bool { return strings.Contains(n1.get("/metrics"), "dragoman_config_differing_rooms 0") })

	// The only surviving node has restarted with the outdated file.
	n2.stop()
	n2.configure(`rooms: []`)
	n2.start()
	awaitCluster(c.nodes...)
	annex := "annex" // an empty kept room that is lost with its node
	for owner := n2; owner == n2; owner, _ = c.owner(annex) {
		annex += "x"
		n1.run("room", "create", annex, "--keep")
	}
	n1.crash()
	n3.crash()
	awaitCluster(n2)
	n2.prints(n2.run("room", "list"), annex)
	n2.prints(n2.run("room", "show", annex), "members 0")
	n2.configure("%s", teamRoomsWith("next"))
	n2.run("node", "reload")
	for _, room := range teamRooms {
		n2.hasChatAndBan(room, "next")
	}
}

// During an upgrade, first the older and then the newer node lacks the rooms.
func TestDifferentFilesDuringAnUpgrade(t *testing.T) {
	c := installCluster(t, "new", "old")
	current, old := c.nodes[0], c.nodes[1]
	released, err := filepath.Abs("../../bin/dragoman-f81e182b")
	must(t, err)
	old.binary = released
	current.configure("%s", teamRoomsWith("pw"))
	c.start()
	eventually(t, "the older node has read the rooms of the newer one", func() bool {
		return strings.Contains(old.get("/metrics"), "dragoman_config_unknown_nodes 0")
	})
	for _, room := range teamRooms {
		current.leaveChatAndBan(room, "pw")
		current.run("room", "close", room)
		if old.admitsStranger(room) {
			t.Fatalf("the older node has given %s to a guest", room)
		}
		old.run("room", "close", room)
		if current.admitsStranger(room) || old.admitsStranger(room) {
			t.Fatalf("%s admits a guest without the password", room)
		}
		current.hasChatAndBan(room, "pw")
	}

	old.configure("%s", teamRoomsWith("pw"))
	old.run("node", "reload")
	current.configure(`rooms: []`)
	current.run("node", "reload")
	for _, room := range teamRooms {
		old.findsByName(room)
		old.run("room", "close", room)
		if current.admitsStranger(room) || old.admitsStranger(room) {
			t.Fatalf("%s admits a guest without the password", room)
		}
		old.hasChatAndBan(room, "pw")
	}
}

// admitsStranger reports whether an Ahoy guest without a password can create or join a room.
func (s *site) admitsStranger(room string) bool {
	s.t.Helper()
	cfg := ahoy.Config{URL: "ws://" + s.http + "/ahoy/", Header: proxyHeader("192.0.2.7")}
	guest, err := ahoy.Join(s.t.Context(), cfg, ahoy.Ticket{Room: room, Name: "Stranger", Create: true})
	if _, refused := errors.AsType[*ahoy.Refusal](err); refused {
		return false
	}
	must(s.t, err)
	guest.Close()
	return true
}

// findsByName checks that a k3k guest finds a room, and is asked for its password.
func (s *site) findsByName(room string) {
	s.t.Helper()
	header := proxyHeader("192.0.2.8")
	_, invite := s.request(header, http.MethodPost, "/k3k/v1/names", `{"name": "`+room+`"}`)
	_, verified := s.request(header, http.MethodPost, "/k3k/v1/invite/verify", invite)
	s.prints(verified, `"password_required":true`)
}
