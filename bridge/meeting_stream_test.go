package bridge_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/catalog"
)

var consentYes, consentNo = bridge.SetConsent{Consent: bridge.ConsentYes}, bridge.SetConsent{Consent: bridge.ConsentNo}

func inStreamScene(t *testing.T, rule string, test func(*testing.T, *scene)) {
	synctest.Test(t, func(t *testing.T) { test(t, newScene(t, bridge.Spec{Settings: bridge.Settings{Consent: rule}})) })
}

func startStream(r *bridgetest.Room, kind string) *bridgetest.Member {
	m := r.Join(bridgetest.StreamRequest(r.ID, kind))
	m.Does(bridge.Record{On: true})
	return m
}

func passTime(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

func currentRoom(m *bridgetest.Member) bridge.Info {
	m.Unread()
	return m.View.Room
}

func confirmNotice(m *bridgetest.Member) {
	m.Does(bridge.ConfirmStreamNotice{Stream: currentRoom(m).StreamID()})
}

// readNotice confirms the notice of the stream, and waits until it counts.
func readNotice(all ...*bridgetest.Member) {
	for _, m := range all {
		confirmNotice(m)
	}
	passTime(bridge.StreamDelay)
}

func expectProducts(t *testing.T, m *bridgetest.Member, recorded, streamed bool) {
	t.Helper()
	room := currentRoom(m)
	equal(t, "recorded", room.IsRecorded(), recorded)
	equal(t, "streamed", room.IsStreamed(), streamed)
}

func TestStreamWaitsForEachNotice(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		stream := startStream(c.Room, bridge.StreamOnly)
		c.ann.Does(bridge.ConfirmStreamNotice{Stream: currentRoom(c.ann).StreamID() - 1})
		passTime(time.Minute)
		expectRecorded(t, "without a confirmation, as from a node of 0.11.0", stream, c.cam, false)
		confirmNotice(c.ann)
		passTime(bridge.StreamDelay - time.Millisecond)
		expectRecorded(t, "just before the delay ends", stream, c.cam, false)
		c.drainAll()
		passTime(time.Millisecond)
		expectRecorded(t, "after the delay", stream, c.cam, true)
		equal(t, "another participant's events", eventTypes(c.bob), "")
		c.ann.Does(consentNo)
		expectRecorded(t, "an objection", stream, c.cam, false)
		c.ann.Does(consentYes)
		expectRecorded(t, "consent", stream, c.cam, true)

		stream.Leaves()
		next := startStream(c.Room, bridge.StreamOnly)
		passTime(time.Minute)
		expectRecorded(t, "the next stream", next, c.cam, false)
	})
}

func TestStreamNeedsANewNoticeAfterAnAbsence(t *testing.T) {
	for name, leaveAndReturn := range map[string]func(*testing.T, *scene){
		"waiting room": func(_ *testing.T, c *scene) {
			readNotice(c.ann)
			c.mo.Does(bridge.SendToWaiting{Target: id(c.ann)})
			confirmNotice(c.ann)
			c.mo.Does(bridge.Admit{Target: id(c.ann), OK: true})
			c.ann.Does(bridge.Enter{})
			c.ann.Unread()
			c.cam = c.ann.Shares(bridge.Camera)
		},
		"breakout room": func(t *testing.T, c *scene) {
			readNotice(c.ann)
			c.mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "a"}, Members: []bridge.ParticipantID{id(c.ann)}}}})
			passTime(bridge.SelfMoveTimeout)
			c.ann.Unread()
			expectProducts(t, c.ann, false, false)
			c.mo.Does(bridge.CloseBreakouts{})
			c.ann.Unread()
			passTime(bridge.SelfMoveTimeout)
			c.ann.Unread()
		},
		"connection lost during the delay": func(t *testing.T, c *scene) {
			confirmNotice(c.ann)
			expectCode(t, c.ann.Away(t.Context(), true, time.Minute), 0)
			confirmNotice(c.ann)
			expectCode(t, c.ann.Away(t.Context(), false, 0), 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inStreamScene(t, "", func(t *testing.T, c *scene) {
				c.ann = c.Join(bridge.JoinRequest{Name: "Amy", Shows: bridge.ShowsRecording | bridge.ShowsWaiting, Grant: bridge.Grant{Role: bridge.Speaker}})
				c.cam = c.ann.Shares(bridge.Camera)
				stream := startStream(c.Room, bridge.StreamOnly)
				leaveAndReturn(t, c)
				passTime(time.Minute)
				expectRecorded(t, "after the return", stream, c.cam, false)
				readNotice(c.ann)
				expectRecorded(t, "after the new notice", stream, c.cam, true)
			})
		})
	}
}

func TestConsentToStreamAndToRecordingAreSeparate(t *testing.T) {
	inStreamScene(t, bridge.ConsentAsk, func(t *testing.T, c *scene) {
		rec := startRecorder(c.Room)
		c.ann.Does(consentYes)
		stream := startStream(c.Room, bridge.StreamOnly)
		c.ann.Does(consentYes) // it precedes the notice
		readNotice(c.ann)
		c.ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForRecordings})
		expectRecorded(t, "an earlier yes", stream, c.cam, false)
		c.ann.Does(consentYes)
		expectRecorded(t, "a yes after the notice", stream, c.cam, true)

		rec.Leaves()
		expectRecorded(t, "after the end of the recording", stream, c.cam, true)
		c.ann.Does(bridge.Say{ID: bridge.NewMessageID(), Text: bridge.ChatConsentYes})
		rec = startRecorder(c.Room)
		expectRecorded(t, "the next recording", rec, c.cam, false)
		expectRecorded(t, "a stream that writes a file", startStream(c.Room, bridge.StreamWithFile), c.cam, false)
		c.ann.Does(consentYes, consentNo)
		expectRecorded(t, "an objection, in the recording", rec, c.cam, false)
		expectRecorded(t, "an objection, in the stream", stream, c.cam, false)
	})
}

func TestConsentToARecordingKeepsTheObjectionToTheStream(t *testing.T) {
	for name, consent := range map[string]func(*scene){
		"in the same room": func(c *scene) {
			c.ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForRecordings})
		},
		"in a breakout room": func(c *scene) {
			c.mo.Does(bridge.OpenBreakouts{Groups: []bridge.GroupPlan{{Group: bridge.Group{Name: "a"}, Members: []bridge.ParticipantID{id(c.ann)}}}})
			passTime(bridge.SelfMoveTimeout)
			c.ann.Unread()
			c.ann.Does(consentYes, consentYes)
			c.mo.Does(bridge.CloseBreakouts{})
			c.ann.Unread()
			passTime(bridge.SelfMoveTimeout)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inStreamScene(t, "", func(t *testing.T, c *scene) {
				req := bridge.JoinRequest{Name: "Amy", User: "amy", Shows: bridge.ShowsRecording, Grant: bridge.Grant{Role: bridge.Speaker}}
				c.ann = c.Join(req)
				c.cam = c.ann.Shares(bridge.Camera)
				rec, stream := startRecorder(c.Room), startStream(c.Room, bridge.StreamOnly)
				readNotice(c.ann)
				c.ann.Does(consentNo)
				consent(c)
				readNotice(c.ann)
				expectRecorded(t, "the recording", rec, c.cam, true)
				expectRecorded(t, "the stream", stream, c.cam, false)
				c.ann.Leaves()
				c.ann = c.Join(req)
				c.cam = c.ann.Shares(bridge.Camera)
				readNotice(c.ann)
				expectRecorded(t, "after a new join", stream, c.cam, false)
				c.ann.Does(consentYes)
				expectRecorded(t, "a yes after the notice", stream, c.cam, true)
			})
		})
	}
}

func TestOneAnswerForRecordingsAndStreams(t *testing.T) {
	inStreamScene(t, bridge.ConsentAsk, func(t *testing.T, c *scene) {
		rec := startRecorder(c.Room)
		c.ann.Does(bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForRecordingsAndStreams})
		stream := startStream(c.Room, bridge.StreamOnly)
		expectRecorded(t, "before the notice", stream, c.cam, false)
		readNotice(c.ann)
		expectRecorded(t, "after the notice", stream, c.cam, true)
		rec.Leaves()
		expectRecorded(t, "after the end of the recording", stream, c.cam, true)
	})
}

func TestStreamNeverGetsRestrictedMedia(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		caller := c.Join(bridge.JoinRequest{Name: "Cal", Shows: bridge.ShowsRecording | bridge.PrivateCalls})
		mute := c.Join(bridge.JoinRequest{Name: "Max", Shows: bridge.ShowsRecording | bridge.NoObjection})
		rec, stream, both := startRecorder(c.Room), startStream(c.Room, bridge.StreamOnly), startStream(c.Room, bridge.StreamWithFile)
		readNotice(c.ann, c.bob, caller, mute)
		only := []bridge.ParticipantID{id(c.bob), id(stream), id(both)}
		call := publishCamera(caller, bridge.Publication{Audience: &bridge.Audience{Audio: only[:1], Video: only[:1]}})
		expectRecorded(t, "the recording of a private call", rec, call, true)
		for what, pub := range map[string]bridge.PublicationID{
			"a private call":              call,
			"its screen":                  publishCamera(caller, bridge.Publication{Source: bridge.Screen, Unlisted: true}),
			"an audience":                 publishCamera(c.bob, bridge.Publication{Audience: &bridge.Audience{Audio: only, Video: only}}),
			"an encrypted track":          publishCamera(c.ann, bridge.Publication{ID: bridge.NewEncryptedPublicationID()}),
			"a client that cannot object": publishCamera(mute, bridge.Publication{}),
		} {
			expectRecorded(t, what, stream, pub, false)
			expectRecorded(t, what+", with a file", both, pub, false)
		}
		expectRecorded(t, "an open camera", both, c.cam, true)
	})
}

func TestStreamLearnsNothingOfExcludedParticipants(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		c.bob.Shares(bridge.Camera)
		stream := startStream(c.Room, bridge.StreamOnly)
		readNotice(c.ann)
		c.bob.Does(bridge.ReportTalking{On: true})
		c.Enter("Late", bridge.Speaker)
		isTalking := func(e bridge.Event) bool { _, ok := e.(bridge.Talking); return ok }
		equal(t, "it learns who talks", slices.ContainsFunc(stream.Unread(), isTalking), false)
		for _, m := range members(stream, startStream(c.Room, bridge.StreamOnly)) {
			var names string
			for _, p := range m.View.Participants {
				names += p.Name
			}
			equal(t, "names", names, "Ann")
		}
	})
}

// A reader that is behind gets merged events.
func TestStreamIsNeverTakenForARecording(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		stream := startStream(c.Room, bridge.StreamOnly)
		for _, state := range []bridge.OutputState{bridge.OutputActive, bridge.OutputFailed} {
			stream.Does(bridge.SetAttrs{Attrs: map[string]string{bridge.AttrOutputs: bridge.FormatOutputs([]bridge.StreamOutput{{ID: "a", State: state}})}})
		}
		stream.Leaves()
		var room bridge.Info
		var outputs []bridge.StreamOutput
		for _, e := range c.bob.Unread() {
			switch e := e.(type) {
			case bridge.Recording:
				room.Recording = e.On
			case bridge.RoomChanged:
				if room.Stream = e.Room.Stream; room.Stream != nil {
					outputs = room.Stream.Outputs
				}
			}
			equal(t, "recorded", room.IsRecorded(), false)
		}
		equal(t, "the last outputs", fmt.Sprint(outputs), "[{a failed }]")
		equal(t, "the stream at the end", room.Stream, nil)
	})
}

func TestFormatOutputsFitsTheAttributes(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		all := slices.Repeat([]bridge.StreamOutput{{ID: "old", State: bridge.OutputFailed, Reason: strings.Repeat("<", 5000)}}, 1000)
		all[0] = bridge.StreamOutput{ID: "first", State: bridge.OutputActive}
		startStream(c.Room, bridge.StreamOnly).Does(bridge.SetAttrs{Attrs: map[string]string{bridge.AttrOutputs: bridge.FormatOutputs(all)}})
		equal(t, "the running output", currentRoom(c.bob).Stream.Outputs[0], all[0])
	})
}

func TestModeratorStopsRecordingOrStream(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		rec, stream := startRecorder(c.Room), startStream(c.Room, bridge.StreamOnly)
		expectCode(t, c.ann.Try(bridge.StopStreams{}), bridge.Forbidden)
		readNotice(c.ann)
		c.mo.Does(bridge.Record{}, bridge.Record{})
		expectProducts(t, c.ann, false, true)
		expectCode(t, rec.Try(bridge.Record{On: true}), bridge.Closed)
		expectRecorded(t, "after the recording", stream, c.cam, true)

		rec = startRecorder(c.Room)
		c.mo.Does(bridge.StopStreams{}, bridge.StopStreams{})
		expectProducts(t, c.ann, true, false)
		expectCode(t, stream.Try(bridge.Record{On: true}), bridge.Closed)
		expectRecorded(t, "after the stream", rec, c.cam, true)
		rec.Leaves()

		for _, stop := range []bridge.Command{bridge.Record{}, bridge.StopStreams{}} {
			startStream(c.Room, bridge.StreamWithFile)
			expectProducts(t, c.ann, true, true)
			c.mo.Does(stop)
			expectProducts(t, c.ann, false, false)
		}
	})
}

func TestStreamAndRecordingEachAwaitASuccessor(t *testing.T) {
	inStreamScene(t, bridge.ConsentAsk, func(t *testing.T, c *scene) {
		handOver := func(m *bridgetest.Member) {
			expectCode(t, m.Leave(t.Context(), bridge.ByMove), 0)
			passTime(10 * time.Second)
		}
		rec, stream := startRecorder(c.Room), startStream(c.Room, bridge.StreamOnly)
		readNotice(c.ann)
		c.ann.Does(consentYes)
		handOver(rec)
		rec = startRecorder(c.Room)
		expectRecorded(t, "the recorder's successor", rec, c.cam, true)
		handOver(stream)
		rec.Leaves()
		expectProducts(t, c.ann, false, true)
		stream = startStream(c.Room, bridge.StreamOnly)
		expectRecorded(t, "the stream's successor", stream, c.cam, true)

		startRecorder(c.Room)
		handOver(stream)
		passTime(10 * time.Second)
		expectProducts(t, c.ann, true, false)
	})
}

func TestModeratorsLearnWhoIsLeftOutOfTheStream(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		readNotices := func(m *bridgetest.Member) (texts string) {
			for _, e := range m.Unread() {
				if d, ok := e.(bridge.Data); ok {
					texts += catalog.English().Format(d.AsNotice())
				}
			}
			return texts
		}
		app := c.Join(bridge.JoinRequest{Name: "Max", Shows: bridge.ShowsRecording | bridge.NoObjection})
		encoder := c.Join(bridge.JoinRequest{Name: "Stage", Grant: bridge.Grant{Kind: bridge.GrantStreamKey, Role: bridge.Speaker}})
		startStream(c.Room, bridge.StreamOnly)
		readNotice(c.mo, c.ann, app)
		c.ann.Does(consentNo)
		passTime(time.Minute)
		equal(t, "the list", readNotices(c.mo),
			"Left out of the public stream: Ann (has objected), Bob (could not be notified), Max (has an app that cannot object), "+
				"Stage (an encoder; the operator must create its key with --stream-consent).")
		encoder.Leaves()
		equal(t, "a speaker's list", readNotices(c.ann), "")
		c.ann.Does(consentYes)
		app.Does(consentYes)
		readNotice(c.bob)
		passTime(time.Minute)
		equal(t, "the empty list", readNotices(c.mo), "All other participants are in the public stream now.")
	})
}

func TestStreamIsRefusedByARoomThatDoesNotKnowIt(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		stream := c.Join(bridgetest.StreamRequest(c.ID, bridge.StreamOnly))
		stream.At.Self.Stream = bridge.StreamStanding{} // as in the snapshot of a node of 0.11.0
		expectCode(t, stream.Try(bridge.Record{On: true}), bridge.NotSupported)
		expectProducts(t, c.ann, false, false)
		startRecorder(c.Room) // such a node announces only a recording
		expectRecorded(t, "a recorded room", stream, c.cam, false)
	})
}

func TestStreamSurvivesARestart(t *testing.T) {
	inAttendedRoom(t, "crash", func(r *attendedRoom) {
		join := func(name string) *bridge.Session {
			req := guestAt(name, "192.0.2.1")
			req.User, req.Grant = bridge.UserID(name), bridge.Grant{Kind: bridge.GrantToken, Role: bridge.Moderator}
			return r.join(req)
		}
		expectCode(r.T, r.join(bridgetest.StreamRequest("room", bridge.StreamOnly)).Do(r.Context(), bridge.Record{On: true}), 0)
		ann := join("ann")
		stream := ann.At.Room.StreamID()
		expectCode(r.T, ann.Do(r.Context(), bridge.ConfirmStreamNotice{Stream: stream}), 0)
		expectCode(r.T, ann.Do(r.Context(), consentYes), 0)
		expectCode(r.T, join("bob").Do(r.Context(), consentNo), 0)
		passTime(2 * time.Second)
		r.restart()
		at := join("ann").At
		equal(r.T, "the stream", at.Room.StreamID(), stream)
		equal(r.T, "recorded", at.Room.IsRecorded(), false)
		equal(r.T, "consent", at.Room.AgreesToStream(at.Self), true)
		equal(r.T, "streamed before a new notice", at.Room.Streams(at.Self), false)
		equal(r.T, "an objection", join("bob").At.Self.Consent, bridge.ConsentNo)
	})
}

func TestRoomKeepsItsFirstCreationOverRestartsOfItsStream(t *testing.T) {
	inAttendedRoom(t, "crash", func(r *attendedRoom) {
		first := r.host.At.Room.Created
		expectFirst := func(when string, want time.Time) {
			room, err := r.rooms.Lookup(r.Context(), "room")
			expectCode(r.T, err, 0)
			equal(r.T, when, room.FirstCreated.UnixMicro(), want.UnixMicro())
		}
		var stream *bridge.Session
		joinStream := func() {
			stream = r.join(bridgetest.StreamRequest("room", bridge.StreamOnly))
			r.do(stream, bridge.Record{On: true})
			passTime(2 * time.Second)
		}
		joinStream()
		for range 2 {
			r.restart()
			expectFirst("after a restart", first)
			joinStream()
		}
		r.do(stream, bridge.Record{})
		expectFirst("after the stream's end", first)

		joinStream()
		r.restart()
		passTime(time.Minute)
		expectFirst("after a restart that has ended the stream", time.Time{})
	})
}

func TestStreamGetsVideoAndNameWhenTheChatAllowsAnObjection(t *testing.T) {
	inStreamScene(t, "", func(t *testing.T, c *scene) {
		page := c.Join(bridge.JoinRequest{Name: "Max", Shows: bridge.ShowsRecording | bridge.ObjectsInChat, Grant: bridge.Grant{Role: bridge.Speaker}})
		cam := publishCamera(page, bridge.Publication{})
		c.mo.Does(bridge.AllowChat{})
		stream := startStream(c.Room, bridge.StreamOnly)
		readNotice(page, c.ann)
		expectRecorded(t, "a client that needs no chat", stream, c.cam, true)
		expectRecorded(t, "without a chat", stream, cam, false)
		c.mo.Does(bridge.AllowChat{On: true})
		isNamed := func(e bridge.Event) bool {
			changed, ok := e.(bridge.Changed)
			return ok && changed.P.Name == "Max"
		}
		equal(t, "the name", slices.ContainsFunc(stream.Unread(), isNamed), true)
		expectRecorded(t, "with a chat", stream, cam, true)
		c.mo.Does(bridge.AllowChat{})
		expectRecorded(t, "without a chat again", stream, cam, false)
	})
}
