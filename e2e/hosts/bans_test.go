package hosts

import (
	"encoding/json"
	"fmt"
	"testing"

	"dragoman/config"
)

// readID returns the participant ID in the next message of a type that does not report a departure.
func (p participant) readID(kind string) string {
	p.Helper()
	for {
		var m struct {
			ID   string
			Gone bool
		}
		if p.check(json.Unmarshal([]byte(p.await(kind)), &m)); !m.Gone {
			return m.ID
		}
	}
}

func TestBanOnAMailingListsLink(t *testing.T) {
	const readOnlyKey = "a-key-that-may-only-read-things"
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) {
			c.Admin.Keys = append(c.Admin.Keys, config.AdminKey{Name: "monitor", Key: readOnlyKey, ReadOnly: true})
		})
		jane := s.signIn(n, "jane")
		room := fmt.Sprint(jane.do(200, "POST", "meetings", object{
			"title": "Team", "starts": "2099-01-05T09:00:00Z", "ends": "2099-01-05T10:00:00Z", "invitees": []string{"team@example.org"},
		}).Room)
		code := s.readMails(1)["team"].code
		host := jane.join(true, "room", room)
		s.newClient(n).join(true, "invite", code)
		host.request(true, object{"type": "ban", "target": host.readID("member")})
		colleague := s.newClient(n).join(true, "invite", code)
		s.contains(host.await("knock"), `"nearBan":true`)
		s.check(host.ws.WriteJSON(object{"type": "end"}))
		colleague.await("ended")

		full, monitor := operator(n), operator(n)
		monitor.Key = readOnlyKey
		list, err := full.Bans(s.Context(), room)
		if err != nil || len(list.Bans) != 1 || list.Bans[0].Name == "" || list.Bans[0].By == "" {
			s.Fatalf("the operator gets %+v, %v", list, err)
		}
		s.contains(fmt.Sprint(list), "link browser", "lifted")
		list, err = monitor.Bans(s.Context(), room)
		if err != nil || !list.Redacted || list.Bans[0].Name+list.Bans[0].By != "" {
			s.Fatalf("a read-only key gets %+v, %v", list, err)
		}
		s.contains(fmt.Sprint(monitor.LiftBan(s.Context(), room, string(list.Bans[0].ID))), "read-only")
		s.contains(fmt.Sprint(full.LiftBan(s.Context(), room, "unknown")), "no such ban")
		s.contains(fmt.Sprint(full.Bans(s.Context(), "mistyped")), "no such room")
		s.check(full.LiftBans(s.Context(), room))
		if list, err = full.Bans(s.Context(), room); err != nil || len(list.Bans) != 0 {
			s.Errorf("after lifting: %+v, %v", list, err)
		}
	})
}
