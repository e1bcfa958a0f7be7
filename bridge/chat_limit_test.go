package bridge_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// inConsultingRoom is inAttendedRoom for a host's room, which ends with its meeting.
func inConsultingRoom(t *testing.T, name string, test func(*attendedRoom)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &attendedRoom{T: t, rooms: newLocal(t, bridge.LocalConfig{})}
			settings := bridge.Settings{WaitingRoom: true, Default: bridge.Speaker, KeepChat: 20}
			expectCode(t, r.rooms.Create(t.Context(), bridge.Spec{ID: "room", Settings: settings, HidesEarlierChat: true}), 0)
			r.joinHost()
			r.say("earlier")
			test(r)
		})
	})
}

func (r *attendedRoom) say(text string) {
	r.do(r.host, bridge.Say{ID: bridge.NewMessageID(), Text: text})
}

// readChat returns the messages that a session has received since the last call.
func (r *attendedRoom) readChat(s *bridge.Session) string {
	all := s.At.Chat
	s.At.Chat = nil
	events, _ := s.Drain(r.Context())
	for _, e := range events {
		switch e := e.(type) {
		case bridge.Entered:
			all = append(all, e.At.Chat...)
		case bridge.SessionMoved:
			all = append(all, e.At.Chat...)
		case bridge.Said:
			all = append(all, e)
		}
	}
	var texts []string
	for _, said := range all {
		texts = append(texts, said.Text)
	}
	return strings.Join(texts, " ")
}

func TestGuestReadsTheChatFromItsAdmission(t *testing.T) {
	guest := alex("key", "")
	for name, interrupt := range map[string]func(*attendedRoom, *bridge.Session){
		"a reload":     func(r *attendedRoom, s *bridge.Session) { s.Leave(r.Context(), bridge.ByWish) },
		"a second tab": func(*attendedRoom, *bridge.Session) {},
		"a failover":   func(r *attendedRoom, _ *bridge.Session) { r.failOver() },
	} {
		inConsultingRoom(t, name, func(r *attendedRoom) {
			s := r.admit(guest)
			r.say("own")
			equal(r.T, "chat", r.readChat(s), "own")
			interrupt(r, s)
			equal(r.T, "chat afterwards", r.readChat(r.join(guest)), "own")
		})
	}
	inConsultingRoom(t, "a reload before entering", func(r *attendedRoom) {
		r.do(r.host, bridge.Admit{Target: r.join(guest).At.Self.ID, OK: true})
		r.say("own")
		equal(r.T, "chat", r.readChat(r.join(guest)), "own")
	})
	inConsultingRoom(t, "a second admission", func(r *attendedRoom) {
		s := r.admit(guest)
		r.say("own")
		r.do(s, bridge.EndAdmission{})
		s.Leave(r.Context(), bridge.ByWish)
		r.say("between")
		equal(r.T, "chat", r.readChat(r.admit(guest)), "own")
		equal(r.T, "chat of the browser's next user", r.readChat(r.admit(withName(guest, "Ben"))), "")
	})
	inConsultingRoom(t, "the return from a breakout room", func(r *attendedRoom) {
		s := r.admit(guest)
		r.do(r.host, openRed(s))
		r.readChat(s)
		r.say("own")
		r.do(r.host, bridge.CloseBreakouts{})
		equal(r.T, "chat", r.readChat(s), "own")
	})
}

func TestOthersReadTheWholeChat(t *testing.T) {
	inConsultingRoom(t, "accounts", func(r *attendedRoom) {
		invitee, stranger := userAt("ann", "192.0.2.1"), userAt("eve", "192.0.2.2")
		invitee.Grant = bridge.Grant{ID: "1", Kind: bridge.GrantInvitation, Holder: "ann@example.org"}
		stranger.Grant = bridge.Grant{ID: "2", Kind: bridge.GrantInvitation, Holder: "meeting address", Waits: true}
		equal(r.T, "the invitee's chat", r.readChat(r.admit(invitee)), "earlier")
		equal(r.T, "the stranger's chat", r.readChat(r.admit(stranger)), "")
	})
	inConsultingRoom(t, "without a waiting room", func(r *attendedRoom) {
		r.do(r.host, bridge.SetWaitingRoom{})
		equal(r.T, "chat", r.readChat(r.join(alex("key", ""))), "earlier")
	})
	inConsultingRoom(t, "promotion", func(r *attendedRoom) {
		s, other := r.admit(alex("key", "")), r.admit(alex("other", ""))
		r.readChat(s)
		r.do(r.host, bridge.SetRole{Target: s.At.Self.ID, Role: bridge.Moderator})
		equal(r.T, "chat", r.readChat(s), "earlier")
		equal(r.T, "another guest's chat", r.readChat(other), "")
	})
	inConsultingRoom(t, "sharing", func(r *attendedRoom) {
		s := r.admit(alex("present", ""))
		r.say("own")
		r.readChat(s)
		expectCode(r.T, s.Do(r.Context(), bridge.ShareChat{On: true}), bridge.Forbidden)
		r.do(r.host, bridge.ShareChat{On: true})
		equal(r.T, "a present guest's chat", r.readChat(s), "earlier")
		equal(r.T, "a latecomer's chat", r.readChat(r.admit(alex("late", ""))), "earlier own")
		r.do(r.host, bridge.ShareChat{})
		equal(r.T, "chat after the sharing", r.readChat(r.admit(alex("last", ""))), "")
	})
}

func TestWaitingGuestDoesNotProlongTheMeeting(t *testing.T) {
	for absence, chat := range map[time.Duration]string{119 * time.Second: "earlier", 121 * time.Second: ""} {
		inConsultingRoom(t, absence.String(), func(r *attendedRoom) {
			s := r.join(alex("key", ""))
			r.host.Leave(r.Context(), bridge.ByWish)
			after(absence)
			r.joinHost()
			equal(r.T, "chat", r.readChat(r.host), chat)
			r.do(r.host, bridge.Admit{Target: s.At.Self.ID, OK: true})
			r.do(s, bridge.Enter{})
		})
		inConsultingRoom(t, absence.String()+", the guest gives up", func(r *attendedRoom) {
			s := r.join(alex("key", ""))
			r.host.Leave(r.Context(), bridge.ByWish)
			after(time.Minute)
			s.Leave(r.Context(), bridge.ByWish)
			after(absence - time.Minute)
			r.joinHost()
			equal(r.T, "chat", r.readChat(r.host), chat)
		})
	}
}
