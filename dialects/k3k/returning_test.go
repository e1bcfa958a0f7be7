package k3k_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
)

const attendanceKey = "0123456789abcdef"

func withKey() fields { return fields{"attendance_key": attendanceKey} }

func (s *site) expireInvite() {
	s.do("PUT /rooms/"+s.Room+"/invites/"+s.Invite, `{"expiration":"1999-01-01T00:00:00Z"}`)
}

func TestReturningGuestKeepsAttendance(t *testing.T) {
	for name, proof := range map[string]func(*tab) fields{
		"key":        func(*tab) fields { return withKey() },
		"resumption": func(c *tab) fields { return fields{"resumption": c.resumption} },
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(s *site) {
				ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, proof(&tab{})))
				gus.act("recording", "set_consent", fields{"consent": false})
				s.command(s.Room, bridge.SetWaitingRoom{On: true}, bridge.Lock{On: true})
				s.expireInvite()
				gus.drop()
				ann.read()
				gus = s.admits(s.asGuest(s.Invite, proof(gus)))
				s.contains(ann.read(), `"consents_recording":false`)

				group := s.openGroup(ann, gus)
				body := proof(gus)
				body["breakout_room"] = group
				gus.drop()
				gus = s.admits(s.asGuest(s.Invite, body), `"current":"`+group)
				if name == "key" { // a resumption without a breakout room requests the main room
					gus.drop()
					gus = s.admits(s.asGuest(s.Invite, withKey()), `"current":"`+group)
				}

				<-time.After(15 * time.Second) // the room removes the dropped connections, which a kick would spare
				ann.act("moderation", "kick", fields{"target": gus.id})
				s.refuses(s.asGuest(s.Invite, proof(gus)))
			})
		})
	}
}

func TestExpiredInviteAdmitsNoNewGuest(t *testing.T) {
	atSite(t, func(s *site) {
		byName, unused := s.byName(s.Room, ""), s.asGuest(s.Invite, fields{})
		s.redeem(byName.Ticket).Close()
		s.expireInvite()
		for range 2 { // the room is idle, and then running
			for _, body := range []fields{{}, withKey(), {"resumption": unused.Ticket}, {"resumption": byName.Resumption}} {
				s.contains(codeOf(s.asGuest(s.Invite, body).err), "not_found")
			}
			s.admits(s.asUser("ann"))
		}
		s.contains(codeOf(s.asGuest(s.Invite, fields{"attendance_key": "short"}).err), "validation_failed")
	})
}

func TestOnlyGuestReturnsWithExpiredInvite(t *testing.T) {
	atSite(t, func(s *site) {
		gus := s.admits(s.asGuest(s.Invite, withKey()))
		s.expireInvite()
		must(s.t, s.post("", "/invite/verify", fields{"invite_code": s.Invite, "attendance_key": attendanceKey}).err)
		must(s.t, s.rest(bridge.Secret(s.Invite)).Do(s.t.Context(), "GET", "/turn", nil, nil))
		gus.drop()
		<-time.After(10 * time.Second) // the room ends
		s.admits(s.asGuest(s.Invite, fields{"resumption": gus.resumption}))
	})
}

func TestExpiredLinkLetsItsGuestReturn(t *testing.T) {
	atSite(t, func(s *site) {
		s.openRoom("r", bridge.OperatorRealm)
		link, err := s.access.IssueLink(s.t.Context(), "r", false, time.Now().Add(time.Second))
		must(s.t, err)
		body := fields{"name": "r", "password": string(link), "attendance_key": attendanceKey}
		s.admits(s.post("", "/names/start", body)).drop()
		<-time.After(2 * time.Second)
		s.refuses(s.byName("r", link))
		gus := s.admits(s.post("", "/names/start", body))
		must(s.t, s.access.RevokeLink(s.t.Context(), "r", link))
		s.kicks(gus)
		s.refuses(s.post("", "/names/start", body))
	})
}

func TestDebriefingEndsAdmission(t *testing.T) {
	atSite(t, func(s *site) {
		ann, earlier := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, withKey()))
		earlier.drop()
		gus := s.admits(s.asGuest(s.Invite, withKey()))
		ann.act("moderation", "debrief", fields{"kick_scope": "guests"})
		for _, c := range []*tab{gus, earlier} {
			_, got := s.connect(s.asGuest(s.Invite, fields{"resumption": c.resumption}), "Gus")
			s.contains(got, "in_waiting_room", "!join_success")
		}
	})
}

func TestTokensOfOlderVersions(t *testing.T) {
	atSite(t, func(s *site) {
		ticket, resumption, id := strings.Repeat("A", 64), strings.Repeat("B", 64), bridge.NewParticipantID().String()
		store := func(token string) {
			claims := `{"room":"` + s.Room + `","id":"` + id + `","resumption":"` + resumption + `","admitted":true}`
			must(s.t, s.Env.Store.Tickets().Put(s.t.Context(), persist.TicketSession, bridge.Secret(token), []byte(claims), time.Now().Add(time.Minute)))
		}
		store(ticket)
		s.admits(attempt{Pass: client.Pass{Ticket: ticket}}, id).drop()
		store(resumption)
		s.expireInvite()
		s.admits(s.asGuest(s.Invite, fields{"resumption": resumption}), id)
	})
}

func TestAdmissionToALaterRoom(t *testing.T) {
	for _, c := range []struct {
		realm    bridge.Realm
		renewals int
		want     string
	}{{bridge.OperatorRealm, 1, "join_success"}, {bridge.OperatorRealm, 3, "in_waiting_room"}, {bridge.TokenRealm, 1, "in_waiting_room"}} {
		atSite(t, func(s *site) {
			s.openRoom("r", bridge.OperatorRealm)
			token := s.admits(s.byName("r", "")).resumption
			resume := func() attempt { return s.post("", "/names/start", fields{"name": "r", "resumption": token}) }
			s.command("r", bridge.CloseRoom{Reason: bridge.ByEnd})
			<-time.After(10 * time.Second)
			must(s.t, s.Rooms.Create(s.t.Context(), bridge.Spec{
				ID: "r", Realm: c.realm, Keep: true, Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker},
			}))
			for range c.renewals {
				a := resume()
				must(s.t, a.err)
				s.redeem(a.Ticket).Close()
				token = a.Resumption
				<-time.After(time.Minute)
			}
			_, got := s.connect(resume(), "Gus")
			s.contains(got, c.want)
		})
	}
}

func TestPresenterSurvivesAReload(t *testing.T) {
	const presents = `"is_presenter":true`
	atSite(t, func(s *site) {
		s.invite("ben", "moderator")
		ben := s.admits(s.asUser("ben"), presents)
		gus := s.admits(s.asGuest(s.Invite, withKey()), `"is_presenter":false`)
		ben.act("media", "grant_presenter_role", fields{"participant_ids": []string{gus.id}})
		gus.drop()
		s.admits(s.asGuest(s.Invite, withKey()), presents+`,"force_mute"`)
		eve := s.admits(s.asGuest(s.Invite, fields{}))
		ben.read()
		s.contains(ben.act("control", "grant_moderator_role", fields{"target": eve.id}), presents)
	}, func(c *k3k.Config) { c.GrantPresenter = true })
}
