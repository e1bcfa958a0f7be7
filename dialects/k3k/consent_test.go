package k3k_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
)

const repeatedConsent = "because you consented earlier"

// recordAgain replaces any recording of a room with a new one.
func (s *site) recordAgain(room bridge.RoomID) {
	s.t.Helper()
	s.command(string(room), bridge.Record{})
	recorder, err := s.Rooms.Join(s.t.Context(), bridge.JoinRequest{Room: room, Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}})
	must(s.t, err)
	must(s.t, recorder.Do(s.t.Context(), bridge.Record{On: true}))
}

func (c *tab) consent(yes bool) { c.act("recording", "set_consent", fields{"consent": yes}) }

func (c *tab) say(text string) string {
	return c.act("chat", "send_message", fields{"scope": "global", "content": text})
}

func TestAnswerOutlastsARecording(t *testing.T) {
	for name, interrupt := range map[string]func(s *site, gus *tab) *tab{
		"stop":       func(_ *site, gus *tab) *tab { return gus },
		"resumption": func(s *site, gus *tab) *tab { gus.drop(); return s.admits(s.resume(gus.resumption)) },
		"crash":      func(s *site, gus *tab) *tab { return s.admits(s.resume(gus.resumption)) },
		"restart": func(s *site, gus *tab) *tab {
			s.command(s.Room, bridge.CloseRoom{Reason: bridge.ByShutdown})
			return s.admits(s.resume(gus.resumption))
		},
		"breakout room": func(s *site, gus *tab) *tab {
			ann := s.admits(s.asUser("ann"))
			group := s.openGroup(ann, gus)
			gus.hangUp()
			gus = s.admits(s.asGuest(s.Invite, fields{"resumption": gus.resumption, "breakout_room": group}))
			ann.act("breakout", "stop", fields{})
			gus.hangUp()
			return s.admits(s.resume(gus.resumption))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for yes, want := range map[bool][2]string{true: {repeatedConsent, "true"}, false: {"!" + repeatedConsent, "false"}} {
				atSite(t, func(s *site) {
					gus := s.admits(s.asGuest(s.Invite, fields{}))
					s.recordAgain(bridge.RoomID(s.Room))
					gus.consent(yes)
					gus = interrupt(s, gus)
					s.recordAgain(bridge.RoomID(s.Room))
					s.contains(gus.read(), `"status":"active"`, want[0])
					s.admits(s.asUser("ann"), `"consents_recording":`+want[1])
				})
			}
		})
	}
}

func TestConsentIsNotRepeated(t *testing.T) {
	for name, withdraw := range map[string]func(s *site, ann *tab) *tab{
		"chat":         func(s *site, ann *tab) *tab { s.contains(ann.say("/consent no"), "without you"); return ann },
		"other device": func(s *site, ann *tab) *tab { s.admits(s.asUser("ann")).consent(false); return ann },
		"lost token":   func(s *site, ann *tab) *tab { ann.drop(); return s.admits(s.asUser("ann")) },
		"hang-up": func(s *site, ann *tab) *tab {
			ann.hangUp()
			return s.admits(s.post("ann", "/rooms/"+s.Room+"/start", fields{"resumption": ann.resumption}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, func(s *site) {
				ann := s.admits(s.asUser("ann"))
				s.recordAgain(bridge.RoomID(s.Room))
				ann.read()
				ann.consent(true)
				ann = withdraw(s, ann)
				s.recordAgain(bridge.RoomID(s.Room))
				<-time.After(16 * time.Second)
				s.contains(ann.read(), "recorded without you", "!"+repeatedConsent)
				s.admits(s.asGuest(s.Invite, fields{}), `!"consents_recording":true`)
				s.contains(ann.say("/consent yes"), "including you")
			})
		})
	}
}

func TestOnlyPagesThatAskOnceKeepTheirConsent(t *testing.T) {
	const consents = `"consents_recording":true`
	for _, c := range []struct{ version, start, want string }{
		{"1.14", "start", "!" + consents},
		{"", "start", "!" + consents},
		{"1.15", "start_stream", consents},
		{"", "start_stream", consents},
	} {
		atSite(t, func(s *site) {
			ann, got := s.connect(s.asUser("ann"), "Ann")
			gus, target := s.admits(s.asGuest(s.Invite, fields{})), fields{}
			if c.start == "start_stream" {
				target["target_ids"] = []string{idAfter(`"targets":{"`, got)}
			}
			s.recordAgain(bridge.RoomID(s.Room))
			gus.consent(true)
			s.command(s.Room, bridge.Record{})
			ann.read()
			s.contains(ann.act("recording", c.start, target), `"namespace":"recording"`, "!error", c.want)
		}, version(c.version))
	}
}

// A frontend before 1.15 does not repeat its answer, so only the room can keep it.
func TestConsentOutlastsAChangeOfRooms(t *testing.T) {
	const consents = `"consents_recording":true`
	for _, frontend := range []string{"1.14", "1.22", "2.8"} {
		atSite(t, func(s *site) {
			ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
			s.recordAgain(bridge.RoomID(s.Room))
			gus.consent(true)
			group := s.openGroup(ann, gus)
			gus.hangUp()
			gus = s.admits(s.asGuest(s.Invite, fields{"resumption": gus.resumption, "breakout_room": group}), "!"+repeatedConsent)
			ann.act("breakout", "stop", fields{})
			gus.hangUp()
			_, got := s.connect(s.resume(gus.resumption), "Gus")
			if n := strings.Count(got, repeatedConsent); n != 1 {
				s.t.Errorf("%s: %d reminders in %s", frontend, n, got)
			}
			s.contains(ann.read(), consents)
		}, version(frontend))
	}
}
