package k3k_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k"
)

func frontend28(c *k3k.Config) { c.FrontendVersion = "2.8.0" }

func (s *site) resumeIn(group string, c *tab) attempt {
	return s.asGuest(s.Invite, fields{"resumption": c.resumption, "breakout_room": group})
}

// guestInGroup returns the owner in the main room, and a guest in a breakout room.
func (s *site) guestInGroup() (ann, gus *tab, group string) {
	ann, gus = s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
	group = s.openGroup(ann, gus)
	return ann, s.admits(s.resumeIn(group, gus), `"current":"`+group, `!"started"`), group
}

func TestReturnToAClosedGroup(t *testing.T) {
	for _, absence := range []time.Duration{time.Second, time.Minute} {
		atSite(t, func(s *site) {
			ann, gus, group := s.guestInGroup()
			gus.drop()
			ann.act("breakout", "stop", fields{})
			<-time.After(absence)
			s.contains(codeOf(s.resumeIn(group, &tab{}).err), "no_breakout_rooms")
			gus = s.admits(s.resumeIn(group, gus), `"join_success","id":"`+gus.id, `"current":"`+group, ann.id, `"stopped"`)
			s.contains(ann.read(), `"joined","id":"`+gus.id)
			s.admits(s.resume(gus.resumption), `!"current"`, `!"stopped"`)
		})
	}
}

func TestGroupClosesBeforeTheJoin(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus, group := s.guestInGroup()
		next := s.resumeIn(group, gus)
		ann.act("breakout", "stop", fields{})
		s.admits(next, `"stopped"`)
	})
}

func TestReturnToAReplacedGroup(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus, old := s.guestInGroup()
		group := s.openGroup(ann, gus)
		s.contains(codeOf(s.resumeIn(old, &tab{}).err), "invalid_breakout_room_id")
		gus = s.admits(s.resumeIn(old, gus), `"current":"`+group, `"assignment":"`+group)
		s.openGroup(ann, ann)
		gus = s.admits(s.resumeIn(group, gus), `"current":"`+group, `"assignment":null`)

		ann.act("breakout", "stop", fields{})
		s.contains(codeOf(s.resumeIn(group, gus).err), "no_breakout_rooms") // this page then requests the main room
		s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
	}, frontend28)
}

func TestMissedAssignmentIsRepeated(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus := s.admits(s.asUser("ann")), s.admits(s.asGuest(s.Invite, fields{}))
		group := s.openGroup(ann, gus)
		gus = s.admits(s.resume(gus.resumption), `"assignment":"`+group)
		gus = s.admits(s.resumeIn(group, gus), `!"started"`)
		gus = s.admits(s.resumeIn(group, gus), `!"started"`)
		s.admits(s.resume(gus.resumption), `"current":null`, `!"started"`) // the user's own choice
	})
}

func TestReloadedPageShowsItsGroup(t *testing.T) {
	atSite(t, func(s *site) {
		ann, gus, group := s.guestInGroup()
		gus.hangUp()
		<-time.After(15 * time.Second)
		gus = s.admits(s.asGuest(s.Invite, fields{}), `"current":"`+group, `"assignment":"`+group)
		s.admits(s.post("ann", "/rooms/"+s.Room+"/start", fields{"resumption": ann.resumption, "breakout_room": group}))
		s.contains(gus.read(), `"joined","breakout_room":"`+group+`","id":"`+ann.id)
		eve, _ := s.connect(s.asGuest(s.Invite, fields{}), "Eve")
		s.contains(gus.read(), `"joined","breakout_room":null,"id":"`+eve.id)
	})
}

// movingHost lists the participants of a breakout room in the main room, too, as a join does while they change rooms.
type movingHost struct{ bridge.Host }

func (h movingHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	s, err := h.Host.Join(ctx, req)
	if err == nil && !req.Group.IsZero() {
		s.At.Elsewhere = append(s.At.Elsewhere, s.At.Participants...)
	}
	return s, err
}

func TestMovingParticipantIsListedOnce(t *testing.T) {
	atWrappedSite(t, func(h bridge.Host) bridge.Host { return movingHost{h} }, func(s *site) {
		_, gus, group := s.guestInGroup()
		_, got := s.connect(s.resumeIn(group, &tab{}), "Eve")
		if n := strings.Count(got, gus.id); n != 1 {
			s.t.Errorf("the participant is listed %d times: %s", n, got)
		}
	})
}
