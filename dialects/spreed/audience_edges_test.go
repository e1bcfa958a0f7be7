package spreed_test

import (
	"encoding/json"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
	"dragoman/e2e/dialecttest"
)

const (
	recordedNotice   = "Your call is being recorded"
	noCaptionsNotice = "so it has no captions"
)

// expectAlert checks that the frames of the last expect have a text as a private message, and returns its sender.
func (c *tab) expectAlert(text string) string {
	c.w.T.Helper()
	for line := range strings.Lines(c.seen) {
		var frame struct {
			From, To string
			Data     wire.Chat
		}
		if strings.Contains(line, text) && json.Unmarshal([]byte(line), &frame) == nil && frame.To == c.self.ID && frame.Data.To == c.self.ID {
			return frame.From
		}
	}
	c.w.T.Fatalf("no private message has %q:\n%s", text, c.seen)
	return ""
}

// record starts a recording of some participants, or of the room.
func (w *world) record(room bridge.RoomID, only ...bridge.ParticipantID) *dialecttest.Guest {
	req := bridge.JoinRequest{Room: room, Kind: bridge.Recorder, Grant: bridge.Grant{Role: bridge.Moderator}}
	if len(only) > 0 {
		req.Attrs = map[string]string{bridge.AttrSubjects: string(bridge.NewSubjects(only...))}
	}
	recorder := w.Join(req)
	recorder.Must(bridge.Record{On: true})
	return recorder
}

// expectHeard checks whether a newcomer to a room may receive the client's audio.
func (c *tab) expectHeard(room bridge.RoomID, want bool) {
	c.w.T.Helper()
	at := c.w.Join(bridge.ServiceRequest(room, "test")).At
	for _, p := range at.Publications {
		if p.Owner == c.participantID() && p.Allows(at.Self.ID, bridge.Audio) == want {
			return
		}
	}
	c.w.T.Fatalf("the room hears the call: want %v, got %+v", want, at.Publications)
}

func TestSuccessiveRecordings(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, _ *tab, _ string) {
		w := anna.w
		ofVic, ofRoom := w.record("team", w.Guests["Vic"].At.Self.ID), w.record("team")
		anna.expect(recordedNotice)
		ofRoom.Must(bridge.Record{})
		anna.expectLater("does not include you", "!"+privateNotice)
		ofVic.Must(bridge.Record{})
		anna.expectLater()
		w.record("team")
		anna.expect(recordedNotice, "!does not include you").expectHeard("team", false)
	})
}

func TestRecordingAlertsOnlyItsSubjects(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, ben *tab, _ string) {
		w := anna.w
		w.record("team", w.Guests["Vic"].At.Self.ID)
		for _, c := range []*tab{anna, ben} {
			c.expect("does not include you", "!including you", "!"+recordedNotice).expectHeard("team", false)
		}

		ofAnna := w.record("team", anna.participantID())
		anna.expect(recordedNotice, "including you").expectHeard("team", false)
		ben.expect("!"+recordedNotice).expectHeard("team", false)
		ofRoom := w.record("team")
		ben.expect(recordedNotice, "including you").expectHeard("team", false)

		ofRoom.Must(bridge.Record{})
		ofAnna.Must(bridge.Record{})
		for _, c := range []*tab{anna, ben} {
			c.expectLater("does not include you").expectHeard("team", false)
		}
		anna.reload().join().expect("does not include you").expectHeard("team", false)
	})
}

func TestRecordingOfAnotherParticipantInABreakoutRoom(t *testing.T) {
	withPrivateCall(t, func(t *testing.T, anna, ben *tab, _ string) {
		w := anna.w
		plan := bridge.GroupPlan{Group: bridge.Group{Name: "Red"}, Members: []bridge.ParticipantID{anna.participantID(), ben.participantID()}}
		w.Join(bridge.ServiceRequest("team", "test")).Must(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{plan}})
		anna.expectLater("Red")
		info, err := w.Rooms.Lookup(t.Context(), "team")
		if err != nil {
			t.Fatal(err)
		}
		group := info.Breakouts.Groups[0].Room
		w.record(group, ben.participantID())
		anna.expectLater("does not include you").expectHeard(group, false)
		ben.expect("including you").expectHeard(group, false)
	})
}

// The page opens a chat only for its first line, so each alert needs a new sender.
func TestChangesOfPrivacyOpenTheChat(t *testing.T) {
	withPrivateCall(t, func(t *testing.T, anna, _ *tab, visitor string) {
		senders := map[string]bool{}
		anna.w.record("team")
		senders[anna.expect("/consent no").expectAlert(recordedNotice)] = true
		senders[anna.call(visitor).expectLater().expectAlert(publicNotice)] = true
		senders[anna.hangUp(visitor).expectLater(privateNotice).expectAlert("The recording continues")] = true
		if len(senders) != 3 {
			t.Errorf("three alerts have the senders %v", senders)
		}
	})
}

const captionsOn = `"To":"","Type":"Chat","Chat":{"Message":"/captions on","NoEcho":true}`

func (w *world) addCaptionAgent() {
	w.Guests["Vic"].Must(bridge.PutDoc{Key: "dispatch", Value: []byte("1")})
	w.Join(bridge.JoinRequest{Room: "team", Kind: bridge.Service, Grant: bridge.Grant{Dispatch: "dispatch", Captions: true}})
}

func TestPrivateCallHasNoCaptions(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, _ *tab, _ string) {
		anna.w.addCaptionAgent()
		anna.expect("Captions are on", noCaptionsNotice)
		anna.send("Chat", captionsOn).expect("A private call has no captions")
		anna.reload().join().expect("Captions are on", noCaptionsNotice)
	})
}

func TestCallInTheMeetingHasCaptions(t *testing.T) {
	withPrivateCall(t, func(_ *testing.T, anna, _ *tab, visitor string) {
		anna.call(visitor).expect(publicNotice)
		anna.w.addCaptionAgent()
		anna.expect("Captions are on", "!no captions")
		anna.send("Chat", captionsOn).expect("Captions appear in your chat while", "!no captions")
		anna.hangUp(visitor).expectLater(privateNotice, noCaptionsNotice)
	})
}

func TestVisibleAgentIsNoMeeting(t *testing.T) {
	inEachTopology(t, manualCalls, func(_ *testing.T, w *world) {
		anna := w.openTab(nil, nil).join().expect("Welcome")
		w.Join(bridge.JoinRequest{Room: "team", Name: "Assistant", Dependent: true})
		anna.expectLater("Assistant", "!"+joinNotice)
		w.Join(bridge.JoinRequest{Room: "team", Name: "Vic"})
		anna.expectLater(joinNotice, "!Assistant")
	})
}
