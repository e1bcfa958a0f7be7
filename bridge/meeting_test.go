package bridge_test

import (
	"testing"

	"dragoman/bridge"
)

// throughInterruptions runs a test once for each event that a meeting survives.
func throughInterruptions(t *testing.T, test func(r *attendedRoom, interrupt func())) {
	inAttendedRoom(t, "no interruption", func(r *attendedRoom) { test(r, func() {}) })
	inAttendedRoom(t, "restart", func(r *attendedRoom) { test(r, r.restart) })
	inAttendedRoom(t, "failover", func(r *attendedRoom) { test(r, r.failOver) })
}

func (r *attendedRoom) nextMeeting() {
	r.do(r.host, bridge.CloseRoom{})
	r.joinHost()
}

func (r *attendedRoom) listBans() []bridge.BanRecord {
	at, err := bridge.ReadRoom(r.Context(), r.rooms, "room", bridge.AccessService)
	expectCode(r.T, err, 0)
	return *at.Bans
}

func TestDisabledMicrophones(t *testing.T) {
	throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
		speaker, pupil := alex("speaker", ""), alex("pupil", "")
		expectCode(r.T, r.admit(pupil).Do(r.Context(), bridge.DisableMicrophones{}), bridge.Forbidden)
		r.do(r.host, bridge.DisableMicrophones{Allowed: []bridge.ParticipantID{r.admit(speaker).At.Self.ID}})
		interrupt()
		r.host.Leave(r.Context(), bridge.ByWish)
		s := r.join(pupil)
		equal(r.T, "the pupil is muted", forceMuted(r.T, s, bridge.Camera), true)
		equal(r.T, "the pupil's screen is muted", forceMuted(r.T, s, bridge.Screen), true)
		equal(r.T, "the speaker is muted after a reload", forceMuted(r.T, r.join(speaker), bridge.Camera), false)
		r.joinHost()
		equal(r.T, "the host is muted", forceMuted(r.T, r.host, bridge.Camera), false)
		r.nextMeeting()
		equal(r.T, "the pupil is muted in the next meeting", forceMuted(r.T, r.admit(pupil), bridge.Camera), false)
	})
	inAttendedRoom(t, "a forced mute stays", func(r *attendedRoom) {
		s := r.admit(alex("key", ""))
		r.do(r.host, forceMute(s), bridge.DisableMicrophones{}, bridge.EnableMicrophones{})
		equal(r.T, "muted", forceMuted(r.T, s, bridge.Camera), true)
	})
}

func TestDebriefingEndsTheAdmissionOfAbsentGuests(t *testing.T) {
	throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
		r.do(r.host, bridge.SetWaitingRoom{})
		present, absent, colleague := alex("present", ""), alex("absent", ""), userAt("ann", "192.0.2.1")
		r.join(present)
		r.join(absent).Leave(r.Context(), bridge.ByLoss)
		r.join(colleague).Leave(r.Context(), bridge.ByLoss)
		r.do(r.host, bridge.Debrief{Scope: bridge.DebriefGuests})
		equal(r.T, "participants", len(r.participants()), 1)
		interrupt()
		equal(r.T, "the guest who was present", r.outcome(present), "waiting")
		equal(r.T, "the guest who was absent", r.outcome(absent), "waiting")
		equal(r.T, "the colleague", r.outcome(colleague), "inside")
	})
}

func TestGivenNameLastsForTheMeeting(t *testing.T) {
	throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
		guest := alex("key", "")
		r.do(r.host, bridge.Amend{Target: r.admit(guest).At.Self.ID, Name: "Given"})
		interrupt()
		for _, name := range []string{"Alex", "Given", ""} {
			s := r.join(withName(guest, name))
			r.do(s, bridge.Rename{Name: "Alex"})
			equal(r.T, "name after joining as "+name, r.participants()[s.At.Self.ID].Name, "Given")
		}
		equal(r.T, "name of the browser's next user", r.join(withName(guest, "Ben")).At.Self.Name, "Ben")
		r.nextMeeting()
		equal(r.T, "name in the next meeting", r.join(guest).At.Self.Name, "Alex")
	})
}

func TestOnlyTheGuestWhoWasSentBackWaits(t *testing.T) {
	throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
		r.do(r.host, bridge.SetWaitingRoom{})
		s, other := r.join(withTemporaryKey("1")), r.join(withName(withTemporaryKey("2"), "Cy"))
		r.do(r.host, bridge.SendToWaiting{Target: s.At.Self.ID})
		s.Leave(r.Context(), bridge.ByWish)
		r.do(r.host, bridge.SendToWaiting{Target: other.At.Self.ID}, bridge.Admit{Target: other.At.Self.ID, OK: true})
		interrupt()
		equal(r.T, "a classmate", r.outcome(withName(withTemporaryKey("3"), "Ben")), "inside")
		late := r.join(withName(withTemporaryKey("4"), ""))
		r.do(late, bridge.Rename{Name: "Alex"})
		expectCode(r.T, late.Do(r.Context(), bridge.Enter{}), bridge.Forbidden)
		late.Leave(r.Context(), bridge.ByWish)
		s = r.admit(withTemporaryKey("5"))
		equal(r.T, "has waited", s.At.Waiting, true)
		s.Leave(r.Context(), bridge.ByWish)
		equal(r.T, "after its admission", r.outcome(withTemporaryKey("6")), "inside")
	})
}

func TestLiftOneBan(t *testing.T) {
	throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
		eve, ann, colleague := withName(alex("eve", ""), "Eve"), withName(alex("ann", ""), "Ann"), guestAt("Cy", "192.0.2.1")
		first, second := r.admit(eve), r.admit(ann)
		r.do(r.host, bridge.Kick{Target: first.At.Self.ID, Ban: true}, bridge.Kick{Target: second.At.Self.ID, Ban: true})
		got := r.listBans()[1]
		equal(r.T, "record", got, bridge.BanRecord{ID: got.ID, Name: "Ann", By: "Host", At: got.At, Browser: true, Address: true})
		r.do(r.host, bridge.LiftBan{ID: got.ID}, bridge.LiftBan{ID: got.ID})
		expectCode(r.T, r.host.Do(r.Context(), bridge.LiftBan{ID: "ban-0"}), bridge.NotFound)
		interrupt()
		equal(r.T, "Ann", r.outcome(ann), "waiting")
		equal(r.T, "an unknown guest at the address", r.outcome(colleague), "banned")
		r.nextMeeting()
		equal(r.T, "that guest in the next meeting", r.outcome(colleague), "waiting")
		equal(r.T, "Eve in the next meeting", r.outcome(atHome(eve)), "banned")
		equal(r.T, "the remaining ban", r.listBans()[0].Name, "Eve")
	})
	inAttendedRoom(t, "only an address", func(r *attendedRoom) {
		r.do(r.host, bridge.Kick{Target: r.join(withTemporaryKey("1")).At.Self.ID, Ban: true})
		r.nextMeeting()
		got := r.listBans()[0]
		equal(r.T, "record", got, bridge.BanRecord{ID: got.ID, Name: "Alex", By: "Host", At: got.At, Address: true, AddressOnly: true})
		equal(r.T, "after a reload", r.outcome(withTemporaryKey("2")), "banned")
	})
}
