package k3k_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
)

func TestRemovedGuestLosesAllCredentials(t *testing.T) {
	atSite(t, func(s *site) {
		gus, eve := s.invite("gus", "user"), s.invite("eve", "user")
		byName := s.byName(s.Room, "") // the room is not running, so this needs no credential
		must(s.t, byName.err)
		inside, caller, other := s.admits(s.asGuest(gus.code, withKey())), s.admits(s.asCaller(gus)), s.admits(s.asCaller(eve))
		early, earlyCall := s.asGuest(gus.code, fields{}), s.asCaller(gus)
		s.uninvite("gus")
		s.kicks(inside, caller)
		s.contains(other.read(), "!kicked")
		s.refuses(early)
		s.refuses(earlyCall)
		s.refuses(s.asCaller(gus))
		for _, body := range []fields{withKey(), {"resumption": inside.resumption}, {"resumption": byName.Ticket}} {
			s.contains(codeOf(s.asGuest(gus.code, body).err), "not_found")
		}

		again := s.invite("gus", "user")
		s.admits(s.asGuest(again.code, fields{}))
		s.admits(s.asCaller(again))
		s.refuses(s.asCaller(gus))
	})
}

func TestRevokedInviteEndsItsSessions(t *testing.T) {
	atSite(t, func(s *site) {
		gus := s.admits(s.asGuest(s.Invite, fields{}))
		s.do("DELETE /rooms/"+s.Room+"/invites/"+s.Invite, "")
		s.kicks(gus)
		s.refuses(s.asGuest(s.Invite, fields{"resumption": gus.resumption}))
	})
}

func TestRevokedOwnerLosesIssuedGrants(t *testing.T) {
	atSite(t, func(s *site) {
		ben, number := s.invite("ben", "user"), s.numberOf("ann")
		inside := []*tab{s.admits(s.asGuest(s.Invite, fields{})), s.admits(s.asCaller(number)), s.admits(s.asCaller(ben))}
		byAccount := s.admits(s.asUser("ben"))
		s.Revoke("test:ann")
		s.kicks(inside...)
		s.contains(byAccount.read(), "!kicked")
		s.admits(s.asUser("ben"))
		for _, a := range []attempt{s.asGuest(s.Invite, fields{}), s.asCaller(ben), s.asCaller(number)} {
			s.refuses(a)
		}

		s.do("PUT /rooms/"+s.Room+"/sip", `{"lobby":false}`)
		s.refuses(s.asCaller(number))
		s.admits(s.asCaller(s.invite("ben", "user")))
		s.admits(s.asUser("ben"))
	})
}

func TestRemovedModeratorInBreakoutRoom(t *testing.T) {
	atSite(t, func(s *site) {
		s.invite("ben", "moderator")
		var own client.Place
		must(s.t, s.rest("ben").Do(s.t.Context(), http.MethodPost, "/rooms/"+s.Room+"/invites", fields{}, &own))
		ann, ben := s.admits(s.asUser("ann")), s.admits(s.asUser("ben"))
		ben = s.admits(s.post("ben", "/rooms/"+s.Room+"/start", fields{"breakout_room": s.openGroup(ann, ben), "resumption": ben.resumption}))
		s.uninvite("ben")
		s.contains(ben.read(), `"new_role":"user"`)
		ben.act("moderation", "kick", fields{"target": ann.id})
		s.kicks(ben)
		s.contains(ann.read(), "!kicked")
		s.refuses(s.asGuest(own.Invite, fields{}))
	})
}

func TestEarlyTicketOfADemotedModerator(t *testing.T) {
	atSite(t, func(s *site) {
		s.invite("ben", "moderator")
		early := s.asUser("ben")
		s.do("PATCH /events/"+s.Event+"/invites/"+bridge.AccountUUID("test:ben").String(), `{"role":"user"}`)
		s.admits(early, `"role":"user"`)
	})
}

func TestBanReachesTabsAndPersonalPINs(t *testing.T) {
	atSite(t, func(s *site) {
		ben, gus := s.invite("ben", "user"), s.invite("gus", "user")
		ann, guest := s.admits(s.asUser("ann")), s.admits(s.asGuest(gus.code, fields{}))
		tabs := []*tab{s.admits(s.asUser("ben")), s.admits(s.asUser("ben")), s.admits(s.asCaller(ben))}
		caller := s.admits(s.asCaller(gus)) // the mail may have gone to a list
		ann.act("moderation", "ban", fields{"target": tabs[0].id})
		s.command(s.Room, bridge.Kick{Target: participantID(s.t, guest.id), Ban: true})
		for _, c := range tabs {
			s.contains(c.read(), `"banned"`)
		}
		s.contains(caller.read(), `!"banned"`)
		s.refuses(s.asCaller(s.numberOf("ben")))
		s.refuses(s.asCaller(gus))
		s.admits(s.asCaller(s.invite("eve", "user")))
	})
}

func TestBanEndsWithTheRoomSession(t *testing.T) {
	atSite(t, func(s *site) {
		s.invite("ben", "user")
		ann, ben := s.admits(s.asUser("ann")), s.admits(s.asUser("ben"))
		ann.act("moderation", "ban", fields{"target": ben.id})
		s.refuses(s.asUser("ben"))
		ann.hangUp()
		<-time.After(3 * time.Minute)
		s.admits(s.asUser("ann"))
		s.admits(s.asUser("ben"))
	})
}

func TestInviteeReadsOnlyThePersonalPIN(t *testing.T) {
	atSite(t, func(s *site) {
		ctx, gus := s.t.Context(), s.invite("gus", "user")
		must(s.t, s.rest("").Login(ctx, "gus"))
		must(s.t, s.rest("gus").Do(ctx, http.MethodPatch, "/events/"+s.Event+"/invite", nil, nil))
		for _, path := range []string{"/events", "/events/" + s.Event, "/rooms/" + s.Room + "/sip"} {
			var doc json.RawMessage
			must(s.t, s.rest("gus").Do(ctx, http.MethodGet, path, nil, &doc))
			s.contains(string(doc), gus.pin, "!"+s.numberOf("ann").pin)
		}
		s.admits(s.asCaller(gus))
	})
}

func TestReplacedPINEndsItsCalls(t *testing.T) {
	atSite(t, func(s *site) {
		path, number, gus := "/rooms/"+s.Room+"/sip", s.numberOf("ann"), s.invite("gus", "user")
		shared, personal := s.admits(s.asCaller(number)), s.admits(s.asCaller(gus))
		s.do("PUT "+path, `{"lobby":true,"password":"`+number.pin+`"}`)
		s.AwaitSweeps()
		s.contains(shared.read()+personal.read(), "!kicked")
		s.do("PUT "+path, `{"password":"0148622352"}`)
		s.kicks(shared, personal)
		s.refuses(s.asCaller(number))
		s.refuses(s.asCaller(gus))
		shared = s.admits(s.asCaller(s.numberOf("ann")))
		s.do("DELETE "+path, "")
		s.kicks(shared)
	})
}

func TestCallerIsNotPromoted(t *testing.T) {
	atSite(t, func(s *site) {
		ann := s.admits(s.asUser("ann"))
		for _, c := range []credentials{s.numberOf("ann"), s.invite("ben", "moderator")} {
			caller := s.admits(s.asCaller(c))
			s.contains(ann.act("control", "grant_moderator_role", fields{"target": caller.id}), "insufficient_permissions")
			s.contains(caller.read(), "!role_updated")
		}
	})
}

// issueNumber creates a room's dial-in number as the operator.
func (s *site) issueNumber(room bridge.RoomID) credentials {
	n, _, err := s.Env.Schedule().PINs.Put(s.t.Context(), pins.Change{Room: room})
	must(s.t, err)
	return credentials{id: n.ID, pin: string(n.PIN)}
}

// openRoom opens a room of a realm. Its moderator password is "m".
func (s *site) openRoom(room bridge.RoomID, realm bridge.Realm) {
	s.t.Helper()
	must(s.t, s.Rooms.Create(s.t.Context(), bridge.Spec{ID: room, Realm: realm, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}}))
}

func (c *tab) callIn() string { return c.act("moderation", "get_call_in", fields{}) }

const noCallIn = `"call_in":null`

func TestCreatorOfANameIsNotItsOwner(t *testing.T) {
	atSite(t, func(s *site) {
		s.issueNumber("weekly")
		must(s.t, s.post("", "/names", fields{"name": "weekly"}).err)
		for _, a := range []attempt{s.byName("weekly", ""), s.post("ben", "/rooms/"+k3k.RoomUUID("weekly")+"/start", fields{})} {
			c := s.admits(a)
			s.contains(c.callIn(), noCallIn)
			s.contains(c.act("recording", "start", fields{}), "cannot use the recorder", "!recording_id")
		}
	})
}

func TestPINBelongsToARealm(t *testing.T) {
	atSite(t, func(s *site) {
		user := bridge.UserRealm("test:ben")
		for i, c := range []struct {
			issued, now     bridge.Realm
			readable, opens bool
		}{
			{"", bridge.OperatorRealm, true, true},
			{"", bridge.TokenRealm, true, true},
			{"", user, false, true},
			{user, user, true, true},
			{bridge.OperatorRealm, bridge.OperatorRealm, true, true},
			{bridge.OperatorRealm, bridge.TokenRealm, false, false},
			{bridge.OperatorRealm, bridge.GuestRealm, false, false},
			{bridge.OperatorRealm, bridge.UnknownRealm, false, false},
			{bridge.OperatorRealm, user, false, false},
		} {
			room := bridge.RoomID("r" + strconv.Itoa(i))
			if c.issued != "" {
				s.openRoom(room, c.issued)
			}
			number := s.issueNumber(room)
			if c.issued != "" {
				s.command(string(room), bridge.CloseRoom{Reason: bridge.ByEnd})
			}
			s.openRoom(room, c.now)
			readable := strings.Contains(s.admits(s.byName(string(room), "m")).callIn(), number.pin)
			if opens := s.asCaller(number).err == nil; readable != c.readable || opens != c.opens {
				s.t.Errorf("%+v: readable %v, opens %v", c, readable, opens)
			}
			s.admits(s.asCaller(s.issueNumber(room)))
		}
	})
}

func TestPINAfterAMove(t *testing.T) {
	atSite(t, func(s *site) {
		s.openRoom("b", bridge.OperatorRealm)
		number, gus := s.issueNumber("b"), s.admits(s.asGuest(s.Invite, fields{}))
		id := participantID(s.t, gus.id)
		s.command(s.Room, bridge.Transfer{Target: id, Room: "b"})
		s.command("b", bridge.SetRole{Target: id, Role: bridge.Moderator})
		s.contains(gus.callIn(), number.pin)
	})
}

func TestClientCannotNameOtherTickets(t *testing.T) {
	atSite(t, func(s *site) {
		name := strings.Repeat("n", 50)
		_, err := s.access.IssueCode(s.t.Context(), bridge.RoomID(name), time.Now().Add(time.Hour))
		must(s.t, err)
		if s.redeem("room reserved "+name) != nil {
			s.t.Error("a reservation was accepted as a ticket")
		}
		must(s.t, s.post("", "/names", fields{"name": name, "password": "own"}).err)
		s.refuses(s.byName(name, "own"))
	})
}

func TestEarlyTicketsAreRateLimited(t *testing.T) {
	atSite(t, func(s *site) {
		secrets := map[bridge.Role]bridge.Secret{bridge.Speaker: "right", bridge.Listener: "right"}
		must(s.t, s.Env.Store.(persist.Store).Rooms().Create(s.t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "idle", Keep: true, Secrets: secrets}}))
		var tickets []attempt
		for i := range 25 {
			tickets = append(tickets, s.byName("idle", bridge.Secret(strconv.Itoa(i))))
		}
		for _, a := range append(tickets, s.byName("idle", "right")) {
			s.refuses(a)
		}
		<-time.After(time.Hour)
		s.admits(s.byName("idle", "right"))
	})
}

func TestOperatorRevokesListedGrants(t *testing.T) {
	atSite(t, func(s *site) {
		ben, number, room := s.invite("ben", "user"), s.numberOf("ann"), bridge.RoomID(s.Room)
		for _, start := range []func() attempt{
			func() attempt { return s.asCaller(ben) },
			func() attempt { return s.asUser("ben") },
			func() attempt { return s.asCaller(number) },
			func() attempt { return s.asGuest(s.Invite, fields{}) },
		} {
			before, err := s.access.ListGrants(s.t.Context(), room)
			must(s.t, err)
			c := s.admits(start())
			listed, err := s.access.ListGrants(s.t.Context(), room)
			must(s.t, err)
			i := slices.IndexFunc(listed, func(e access.Entry) bool { return len(e.Sessions) > 0 })
			if i < 0 || len(listed) != len(before) {
				s.t.Fatalf("the session belongs to no stored grant: %+v", listed)
			}
			must(s.t, s.access.Revoke(s.t.Context(), room, listed[i].ID))
			s.kicks(c)
			s.refuses(start())
		}
	})
}

func TestRevokedInviteeLosesPINAndLink(t *testing.T) {
	atSite(t, func(s *site) {
		ctx, gus := s.t.Context(), s.invite("gus", "user")
		must(s.t, s.rest("").Login(ctx, "gus"))
		guest := s.admits(s.asGuest(gus.code, fields{}))
		call, err := s.Env.Schedule().PINs.Identify(ctx, gus.id, bridge.Secret(gus.pin))
		must(s.t, err)
		s.Revoke("test:gus")
		_, revoking := s.Env.Schedule().Links.RevokeLinks(ctx, "test:gus", time.Now())
		must(s.t, revoking)
		s.kicks(guest)
		if s.Env.Revocations.CheckGrant(ctx, call.Grant) == nil {
			s.t.Error("the grant of a running call is still valid")
		}
		s.refuses(s.asCaller(gus))
		s.refuses(s.asGuest(gus.code, fields{}))
		s.admits(s.asCaller(s.numberOf("gus")))
	})
}

func TestInvitedModeratorGetsAGuestPIN(t *testing.T) {
	atSite(t, func(s *site) {
		ben, gus := s.invite("ben", "moderator"), s.invite("gus", "user")
		ann, guest := s.admits(s.asUser("ann")), s.admits(s.asGuest(gus.code, fields{}))
		ann.act("control", "grant_moderator_role", fields{"target": guest.id})
		coHost, shared := s.admits(s.asUser("ben")), s.numberOf("ann")
		s.contains(ann.callIn(), shared.pin)
		forGuests := shared
		for _, c := range []*tab{guest, coHost} {
			_, rest, _ := strings.Cut(c.callIn(), `"password":"`)
			forGuests.pin = rest[:10]
			s.contains(ben.pin+" "+gus.pin+" "+shared.pin, "!"+forGuests.pin)
			s.admits(s.asCaller(forGuests))
		}
		ann.act("moderation", "ban", fields{"target": coHost.id})
		s.refuses(s.asCaller(forGuests))
	})
}

func TestRevocationsAreBounded(t *testing.T) {
	atSite(t, func(s *site) {
		first, err := s.Env.Schedule().PINs.OfRoom(s.t.Context(), bridge.RoomID(s.Room))
		must(s.t, err)
		for i := range 4 {
			err := s.rest("ann").Do(s.t.Context(), http.MethodPut, "/rooms/"+s.Room+"/sip", fields{"password": "014862235" + strconv.Itoa(i)}, nil)
			if (err != nil) != (i == 3) {
				s.t.Errorf("change %d: %v", i, err)
			}
		}
		if s.Env.Revocations.CheckGrant(s.t.Context(), first.Grant()) == nil {
			s.t.Error("the replaced PIN is still valid")
		}
	}, func(c *k3k.Config) { c.Limits.Tickets = 3 })
}
