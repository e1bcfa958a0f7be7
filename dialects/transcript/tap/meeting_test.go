package tap

import (
	"context"
	"io"
	"log/slog"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript"
)

// lopsidedLink reaches one other hub. Only requests take time, which is the worst case for comparing clocks.
type lopsidedLink struct{ other *Hub }

func (lopsidedLink) OtherNodes() []bridge.NodeID { return []bridge.NodeID{"other"} }

func (l lopsidedLink) Request(ctx context.Context, _ bridge.NodeID, request []byte) ([]byte, error) {
	if l.other == nil {
		return nil, bridge.Errorf(bridge.NotSupported, "unknown topic")
	}
	time.Sleep(20 * time.Millisecond) // virtual time
	return l.other.Respond(ctx, request)
}

// addNode returns a second node, which has no directory and whose clock differs by seconds.
func (r *rig) addNode(dialect string) *rig {
	h := New(Config{FileSize: 1 << 20, Taps: 2, Buffer: 1 << 20, Log: slog.New(slog.DiscardHandler)})
	h.epoch = h.epoch.Add(-7 * time.Second)
	r.t.Cleanup(func() { h.Close() })
	r.SetSite(Site{Cluster: lopsidedLink{h}})
	return &rig{Hub: h, t: r.t, observer: h.Observer(dialect)}
}

func (r *rig) tapMeeting(on bool) admin.TapResult {
	r.t.Helper()
	result, err := r.RecordMeeting(r.t.Context(), admin.TapRequest{Selection: admin.Selection{Room: "team"}, On: on, Meeting: true})
	r.must(err)
	return result
}

// finishMeeting returns the transcript and the warnings.
func (r *rig) finishMeeting() (text, warnings string) {
	r.t.Helper()
	result := r.tapMeeting(false)
	f, err := r.Open(result.Meeting)
	r.must(err)
	defer f.Close()
	data, err := io.ReadAll(f)
	r.must(err)
	_, err = transcript.Read(strings.NewReader(string(data)))
	r.must(err)
	return string(data), strings.Join(result.Warnings, "\n")
}

func (r *rig) enter(name string) (dialects.RoomObserver, *bridge.Session) {
	c, s := r.dial("/").(dialects.RoomObserver), &bridge.Session{}
	s.At.Room, s.At.Self = bridge.Info{ID: "team", Created: time.Now()}, bridge.Participant{ID: bridge.NewParticipantID(), Name: name}
	c.Session(s, true)
	return c, s
}

func receiveText(c dialects.ConnObserver, text string) {
	c.Frame(dialects.Out, dialects.Frame{Data: []byte(text)})
}

func TestMeetingHasCausalOrder(t *testing.T) {
	inRig(t, "lobby", nil, func(t *testing.T, r *rig) {
		other := r.addNode("lobby")
		r.tapMeeting(true)
		anna, _ := r.enter("Anna")
		ben, _ := other.enter("Ben")
		say := func(from, to dialects.ConnObserver, text string) {
			time.Sleep(time.Second) // virtual time
			sendText(from, `{"type":"say","text":"`+text+`"}`)
			time.Sleep(time.Millisecond) // virtual time
			receiveText(to, `{"type":"chat","data":{"text":"`+text+`"}}`)
		}
		say(anna, ben, "ping")
		say(ben, anna, "pong")
		text, _ := r.finishMeeting()
		checkWords(t, text, `"Anna","dir":">" 1) "Ben","dir":"<" 1) "Ben","dir":">" 2) "Anna","dir":"<" 2)`, "incomplete")
		if len(other.meetings) > 0 {
			t.Error("the other node has kept its log")
		}
	})
}

func TestMeetingKeepsTimesAndNames(t *testing.T) {
	inRig(t, "lobby", nil, func(t *testing.T, r *rig) {
		other := r.addNode("lobby")
		r.tapMeeting(true)
		anna, _ := r.enter("Anna")
		ben, _ := other.enter("Ben")
		receiveText(anna, `{"type":"member","data":{"id":"0123456789abcdef","name":"Ben"}}`)
		for _, c := range []dialects.ConnObserver{anna, ben, anna} {
			time.Sleep(2 * time.Second) // virtual time
			sendText(c, `{"type":"hand"}`)
		}
		text, _ := r.finishMeeting()
		checkWords(t, text, `"as":"ben" {"state":"participant","id":{"$cap":"ben_lobby_id"},"name":{"$ref":"ben"}`, "participant1")
		s, err := transcript.Read(strings.NewReader(text))
		r.must(err)
		var waits, sends float64
		for _, step := range s.Steps {
			switch {
			case step.Do == "wait" && step.For == transcript.Duration(2*time.Second):
				waits++
			case step.Dir == ">":
				sends++
				if math.Abs(step.T-2000*sends) > 20 { // the link's delay
					t.Errorf("request %v has t %v", sends, step.T)
				}
			}
		}
		if waits != 3 || sends != 3 {
			t.Errorf("want three pauses and requests:\n%s", text)
		}
	})
}

func TestForgottenLogExpires(t *testing.T) {
	inRig(t, "lobby", nil, func(t *testing.T, r *rig) {
		other := r.addNode("lobby")
		r.tapMeeting(true)
		time.Sleep(logLife) // virtual time
		synctest.Wait()
		if other.findMeeting("team") != nil || r.findMeeting("team") == nil {
			t.Error("want only the log of the node that has started the tap")
		}
	})
}

func TestMeetingWarnings(t *testing.T) {
	for want, hold := range map[string]func(*rig, dialects.RoomObserver, *bridge.Session){
		"a caller took part": func(_ *rig, c dialects.RoomObserver, s *bridge.Session) {
			c.Event(s, bridge.Joined{P: bridge.Participant{ID: bridge.NewParticipantID(), Kind: bridge.Phone, Dialect: "sip"}})
		},
		"ends early: a node was drained": func(_ *rig, c dialects.RoomObserver, s *bridge.Session) {
			c.Event(s, bridge.Restarting{At: time.Now()})
		},
		"transcripts.file_size":  func(_ *rig, c dialects.RoomObserver, _ *bridge.Session) { sendText(c, strings.Repeat(" ", 1<<16)) },
		"other are not recorded": func(r *rig, _ dialects.RoomObserver, _ *bridge.Session) { r.site.Cluster = lopsidedLink{} },
	} {
		inRig(t, "lobby", func(c *Config) { c.FileSize = 1 << 16 }, func(t *testing.T, r *rig) {
			r.tapMeeting(true)
			c, s := r.enter("Anna")
			sendText(c, `{"type":"hand","on":true}`)
			hold(r, c, s)
			if text, warnings := r.finishMeeting(); !strings.Contains(warnings, want) || !strings.Contains(text, `"hand"`) {
				t.Errorf("want %q, got %q and\n%s", want, warnings, text)
			}
		})
	}
}

func TestMeetingNeedsLogins(t *testing.T) {
	inRig(t, "k3k", nil, func(t *testing.T, r *rig) {
		r.tapMeeting(true)
		r.post("/v1/rooms/team/start", `{"id_token":"the-token-of-olivia"}`, `{}`)
		c, _ := r.enter("Olivia")
		sendText(c, `{}`)
		text, _ := r.finishMeeting()
		checkWords(t, text, `"credentials":[{"variable":"idtoken1","kind":"login"`, "the-token-of-olivia")
	})
}

func TestVotesAreHidden(t *testing.T) {
	inRig(t, "k3k", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "k3k"}, true))
		c := r.dial("/")
		sendText(c, `{"payload":{"content":"/vote salad","choice_id":77,"choice_ids":[77]},"chosen":[77],"text":"{\"chat\":\"/Vote 77\"}"}`)
		receiveText(c, `{"payload":{"content":"Your vote for \"salad\" was counted.","results":[{"count":77}]},"counts":[77]}`)
		sendText(c, `{"payload":{"content":"we vote tomorrow"}}`)
		checkWords(t, r.text(), "/vote (chat", "salad 77")
	})
}

// TestSpeakersAreOptional covers a field that a join has only while a participant is talking.
func TestSpeakersAreOptional(t *testing.T) {
	inRig(t, "k3k", nil, func(t *testing.T, r *rig) {
		r.must(r.Record(admin.Selection{Dialect: "k3k"}, true))
		receiveText(r.dial("/"), `{"namespace":"control","payload":{"message":"join_success","media":{"speakers":[{"is_speaking":true}]}}}`)
		checkWords(t, r.text(), `"speakers":{"$maybe":`, "")
	})
}
