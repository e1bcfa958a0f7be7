package livekit

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// A speaker report and an unmute use different connections, so the report may arrive first.
func TestSpeakerReportBeforeUnmute(t *testing.T) {
	ctx, now := t.Context(), time.Now()
	rooms := bridge.NewLocal(bridge.LocalConfig{})
	defer func() { _ = rooms.Close(context.Background()) }()
	session, err := rooms.Join(ctx, bridge.JoinRequest{Room: "room", Create: &bridge.Spec{}, Name: "Lucy", Dialect: "livekit"})
	if err != nil {
		t.Fatal(err)
	}
	lucy := &remoteMember{session: session, sent: map[bridge.PublicationID]bridge.Publication{}}
	r := &roster{members: map[string]*remoteMember{"lucy": lucy}, speaks: map[bridge.ParticipantID]speakers{{}: {who: []string{"lucy"}, at: now}}}
	r.ctx, r.log = ctx, slog.New(slog.DiscardHandler)
	camera := bridge.Publication{ID: bridge.NewPublicationID()}
	for _, camera.Audio = range []bridge.TrackState{bridge.Muted, bridge.Live, bridge.Muted, bridge.Live} {
		r.do(lucy, bridge.Publish{Publication: camera})
		lucy.sent[camera.ID] = camera
		r.syncTalking(now)
		events, err := session.Drain(ctx)
		talks := slices.ContainsFunc(events, func(e bridge.Event) bool { talk, ok := e.(bridge.Talking); return ok && talk.On })
		if err != nil || talks != (camera.Audio == bridge.Live) {
			t.Errorf("microphone state %v: events %+v, %v", camera.Audio, events, err)
		}
	}
}

// After an outage, the roster waits for missing participants, except one that is back under a new identity.
func TestReturnedParticipantReplacesItsPredecessor(t *testing.T) {
	room, now := bridgetest.NewRoom(t, bridge.Spec{}), time.Now()
	r := &roster{ctx: t.Context(), log: quietLog(), grace: now.Add(keepTime), members: map[string]*remoteMember{}}
	for identity, name := range map[string]string{"~1": "Anna", "~2": "Ben", "token": "Anna"} {
		r.members[identity] = &remoteMember{info: participantInfo{identity: identity, name: name}, session: room.Enter(name, bridge.Speaker).Session}
	}
	r.removeMissing(map[string]participantInfo{"~3": {identity: "~3", name: "Anna"}}, now)
	if len(r.members) != 2 || r.members["~1"] != nil {
		t.Errorf("the members are %v", r.members)
	}
}

func TestMuteLastsUntilTheServerResponds(t *testing.T) {
	r := &roster{apiCalls: make(chan func(), maxQueuedCalls)}
	m := &remoteMember{muting: map[string]*pendingMute{}}
	isMutedAfter := func(d time.Duration) bool {
		m.info.tracks = []*livekit.TrackInfo{{Sid: "TR_1"}}
		r.applyPendingMutes(m, time.Now().Add(d))
		return m.info.tracks[0].Muted
	}
	isMutedAfter(0)
	r.muteRemote(m, bridge.PublicationID{}, bridge.Audio)
	if !m.info.tracks[0].Muted || !isMutedAfter(time.Hour) || len(r.apiCalls) != 2 {
		t.Fatalf("without a response: %v after %d calls", m.info.tracks, len(r.apiCalls))
	}
	m.muting["TR_1"].answered.Store(new(time.Now()))
	if isMutedAfter(2 * muteTime) {
		t.Error("the participant cannot unmute")
	}
}

func TestLoweredHandDoesNotCross(t *testing.T) {
	who := bridge.Participant{Attrs: map[string]string{attrOwn + "handRaised": "true"}}
	lowered := applicationAttrs(who)
	who.Hand = time.Now()
	if raised := applicationAttrs(who); len(lowered) != 0 || len(raised) != 1 {
		t.Errorf("lowered: %v; raised: %v", lowered, raised)
	}
}
