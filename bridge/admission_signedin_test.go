package bridge_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// pupil returns the request of a guest at the class's link, who is signed in unless user is empty.
func pupil(user bridge.UserID, browser bridge.Secret) bridge.JoinRequest {
	req := withName(alex(browser, ""), "Pupil "+string(user))
	req.Kind, req.User, req.AsGuest, req.Knocks = bridge.Guest, user, user != "", true
	req.Grant = bridge.Grant{ID: "class", Kind: bridge.GrantInvitation}
	return req
}

// withEachFault runs a test without a fault, with a restart and with a failover.
func withEachFault(t *testing.T, name string, test func(r *attendedRoom, fault func())) {
	t.Helper()
	inAttendedRoom(t, name, func(r *attendedRoom) { test(r, func() {}) })
	inAttendedRoom(t, name+", restart", func(r *attendedRoom) { test(r, r.restart) })
	inAttendedRoom(t, name+", failover", func(r *attendedRoom) { test(r, r.failOver) })
}

func TestBanOfASignedInGuest(t *testing.T) {
	for name, c := range map[string]struct {
		banned bridge.UserID // without one, the ban is also that which 0.8.0 stores for a signed-in guest
		req    bridge.JoinRequest
		want   string
	}{
		"another device":                   {"max", atHome(pupil("max", "new")), "banned"},
		"signed out":                       {"max", pupil("", "pc"), "banned"},
		"signed out on the earlier device": {"max", atHome(pupil("", "phone")), "banned"},
		"the browser's next account":       {"max", pupil("cleo", "pc"), "inside"},
		"another account at the address":   {"max", pupil("cleo", "new"), "inside"},
		"signing in":                       {"", pupil("max", "pc"), "banned"},
		"signing in in a private window":   {"", pupil("max", "new"), "waiting"},
		"a classmate who signs in":         {"", pupil("cleo", "phone"), "inside"},
	} {
		withEachFault(t, name, func(r *attendedRoom, fault func()) {
			r.do(r.host, bridge.SetWaitingRoom{})
			r.join(pupil(c.banned, "phone")).Leave(r.Context(), bridge.ByWish)
			r.do(r.host, ban(r.join(pupil(c.banned, "pc"))))
			fault()
			equal(r.T, "outcome", r.outcome(c.req), c.want)
		})
	}
}

func TestBanSparesTheNextUserOfABrowser(t *testing.T) {
	cleo := withName(pupil("", "pc"), "Cleo")
	for name, c := range map[string]struct {
		beforeBan func(r *attendedRoom)
		want      string
	}{
		"inside":           {func(r *attendedRoom) { r.join(cleo) }, "inside"},
		"reloading":        {func(r *attendedRoom) { r.join(cleo).Leave(r.Context(), bridge.ByLoss) }, "inside"},
		"with a sign-in":   {func(r *attendedRoom) { r.join(pupil("cleo", "pc")) }, "inside"},
		"beside Max's tab": {func(r *attendedRoom) { r.join(pupil("max", "pc")); r.join(cleo) }, "inside"},
		"before Max's tab": {func(r *attendedRoom) { r.join(cleo); r.join(pupil("max", "pc")) }, "inside"},
		"reloading beside Max's tab": {func(r *attendedRoom) {
			r.join(pupil("max", "pc"))
			time.Sleep(time.Second) // virtual time
			r.join(cleo).Leave(r.Context(), bridge.ByLoss)
		}, "inside"},
		"before Max signed in and stayed": {func(r *attendedRoom) {
			r.join(cleo).Leave(r.Context(), bridge.ByLoss)
			r.join(pupil("max", "pc"))
		}, "banned"},
		"away before Max signed in and stayed": {func(r *attendedRoom) {
			r.join(cleo).Detach(r.Context(), time.Minute)
			r.join(pupil("max", "pc"))
		}, "banned"},
		"after she has left": {func(r *attendedRoom) {
			s := r.join(cleo)
			r.do(s, bridge.EndAdmission{})
			s.Leave(r.Context(), bridge.ByWish)
		}, "banned"},
		"before Max signed in there": {func(r *attendedRoom) {
			r.join(cleo).Leave(r.Context(), bridge.ByWish)
			r.join(pupil("max", "pc")).Leave(r.Context(), bridge.ByWish)
		}, "banned"},
	} {
		withEachFault(t, name, func(r *attendedRoom, fault func()) {
			r.do(r.host, bridge.SetWaitingRoom{})
			r.join(pupil("max", "pc")).Leave(r.Context(), bridge.ByWish)
			c.beforeBan(r)
			r.do(r.host, ban(r.join(pupil("max", "phone"))))
			fault()
			equal(r.T, "Max", r.outcome(pupil("max", "pc")), "banned")
			equal(r.T, "Max, signed out", r.outcome(pupil("", "phone")), "banned")
			equal(r.T, "Cleo", r.outcome(cleo), c.want)
		})
	}
}

func TestVotesAndMutesOfSignedInGuests(t *testing.T) {
	type visits = []bridge.JoinRequest
	pc, phone, signedOut, cleo := pupil("max", "pc"), pupil("max", "phone"), pupil("", "pc"), pupil("cleo", "pc")
	for name, c := range map[string]struct {
		visits visits // each votes, and the first is force-muted
		counts string
		muted  bool // the last
	}{
		"two devices":                  {visits{pc, phone}, "[1 0]", true},
		"two accounts":                 {visits{pc, cleo}, "[2 0]", false},
		"signing in":                   {visits{signedOut, pc, phone}, "[1 0]", true},
		"signing out":                  {visits{pc, phone, signedOut}, "[1 0]", true},
		"signing out under one name":   {visits{pc, withName(signedOut, pc.Name), phone}, "[1 0]", true},
		"a guest between two accounts": {visits{pc, signedOut, cleo}, "[2 0]", true},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			poll := lunchPoll()
			r.do(r.host, bridge.SetWaitingRoom{}, poll)
			for i, req := range c.visits {
				s := r.join(req)
				_ = s.Do(r.Context(), voteIn(poll, 0)) // a second vote may be refused
				switch i {
				case 0:
					r.do(r.host, forceMute(s))
				case len(c.visits) - 1:
					equal(r.T, "force-muted", forceMuted(r.T, s, bridge.Camera), c.muted)
				}
				s.Leave(r.Context(), bridge.ByWish)
			}
			equal(r.T, "counts", r.finishPoll(r.host), c.counts)
		})
	}
}

func TestSigningInGivesNoRight(t *testing.T) {
	inAttendedRoom(t, "a room that requires an account", func(r *attendedRoom) {
		req := pupil("max", "pc")
		req.Room, req.Create = "staff", &bridge.Spec{Users: true}
		equal(r.T, "outcome", r.outcome(req), bridge.Unauthenticated.String())
	})
	withEachFault(t, "the admission", func(r *attendedRoom, fault func()) {
		r.admit(pupil("max", "pc"))
		r.admit(withName(pupil("", "tablet"), "Pupil kim")) // as 0.8.0 stores a signed-in guest
		fault()
		equal(r.T, "the browser's next account", r.outcome(withName(pupil("cleo", "pc"), "Pupil max")), "waiting")
		equal(r.T, "a second device", r.outcome(pupil("max", "phone")), "inside")
		equal(r.T, "an admitted guest who signs in", r.outcome(pupil("kim", "tablet")), "inside")
	})
}

func TestRemovedConnectionWaits(t *testing.T) {
	for name, c := range map[string]struct{ stays, removed bridge.JoinRequest }{
		"two tabs":                {pupil("", "pc"), pupil("", "pc")},
		"two tabs without a link": {alex("a", ""), alex("a", "")},
		"two devices":             {pupil("max", "pc"), pupil("max", "phone")},
	} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			stays := r.admit(c.stays)
			r.do(r.host, bridge.Kick{Target: r.join(c.removed).At.Self.ID})
			for range 2 {
				equal(r.T, "the removed client", r.outcome(c.removed), "waiting")
				stays.Leave(r.Context(), bridge.ByWish)
				stays = r.join(c.stays)
				equal(r.T, "the other waits after a reload", stays.At.Waiting, false)
			}
			r.do(r.host, bridge.Lock{On: true})
			equal(r.T, "in a locked room", r.outcome(c.removed), "room locked")
			r.do(r.host, bridge.Lock{})
			r.admit(c.removed)
			equal(r.T, "after a new admission", r.outcome(c.removed), "inside")
		})
	}
}

func TestPromotionAfterARemovalReachesANewTab(t *testing.T) {
	inAttendedRoom(t, "two tabs", func(r *attendedRoom) {
		stays := r.admit(pupil("max", "pc"))
		r.do(r.host, bridge.Kick{Target: r.join(pupil("max", "pc")).At.Self.ID})
		r.do(r.host, bridge.SetRole{Target: stays.At.Self.ID, Role: bridge.Moderator})
		equal(r.T, "role", r.join(pupil("max", "pc")).At.Self.Role, bridge.Moderator)
	})
}
