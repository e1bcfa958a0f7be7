package timeline

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

// meeting is a recorded room with Ann and Ben, and the store of its notes.
type meeting struct {
	recording.Timelines
	*Follower
	t        *testing.T
	service  *Service
	ann, ben bridge.Participant
	down     atomic.Bool
	stored   change
	inGroups []bridge.Participant
	revoked  bool
}

func (m *meeting) Update(_ context.Context, _ bridge.UUID, remove []recording.NoteFilter, add []recording.Note) error {
	if m.down.Load() {
		return bridge.Errorf(bridge.Unavailable, "down")
	}
	m.stored.merge(change{remove, add})
	return nil
}

func inMeeting(t *testing.T, rule string, test func(*meeting)) {
	synctest.Test(t, func(t *testing.T) {
		m := &meeting{t: t}
		m.ann = bridge.Participant{ID: bridge.NewParticipantID(), Name: "Ann", Shows: bridge.ShowsRecording}
		m.ben = bridge.Participant{ID: bridge.NewParticipantID(), Name: "Ben", Shows: bridge.ShowsRecording}
		m.service = New(Config{
			Store: m, Log: slog.New(slog.DiscardHandler),
			ReadRoom: func(context.Context, bridge.RoomID) (bridge.Snapshot, error) {
				return bridge.Snapshot{Elsewhere: m.inGroups}, nil
			},
			RevokeStarter: func(context.Context, recording.Recording) error { m.revoked = true; return nil },
		})
		var e recording.Entry
		e.Starter = m.ann.ID
		room := bridge.Info{Recording: true, Breakouts: &bridge.Breakouts{}, Settings: bridge.Settings{Consent: rule}}
		m.Follower = m.service.Follow(e, bridge.Snapshot{Room: room, Participants: []bridge.Participant{m.ann, m.ben}})
		wait(time.Minute)
		test(m)
	})
}

func wait(d time.Duration) { time.Sleep(d) } // virtual time

func (m *meeting) say(p bridge.Participant, text string) {
	m.Observe(bridge.Said{From: p.ID, Text: text, At: time.Now()})
}

func (m *meeting) speak(p bridge.Participant, text string) {
	m.Observe(bridge.Caption{Speaker: p.ID, Text: "interim"})
	m.Observe(bridge.Caption{Speaker: p.ID, Text: text, Final: true})
}

func (m *meeting) answer(p bridge.Participant, c bridge.Consent) {
	p.Consent = c
	m.Observe(bridge.Changed{P: p})
}

// expect ends the recording and compares its notes.
func (m *meeting) expect(want ...string) {
	m.t.Helper()
	m.Close()
	wait(time.Minute)
	m.down.Store(false)
	m.service.Close()
	var got []string
	for _, n := range m.stored.add {
		got = append(got, fmt.Sprintf("%s %s: %.20s", n.Kind, n.Name, n.Text))
	}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		m.t.Fatalf("notes = %q, want %q", got, want)
	}
}

func TestOnlyPublicChat(t *testing.T) {
	inMeeting(t, "", func(m *meeting) {
		m.say(m.ann, "cleared")
		m.Observe(bridge.ChatCleared{})
		for _, e := range []bridge.Said{{To: m.ben.ID}, {Group: "staff"}, {Attrs: map[string]string{bridge.AttrTranscription: "true"}}} {
			e.From, e.Text, e.At = m.ann.ID, "left out", time.Now()
			m.Observe(e)
		}
		m.say(bridge.Participant{}, "hidden")
		m.say(m.ann, "hello")
		m.expect("chat Ann: hello")
	})
}

func TestObjection(t *testing.T) {
	for _, outage := range []bool{false, true} {
		inMeeting(t, "", func(m *meeting) {
			m.say(m.ben, "stored")
			wait(time.Minute)
			m.down.Store(outage)
			m.speak(m.ben, "before")
			m.speak(m.ann, "stays")
			wait(time.Minute)
			m.answer(m.ben, bridge.ConsentNo)
			wait(time.Minute)
			m.say(m.ben, "during")
			m.speak(m.ben, "during")
			m.answer(m.ben, bridge.ConsentYes)
			m.speak(m.ben, "transcribed late")
			m.say(m.ben, "back")
			m.expect("caption Ann: stays", "chat Ben: back")
		})
	}
}

func TestRuleAsk(t *testing.T) {
	inMeeting(t, bridge.ConsentAsk, func(m *meeting) {
		m.answer(m.ann, bridge.ConsentYes)
		m.say(m.ann, "yes")
		m.say(m.ben, "no answer")
		m.speak(m.ben, "no answer")
		m.expect("chat Ann: yes")
	})
}

func TestPause(t *testing.T) {
	inMeeting(t, "", func(m *meeting) {
		m.SetPaused(true)
		late := bridge.Said{From: m.ann.ID, Text: "delivered late", At: time.Now()}
		wait(time.Minute)
		m.say(m.ann, "paused")
		m.speak(m.ann, "paused")
		m.Observe(bridge.Talking{ID: m.ben.ID, On: true})
		m.SetPaused(false)
		m.Observe(late)
		wait(2 * time.Second)
		m.speak(m.ann, "transcribed late")
		wait(time.Minute)
		m.speak(m.ben, "started in the pause")
		m.Observe(bridge.Talking{ID: m.ben.ID})
		end := time.Now()
		wait(time.Second)
		m.speak(m.ben, "resumed")
		m.expect("caption Ben: resumed")
		if n := m.stored.add[0]; !n.At.Add(n.Length).Equal(end) {
			m.t.Errorf("%+v does not end with the speech at %v", n, end)
		}
	})
}

func TestChatFloodLeavesCaptions(t *testing.T) {
	inMeeting(t, "", func(m *meeting) {
		text := strings.Repeat("x", 2*maxText)
		for range 300 {
			m.say(m.ben, text)
		}
		m.speak(m.ann, "hello")
		m.expect("chat Ben: "+text[:20], "caption Ann: hello")
		if got := m.service.Dropped(); got != 46 {
			m.t.Errorf("dropped %d messages, want 46", got)
		}
	})
}

func TestSave(t *testing.T) {
	inMeeting(t, "", func(m *meeting) {
		start := time.Now()
		line := &capture.Timeline{
			Spans:    []capture.Span{{Start: start, Length: time.Minute}, {Start: start.Add(time.Hour), At: time.Minute, Length: time.Minute}},
			Speakers: []capture.Turn{{Name: "Ann"}, {At: 61 * time.Second, Name: "Ben"}},
		}
		for _, cut := range []bool{false, true} {
			if err := m.service.Save(m.t.Context(), bridge.UUID{}, line, cut); err != nil {
				m.t.Error(err)
			}
		}
		m.expect("span : ", "speaker Ann: ", "span : ", "speaker Ben: ")
		if got := m.stored.add[3].At.Sub(start); got != time.Hour+time.Second {
			m.t.Errorf("Ben starts after %v", got)
		}
	})
}

func TestObjectionAfterLeaving(t *testing.T) {
	for _, object := range []func(*meeting){
		func(m *meeting) { m.Observe(bridge.Elsewhere{P: m.ben, Gone: true}) },
		func(m *meeting) { m.inGroups = append(m.inGroups, m.ben) },
		func(m *meeting) { m.ben.ID = bridge.NewParticipantID(); m.Observe(bridge.Joined{P: m.ben}) },
	} {
		inMeeting(t, "", func(m *meeting) {
			m.say(m.ann, "stays")
			m.say(m.ben, "before")
			m.Observe(bridge.Left{P: m.ben})
			m.ben.Consent = bridge.ConsentNo
			object(m)
			m.expect("chat Ann: stays")
		})
	}
}

func TestKickedStarterLosesLink(t *testing.T) {
	for _, tt := range []struct {
		why                bridge.Reason
		continues, revoked bool
	}{{bridge.ByModerator, true, true}, {bridge.ByModerator, false, false}, {bridge.ByWish, true, false}} {
		inMeeting(t, "", func(m *meeting) {
			if m.Observe(bridge.Left{P: m.ann, Reason: tt.why}); !tt.continues {
				m.Observe(bridge.Left{P: m.ben, Reason: tt.why})
			}
			wait(time.Minute)
			if m.expect(); m.revoked != tt.revoked {
				m.t.Errorf("%+v: revoked is %v", tt, m.revoked)
			}
		})
	}
}

func TestStarterKickedFromBreakoutRoomLosesLink(t *testing.T) {
	for _, kicked := range []bool{true, false} {
		inMeeting(t, "", func(m *meeting) {
			m.Observe(bridge.Left{P: m.ann, Reason: bridge.ByMove})
			m.Observe(bridge.Elsewhere{P: m.ann, Gone: true, Kicked: kicked})
			wait(time.Minute)
			if m.expect(); m.revoked != kicked {
				m.t.Errorf("kicked is %v, but revoked is %v", kicked, m.revoked)
			}
		})
	}
}

// An erasure finds a speaker's turns through the participant's account, also after an objection.
func TestSpeakersHaveAccounts(t *testing.T) {
	inMeeting(t, "", func(m *meeting) {
		cem := bridge.Participant{ID: bridge.NewParticipantID(), User: "file:cem", Shows: bridge.ShowsRecording}
		m.Observe(bridge.Joined{P: cem})
		m.answer(cem, bridge.ConsentNo)
		m.expect("account : ")
		line := &capture.Timeline{Spans: []capture.Span{{Length: time.Minute}}, Speakers: []capture.Turn{{Participant: cem.ID}}}
		err := m.service.Save(m.t.Context(), bridge.UUID{}, line, true)
		if n := m.stored.add; err != nil || n[0].User != cem.User || n[0].Participant != cem.ID || n[2].Participant != cem.ID {
			m.t.Errorf("notes = %+v, %v", n, err)
		}
	})
}
