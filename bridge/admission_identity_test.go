package bridge_test

import (
	"crypto/sha256"
	"testing"
	"time"

	"dragoman/bridge"
)

// alex returns the request of one of the guests who share a name and an address. key and link may be empty.
func alex(key bridge.Secret, link bridge.GrantID) bridge.JoinRequest {
	req := guestAt("Alex", "192.0.2.1")
	if req.Key = key; link != "" {
		req.Grant = bridge.Grant{ID: link, Kind: bridge.GrantInvitation}
		req.Grant.Invitee = req.Grant.InvitedGuest()
	}
	return req
}

func withTemporaryKey(key bridge.Secret) bridge.JoinRequest {
	req := alex(key, "")
	req.TemporaryKey = true
	return req
}

func withName(req bridge.JoinRequest, name string) bridge.JoinRequest {
	req.Name = name
	return req
}

func withUser(req bridge.JoinRequest, user bridge.UserID) bridge.JoinRequest {
	req.User = user
	return req
}

func atHome(req bridge.JoinRequest) bridge.JoinRequest {
	req.Remote = req.Remote.Next()
	return req
}

// federated returns the request with which a federation imports a guest of another site.
func federated(req bridge.JoinRequest) bridge.JoinRequest {
	id, _ := bridge.Participant{Name: req.Name, Remote: req.Remote, Device: string(req.Key), Invitee: req.Grant.Invitee}.Pseudonym(func(text string) []byte {
		sum := sha256.Sum256([]byte(text))
		return sum[:]
	})
	return bridge.JoinRequest{Room: req.Room, Name: req.Name, Kind: bridge.Federated, User: bridge.UserID("lk:far/" + id)}
}

// outcome joins, and returns "inside", "waiting" or the code of the refusal.
func (r *attendedRoom) outcome(req bridge.JoinRequest) string {
	switch s, err := r.rooms.Join(r.Context(), req); {
	case err != nil:
		return bridge.CodeOf(err).String()
	case s.At.Waiting:
		return "waiting"
	}
	return "inside"
}

func ban(s *bridge.Session) bridge.Command { return bridge.Kick{Target: s.At.Self.ID, Ban: true} }

func TestEvidenceIdentifiesAPerson(t *testing.T) {
	for name, c := range map[string]struct {
		first, second       bridge.JoinRequest
		together, afterward bool // whether they are one person
	}{
		"no evidence":            {alex("", ""), alex("", ""), true, true},
		"another name":           {alex("", ""), withName(alex("", ""), "Kim"), false, false},
		"one browser":            {alex("a", ""), atHome(withName(alex("a", ""), "Kim")), true, true},
		"two browsers":           {alex("a", ""), alex("b", ""), false, false},
		"a client without a key": {alex("a", ""), alex("", ""), false, true},
		"temporary keys":         {withTemporaryKey("a"), withTemporaryKey("b"), false, true},
		"two personal links":     {alex("", "1"), alex("", "2"), false, false},
		"a forwarded link":       {alex("a", "1"), atHome(alex("b", "1")), false, true},
		"one account":            {withUser(alex("a", ""), "u"), atHome(withUser(alex("b", ""), "u")), true, true},
		"two accounts":           {withUser(alex("a", ""), "u"), withUser(alex("a", ""), "v"), false, false},
		"signed out":             {withUser(alex("a", ""), "u"), atHome(alex("a", "")), true, true},
		"two federated browsers": {federated(alex("a", "")), federated(alex("b", "")), false, false},
		"one federated browser":  {federated(alex("a", "")), federated(atHome(alex("a", ""))), true, true},
	} {
		inAttendedRoom(t, name+", together", func(r *attendedRoom) {
			first, second := r.admit(c.first), r.admit(c.second)
			r.do(r.host, forceMute(first))
			equal(r.T, "force-muted", forceMuted(r.T, second, bridge.Camera), c.together)
			r.do(r.host, ban(first))
			equal(r.T, "removed", len(r.participants()) == 1, c.together)
			time.Sleep(time.Second) // virtual time
			second.Leave(r.Context(), bridge.ByWish)
			equal(r.T, "banned after a reload", r.outcome(c.second) == "banned", c.together)
		})
		inAttendedRoom(t, name+", afterward", func(r *attendedRoom) {
			first := r.admit(c.first)
			r.do(r.host, forceMute(first))
			first.Leave(r.Context(), bridge.ByWish)
			equal(r.T, "force-muted", forceMuted(r.T, r.admit(c.second), bridge.Camera), c.afterward)
		})
	}
}

func TestBanFollowsThePerson(t *testing.T) {
	knocking, moderator := alex("new", ""), alex("new", "")
	knocking.Knocks, moderator.Grant = true, bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}
	bannedModerator := moderator
	bannedModerator.Key = "a"
	for name, c := range map[string]struct {
		req  bridge.JoinRequest
		want string
	}{
		"the browser at home":             {atHome(alex("a", "")), "banned"},
		"the link in another browser":     {atHome(alex("new", "1")), "waiting"},
		"another link in the browser":     {alex("a", "2"), "banned"},
		"a moderator link in the browser": {bannedModerator, "banned"},
		"the invitee's account":           {atHome(withUser(alex("a", "1"), "u")), "banned"},
		"a newcomer":                      {alex("new", ""), "banned"},
		"the name of a keyed classmate":   {withName(alex("", ""), "Kim"), "banned"},
		"a newcomer who can knock":        {knocking, "waiting"},
		"a classmate":                     {withName(alex("b", ""), "Kim"), "inside"},
		"another link":                    {alex("new", "2"), "inside"},
		"an account":                      {withUser(alex("", ""), "u"), "inside"},
		"a moderator":                     {moderator, "inside"},
	} {
		for fault, interrupt := range map[string]func(*attendedRoom){"": func(*attendedRoom) {}, ", restart": (*attendedRoom).restart, ", failover": (*attendedRoom).failOver} {
			inAttendedRoom(t, name+fault, func(r *attendedRoom) {
				r.admit(withName(alex("b", ""), "Kim"))
				r.do(r.host, ban(r.admit(alex("a", "1"))))
				interrupt(r)
				r.do(r.host, bridge.SetWaitingRoom{})
				equal(r.T, "outcome", r.outcome(c.req), c.want)
				equal(r.T, "outcome of a second attempt", r.outcome(c.req), c.want)
			})
		}
	}
	inAttendedRoom(t, "turning the waiting room off admits no guest near a ban", func(r *attendedRoom) {
		r.do(r.host, ban(r.admit(alex("a", ""))))
		s := r.join(knocking)
		r.do(r.host, bridge.SetWaitingRoom{})
		expectCode(r.T, s.Do(r.Context(), bridge.Enter{}), bridge.Forbidden)
	})
	inAttendedRoom(t, "the browser from which the guest was kicked earlier", func(r *attendedRoom) {
		r.do(r.host, bridge.Kick{Target: r.admit(alex("a", "")).At.Self.ID}, ban(r.admit(alex("private", ""))))
		equal(r.T, "outcome", r.outcome(alex("a", "")), "banned")
	})
	inAttendedRoom(t, "personal links of a federated site", func(r *attendedRoom) {
		r.do(r.host, ban(r.admit(federated(alex("a", "1")))))
		equal(r.T, "the banned link", r.outcome(federated(atHome(alex("b", "1")))), "banned")
		equal(r.T, "another link", r.outcome(federated(alex("c", "2"))), "waiting")
	})
	inAttendedRoom(t, "the name of a present classmate is no evidence", func(r *attendedRoom) {
		r.admit(withName(alex("", ""), "Kim"))
		r.do(r.host, ban(r.admit(alex("", ""))))
		equal(r.T, "outcome", r.outcome(withName(alex("", ""), "Kim")), "banned")
	})
	inAttendedRoom(t, "a ban that has only the address, as 4e2bb01 stores it", func(r *attendedRoom) {
		r.admit(withName(alex("b", ""), "Kim"))
		r.do(r.host, ban(r.admit(alex("a", ""))))
		r.store = r.store.afterCrash()
		c := r.store.saved.Checkpoint
		c.Banned = c.Banned[:1]
		equal(r.T, "the remaining entry", c.Banned[0].From.String(), "192.0.2.1/32")
		r.restart()
		equal(r.T, "the banned guest", r.outcome(alex("a", "")), "banned")
		equal(r.T, "the classmate", r.outcome(withName(alex("b", ""), "Kim")), "inside")
	})
}

func TestAdmissionEnds(t *testing.T) {
	type step = func(*attendedRoom, *bridge.Session)
	closePage := func(r *attendedRoom, s *bridge.Session) { s.Leave(r.Context(), bridge.ByWish) }
	leave := func(mayReload bool) step {
		return func(r *attendedRoom, s *bridge.Session) {
			r.do(s, bridge.EndAdmission{MayReload: mayReload})
			closePage(r, s)
		}
	}
	wait := func(seconds time.Duration) step {
		return func(*attendedRoom, *bridge.Session) { time.Sleep(seconds * time.Second) } // virtual time
	}
	lock := func(r *attendedRoom, _ *bridge.Session) { r.do(r.host, bridge.Lock{On: true}) }
	outage := func(r *attendedRoom, _ *bridge.Session) {
		r.store = r.store.afterCrash()
		time.Sleep(5 * time.Minute) // virtual time
		r.restart()
	}
	failOver := func(r *attendedRoom, _ *bridge.Session) { r.failOver() }
	secondTab := func(r *attendedRoom, _ *bridge.Session) { r.join(alex("a", "")) }
	lostTab := func(r *attendedRoom, _ *bridge.Session) { r.join(alex("a", "")).Detach(r.Context(), time.Minute) }
	for name, c := range map[string]struct {
		steps []step
		want  string
	}{
		"a short absence":                {[]step{closePage, wait(119)}, "inside"},
		"a long absence":                 {[]step{closePage, wait(120)}, "waiting"},
		"Leave":                          {[]step{leave(false)}, "waiting"},
		"Leave in one of two tabs":       {[]step{secondTab, leave(false)}, "inside"},
		"Leave after a lost connection":  {[]step{lostTab, leave(false)}, "waiting"},
		"Leave and a crash":              {[]step{lock, leave(false), outage}, "room locked"},
		"Leave and a failover":           {[]step{leave(false), failOver}, "waiting"},
		"a reload that leaves":           {[]step{lock, leave(true), wait(19)}, "inside"},
		"a leave that is no reload":      {[]step{leave(true), wait(20)}, "waiting"},
		"a lock after such a leave":      {[]step{leave(true), lock}, "room locked"},
		"a lock during a reload":         {[]step{closePage, wait(19), lock, wait(60)}, "inside"},
		"a lock during an absence":       {[]step{closePage, wait(20), lock}, "room locked"},
		"such a lock, and an outage":     {[]step{closePage, wait(20), lock, outage}, "room locked"},
		"a long absence during a lock":   {[]step{lock, closePage, wait(120)}, "room locked"},
		"an outage during an absence":    {[]step{closePage, wait(10), outage, wait(60)}, "inside"},
		"an outage after a long absence": {[]step{closePage, wait(125), outage}, "waiting"},
		"a long absence after an outage": {[]step{outage, wait(120)}, "waiting"},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			s := r.admit(alex("a", ""))
			for _, step := range c.steps {
				time.Sleep(time.Millisecond) // virtual time
				step(r, s)
			}
			equal(r.T, "outcome", r.outcome(alex("a", "")), c.want)
		})
	}
	for kind, want := range map[bridge.GrantKind]string{bridge.GrantToken: "inside", bridge.GrantLink: "wrong secret"} {
		inAttendedRoom(t, "a moderator returns with an expired "+string(kind), func(r *attendedRoom) {
			req := withUser(alex("", ""), "u")
			req.Grant = bridge.Grant{ID: "g", Kind: kind, Role: bridge.Moderator, Expires: time.Now().Add(time.Second)}
			s := r.join(req)
			for _, step := range []step{lock, leave(false), wait(2)} {
				step(r, s)
			}
			equal(r.T, "outcome", r.outcome(req), want)
		})
	}
	inAttendedRoom(t, "a namesake does not pass the lock after a restart", func(r *attendedRoom) {
		lock(r, r.admit(alex("a", "")))
		r.restart()
		equal(r.T, "outcome", r.outcome(alex("b", "")), "room locked")
	})
}

func TestNextUserOfABrowser(t *testing.T) {
	for name, joinsAs := range map[string]string{"named at the join": "Kim", "named later": ""} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			first := r.admit(alex("a", ""))
			r.do(r.host, bridge.SetRole{Target: first.At.Self.ID, Role: bridge.Moderator})
			r.do(first, bridge.SetConsent{Consent: bridge.ConsentYes})
			first.Leave(r.Context(), bridge.ByWish)
			r.do(r.join(withName(alex("a", ""), joinsAs)), bridge.Rename{Name: "Kim"})
			at, err := bridge.ReadRoom(r.Context(), r.rooms, "room", "test")
			if err != nil || len(at.Knocking) != 1 {
				r.Fatalf("%d guests wait (%v), want 1", len(at.Knocking), err)
			}
			equal(r.T, "role", at.Knocking[0].Role, bridge.Speaker)
			equal(r.T, "consent", at.Knocking[0].Consent, bridge.ConsentUnknown)
		})
	}
}

func TestSendingBackSparesTheAddress(t *testing.T) {
	inAttendedRoom(t, "next guest", func(r *attendedRoom) {
		r.do(r.host, bridge.SetWaitingRoom{}, bridge.SendToWaiting{Target: r.admit(alex("a", "")).At.Self.ID})
		equal(r.T, "a namesake", r.outcome(alex("b", "")), "inside")
		equal(r.T, "the guest at home", r.outcome(atHome(alex("a", ""))), "waiting")
	})
}

func TestMuteOnceReachesOneConnection(t *testing.T) {
	inAttendedRoom(t, "laptop and phone", func(r *attendedRoom) {
		laptop, phone := r.admit(userAt("ann", "192.0.2.1")), r.join(userAt("ann", "192.0.2.2"))
		audio := func(s *bridge.Session) bridge.TrackState {
			s.Drain(r.Context())
			return s.Published()[0].Audio
		}
		for _, s := range []*bridge.Session{laptop, phone} {
			r.do(s, bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}})
		}
		once := bridge.Mute{Targets: []bridge.ParticipantID{laptop.At.Self.ID}, Once: true}
		r.do(r.host, once)
		equal(r.T, "the laptop", audio(laptop), bridge.Muted)
		equal(r.T, "the phone", audio(phone), bridge.Live)
		r.do(r.host, forceMute(laptop), once)
		equal(r.T, "after a forced mute", audio(laptop), bridge.ForceMuted)
	})
}
