package bridge_test

import (
	"testing"
	"time"

	"dragoman/bridge"
)

func playerOf(entry bridge.ParticipantID) bridge.JoinRequest {
	req := guestAt("Foyer", "192.0.2.1")
	req.User, req.ListedAs = "key", entry
	req.Grant = bridge.Grant{ID: "key", Kind: bridge.GrantStreamKey, Role: bridge.Listener}
	return req
}

// admitPlayers returns the request of an admitted entry that has the given number of players.
func (r *attendedRoom) admitPlayers(players int) bridge.JoinRequest {
	req := playerOf(bridge.NewParticipantID())
	first := r.join(req)
	r.do(r.host, bridge.Admit{Target: req.ListedAs, OK: true})
	r.do(first, bridge.Enter{})
	for range players - 1 {
		r.join(req)
	}
	return req
}

func TestPlayersAfterARestart(t *testing.T) {
	inAttendedRoom(t, "locked", func(r *attendedRoom) {
		req := r.admitPlayers(3)
		r.do(r.host, bridge.Lock{On: true})
		r.restart()
		for range 3 {
			equal(r.T, "a returning player waits", r.join(req).At.Waiting, false)
		}
		_, err := r.rooms.Join(r.Context(), req)
		expectCode(r.T, err, bridge.RoomLocked)
		passTime(5 * time.Second)
		equal(r.T, "name", r.participants()[req.ListedAs].Name, "Foyer (3)")
	})
	inAttendedRoom(t, "banned", func(r *attendedRoom) {
		req := r.admitPlayers(2)
		r.do(r.host, bridge.Kick{Target: req.ListedAs, Ban: true})
		r.restart()
		_, err := r.rooms.Join(r.Context(), req)
		expectCode(r.T, err, bridge.Banned)
	})
}

func TestPlayerOnlyReceives(t *testing.T) {
	inAttendedRoom(t, "promoted entry", func(r *attendedRoom) {
		req := r.admitPlayers(1)
		r.do(r.host, bridge.SetRole{Target: req.ListedAs, Role: bridge.Moderator})
		player := r.join(req)
		for _, c := range []bridge.Command{
			bridge.Rename{Name: "Host"},
			bridge.Kick{Target: r.host.At.Self.ID},
			bridge.Say{ID: bridge.NewMessageID(), Text: "hello"},
			bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}},
		} {
			expectCode(r.T, player.Do(r.Context(), c), bridge.Forbidden)
		}
	})
}

func TestEntryIsNotReplaced(t *testing.T) {
	inAttendedRoom(t, "by a participant or a repeated join", func(r *attendedRoom) {
		req, other := r.admitPlayers(1), guestAt("Ann", "192.0.2.2")
		other.ID = req.ListedAs
		_, err := r.rooms.Join(r.Context(), other)
		expectCode(r.T, err, bridge.Exists)

		req.ID = bridge.NewParticipantID()
		r.join(req)
		r.join(req)
		passTime(5 * time.Second)
		equal(r.T, "players", r.participants()[req.ListedAs].Players, 2)
	})
}

func TestPlayersEndWithTheMeeting(t *testing.T) {
	inAttendedRoom(t, "kept room", func(r *attendedRoom) {
		req := r.admitPlayers(1)
		player := r.join(req)
		r.do(r.host, bridge.CloseRoom{})
		_, err := player.Drain(r.Context())
		expectCode(r.T, err, bridge.Closed)
		equal(r.T, "the next player waits", r.join(req).At.Waiting, true)
	})
}
