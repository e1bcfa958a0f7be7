//go:build long && !race

package days

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"dragoman/bridge/gate"
	"dragoman/e2e/node"
)

// TestHostsThroughAnUpgrade upgrades a team room on PostgreSQL, and rolls it back with a co-host and an open address.
func TestHostsThroughAnUpgrade(t *testing.T) {
	released, err := filepath.Abs("../../bin/dragoman-8a28161")
	must(t, err)
	s := installCluster(t, "n1").nodes[0].site
	s.writeStaff(string(gate.Hash(staffPassword)), "ann", "ben")
	s.addMailServer()
	s.binary = released
	ann, ben := s.start().employee("ann", "192.0.2.1"), s.employee("ben", "192.0.2.2")
	var saved struct{ Room string }
	must(t, json.Unmarshal([]byte(ann.callHome("POST", "rooms", fields{"title": "Team"})), &saved))
	address := ann.readAddress(saved.Room)
	restartAndJoin := func(program, name, outcome string) {
		s.stop()
		s.binary = program
		guest := s.start().browser(name, "198.51.100.1")
		guest.is(outcome, guest.joinWith(address))
	}

	restartAndJoin(node.Binary(t), "Gus", waiting)
	ann.callHome("PUT", "v2/rooms/"+saved.Room, fields{"title": "Team", "waits": "nobody", "co_hosts": []string{"ben@example.org"}})
	restartAndJoin(released, "Ida", waiting)
	ben.is(inside, ben.joinWith(address))
	ben.sees("snapshot", `"manage":true`)
	s.prints(ann.callHome("GET", "meetings", nil), "Team")
	refused, _ := s.request(ann.header, "PUT", "/lobby/home/api/v2/rooms/"+saved.Room, `{"title": "Team", "co_hosts": []}`)
	s.prints(refused.Status, "404")
	restartAndJoin(node.Binary(t), "Max", inside)
	s.prints(ann.callHome("GET", "rooms", nil), "Team")
	s.prints(ben.callHome("GET", "meetings", nil), `"co_host":true`)
}
