package bridge_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
)

func lunchPoll() bridge.StartPoll {
	return bridge.StartPoll{ID: bridge.NewMessageID(), Topic: "Lunch?", Choices: []string{"Soup", "Salad"}, Duration: time.Minute}
}

func voteIn(p bridge.StartPoll, choices ...int) bridge.Vote {
	return bridge.Vote{Poll: p.ID, Choices: choices}
}

// finishPoll returns the result that a session receives when the poll expires.
func (r *attendedRoom) finishPoll(s *bridge.Session) string {
	after(time.Minute)
	events, _ := s.Drain(r.Context())
	changes := only[bridge.PollChanged](events)
	return fmt.Sprint(changes[len(changes)-1].Poll.Counts)
}

func only[E bridge.Event](events []bridge.Event) (all []E) {
	for _, e := range events {
		if e, ok := e.(E); ok {
			all = append(all, e)
		}
	}
	return all
}

func TestOnePersonHasOneVote(t *testing.T) {
	named := func(name string, req bridge.JoinRequest) bridge.JoinRequest {
		req.Name = name
		return req
	}
	const one, two = "[0 1]", "[1 1]"
	for name, c := range map[string]struct {
		first, second bridge.JoinRequest
		want          string
	}{
		"an account on two devices":   {userAt("ann", "192.0.2.1"), userAt("ann", "192.0.2.2"), one},
		"a browser with another name": {alex("key", ""), named("Bo", alex("key", "")), one},
		"a client without a key":      {alex("", ""), alex("", ""), one},
		"namesakes in an office":      {alex("one", ""), alex("other", ""), two},
		"neighbours without keys":     {alex("", ""), named("Bo", alex("", "")), two},
		"the link of a mailing list":  {alex("one", "link"), named("Bo", alex("other", "link")), two},
	} {
		t.Run(name, func(t *testing.T) {
			throughInterruptions(t, func(r *attendedRoom, interrupt func()) {
				poll := lunchPoll()
				r.do(r.host, bridge.SetWaitingRoom{}, poll)
				r.join(c.first).Leave(r.Context(), bridge.ByLoss)
				r.do(r.join(c.first), voteIn(poll, 0))
				after(time.Second)
				interrupt()
				r.do(r.join(c.second), voteIn(poll, 1))
				equal(r.T, "result", r.finishPoll(r.host), c.want)
			})
		})
	}
}

func TestVoterWhoIsNamedAfterJoining(t *testing.T) {
	for name, want := range map[string]string{alex("", "").Name: "[0 1]", "Bo": "[1 1]"} {
		inAttendedRoom(t, name, func(r *attendedRoom) {
			poll, unnamed := lunchPoll(), alex("other", "link")
			r.do(r.host, bridge.SetWaitingRoom{}, poll)
			first := r.join(alex("one", "link"))
			r.do(first, voteIn(poll, 0))
			first.Leave(r.Context(), bridge.ByLoss)
			unnamed.Name = ""
			r.do(r.join(unnamed), bridge.Rename{Name: name}, voteIn(poll, 1))
			equal(r.T, "result", r.finishPoll(r.host), want)
		})
	}
}

func TestBreakoutRoomHasItsOwnPoll(t *testing.T) {
	inAttendedRoom(t, "with a reload", func(r *attendedRoom) {
		main, own, s := lunchPoll(), lunchPoll(), r.admit(alex("key", ""))
		r.do(r.host, main, bridge.SetRole{Target: s.At.Self.ID, Role: bridge.Moderator}, openRed(s))
		s.Drain(r.Context()) // moves to the group
		expectCode(r.T, s.Do(r.Context(), voteIn(main, 0)), bridge.NotFound)
		r.do(s, own, voteIn(own, 0))
		s.Leave(r.Context(), bridge.ByLoss)
		s = r.join(alex("key", ""))
		r.do(s, voteIn(own, 1))
		equal(r.T, "in the group", r.finishPoll(s), "[0 1]")
		equal(r.T, "in the main room", r.finishPoll(r.host), "[0 0]")
	})
}

func TestConsentInBreakoutRoomOutlastsReload(t *testing.T) {
	inAttendedRoom(t, "of one person", func(r *attendedRoom) {
		s := r.admit(alex("key", ""))
		r.do(r.host, bridge.SetWaitingRoom{}, openRed(s))
		s.Drain(r.Context())
		expectCode(r.T, s.Do(r.Context(), bridge.SetConsent{Consent: bridge.ConsentYes}), 0)
		s.Leave(r.Context(), bridge.ByLoss)
		equal(r.T, "the same person", r.join(alex("key", "")).At.Self.Consent, bridge.ConsentYes)
		equal(r.T, "the browser's next user", r.join(withName(alex("key", ""), "Kim")).At.Self.Consent, bridge.ConsentUnknown)
	})
}

func TestHandInBreakoutRoom(t *testing.T) {
	inAttendedRoom(t, "reaches the main room", func(r *attendedRoom) {
		s := r.admit(alex("key", ""))
		r.do(r.host, openRed(s))
		s.Drain(r.Context())
		for _, up := range []bool{true, false} {
			r.do(s, bridge.RaiseHand{Up: up})
			s.Drain(r.Context())
			events, _ := r.host.Drain(r.Context())
			hands := only[bridge.ChangedElsewhere](events)
			equal(r.T, "event", len(hands) == 1 && hands[0].P.Hand.IsZero() != up, true)
			equal(r.T, "snapshot", !r.participants()[s.At.Self.ID].Hand.IsZero(), up)
		}
	})
}

func TestVotesAreBatched(t *testing.T) {
	for live, want := range map[bool]int{false: 0, true: 2} {
		synctest.Test(t, func(t *testing.T) {
			r, poll := bridgetest.NewRoom(t, bridge.Spec{}), lunchPoll()
			mo, witness := r.Enter("Mo", bridge.Moderator), r.Enter("Witness", bridge.Speaker)
			r.Join(bridge.JoinRequest{Name: "Caller", Kind: bridge.Phone})
			agent := r.Join(bridge.JoinRequest{Name: "Agent", Dependent: true})
			var voters []*bridgetest.Member
			for i := range 20 {
				voters = append(voters, r.Enter(fmt.Sprint("Voter ", i), bridge.Speaker))
			}
			poll.Live = live
			mo.Does(poll)
			witness.Unread()
			expectCode(t, agent.Try(voteIn(poll, 0)), bridge.Forbidden)
			for _, v := range voters {
				v.Does(voteIn(poll, 1))
			}
			after(5 * time.Second)
			equal(t, "events", len(witness.Unread()), want)
			equal(t, "the snapshot has the result", r.Service().At.Activities.Poll.Counts[1] == 20, live)
			equal(t, "the moderator's status", bridgetest.ExpectEvent[bridge.PollStatus](mo, nil), bridge.PollStatus{Poll: poll.ID, Voters: 20, Unable: 1})
			equal(t, "a voter's status", bridgetest.ExpectEvent[bridge.PollStatus](voters[0], nil), bridge.PollStatus{Poll: poll.ID, Voted: true})
			mo.Does(bridge.StopPoll{Poll: poll.ID})
			state, err := r.HandOver(t.Context(), r.ID)
			expectCode(t, err, 0)
			equal(t, "stored votes after the end", len(state.Settings.Ballots)+len(state.Docs), 0)
		})
	}
}

func TestClientsThatCannotVote(t *testing.T) {
	for name, c := range map[string]struct {
		req    bridge.JoinRequest
		unable int
	}{
		"with polls":    {bridge.JoinRequest{Shows: bridge.ShowsPolls}, 0},
		"without polls": {bridge.JoinRequest{}, 1},
		"a telephone":   {bridge.JoinRequest{Kind: bridge.Phone, Shows: bridge.ShowsPolls}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, poll := bridgetest.NewRoom(t, bridge.Spec{}), lunchPoll()
			mo := r.Enter("Mo", bridge.Moderator)
			r.Join(c.req)
			mo.Does(poll, voteIn(poll, 0))
			equal(t, name, bridgetest.ExpectEvent[bridge.PollStatus](mo, nil).Unable, c.unable)
		})
	}
}

func TestVoteInChat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, poll := bridgetest.NewRoom(t, bridge.Spec{}), lunchPoll()
		mo, ann := r.Enter("Mo", bridge.Moderator), r.Enter("Ann", bridge.Speaker)
		expect := func(want string, texts ...string) {
			t.Helper()
			for _, text := range texts {
				mo.Unread()
				ann.Says(text)
				reply := ""
				for _, e := range only[bridge.Data](ann.Unread()) {
					reply += catalog.English().Format(e.AsNotice())
				}
				if isPublic := len(mo.Unread()) > 0; isPublic != (want == "") || !strings.Contains(reply, want) {
					t.Errorf("%q: public = %t, reply = %q, want the reply %q", text, isPublic, reply, want)
				}
			}
		}
		expect("", "/vote 2")
		mo.Does(poll) // Ann's session has not read the event, so the room intercepts the first vote
		expect(`"Salad" was counted`, "/vote 2", " /Vote  2\n", "/vote2", "/ vote 2.", `\vote 2`, "vote 2", "7vote 2", "/vote: #2", "/vote salad", `"/vote 2"`)
		expect("not understood", "/vote", "/vote two", "/vote not 1", "/vote -1", "/voet 2", "/vot salad", "/bote 2", "/vote 2 because "+strings.Repeat("x", 2000))
		expect("no such choice", "/vote 0", "/vote 3", "/vote 99999999999999999999")
		expect("only one choice", "/vote 1, 2")
		expect("", "Please type /vote 1 or /vote 2", "vote now, 2 minutes left", "2", "/var/log/2", "/video is broken")
		expect("", "/roll 20", "/slide 3", "/quote 2", "/volume 5", "/2", `\(3+4\)`, "/ 3 = 4")
		expect("not understood", "/ote 2", "/vpte 2", "/vore2", "/votr 2", "/cvote 2", "/voite 2", "/vtoe2", "/v 2")
		expect("not understood", "/poll 2", "/answer 2", "/choice 1", "/choose 1", "/option 2")
		mo.Does(bridge.AllowChat{})
		expect(`"Soup" was counted`, "/vote 1")
		mo.Does(bridge.AllowChat{On: true}, bridge.StopPoll{Poll: poll.ID})
		expect("has ended", "/vote 2")
		expect("no poll is running", "/vote 2", "/vote salad", "vote 2", "/voet 2")
		expect("", "/roll 20", "/slide 3", "/24", "/votekick Bo", "/veto")
		equal(t, "result", fmt.Sprint(ann.View.Activities.Poll.Counts), "[1 0]")
		poll = lunchPoll()
		poll.Multiple = true
		mo.Does(poll)
		ann.Unread()
		expect(`"Soup" and "Salad"`, "/vote 2 1 2", "/vote 1 and 2")
	})
}

func TestInvalidPolls(t *testing.T) {
	mo := bridgetest.NewRoom(t, bridge.Spec{}).Enter("Mo", bridge.Moderator)
	for _, spoil := range []func(*bridge.StartPoll){
		func(p *bridge.StartPoll) { p.Topic = "" },
		func(p *bridge.StartPoll) { p.Choices = p.Choices[:1] },
		func(p *bridge.StartPoll) { p.Choices = strings.Fields(strings.Repeat("x ", bridge.MaxChoices+1)) },
		func(p *bridge.StartPoll) { p.Choices[1] = strings.Repeat("x", bridge.MaxPollText+1) },
		func(p *bridge.StartPoll) { p.Duration = bridge.MaxPollDuration + 1 },
	} {
		poll := lunchPoll()
		spoil(&poll)
		expectCode(t, mo.Try(poll), bridge.BadRequest)
	}
	largest := lunchPoll()
	largest.Choices, largest.Duration = strings.Fields(strings.Repeat("x ", bridge.MaxChoices)), bridge.MaxPollDuration
	mo.Does(largest, voteIn(largest, bridge.MaxChoices-1), largest) // an edge repeats a command after a failover
	expectCode(t, mo.Try(lunchPoll()), bridge.Exists)
	mo.Does(bridge.StopPoll{Poll: largest.ID})
	mo.Unread()
	equal(t, "the last choice", mo.View.Activities.Poll.Counts[bridge.MaxChoices-1], 1)
}
