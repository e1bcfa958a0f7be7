package livekit_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	dialect "dragoman/dialects/livekit"
	"dragoman/e2e/dialecttest"
)

type failingHost struct {
	bridge.Host
	fail func(bridge.Command) error
}

func (h failingHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	s, err := h.Host.Join(ctx, req)
	if err == nil {
		s.Link = failingLink{s.Link, h.fail}
	}
	return s, err
}

type failingLink struct {
	bridge.Link
	fail func(bridge.Command) error
}

func (l failingLink) Do(ctx context.Context, c bridge.Command) error {
	if err := l.fail(c); err != nil {
		return err
	}
	return l.Link.Do(ctx, c)
}

// withFailingCommands is like inBubble, for a node whose commands fail with the error that fail returns.
func withFailingCommands(t *testing.T, fail func(bridge.Command) error, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects = true
		w.Env.Dev, w.Env.Config = true, dialecttest.Section[dialect.Config]()
		w.Env.Host = failingHost{w.Env.Host, fail}
		w.Open(dialect.New())
		f(w)
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestFailedUnmuteIsReported(t *testing.T) {
	withFailingCommands(t, func(c bridge.Command) error {
		if _, ok := c.(bridge.SetTrack); ok {
			return bridge.Errorf(bridge.Unavailable, "the room cannot be reached")
		}
		return nil
	}, func(w *world) {
		ann := w.join("ann")
		mic := addTrack("mic", livekit.TrackSource_MICROPHONE)
		mic.AddTrack.Muted = true
		ann.do(mic)
		ann.do(offer("audio 0 mic"))
		sid := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetSid()
		ann.do(&livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid}})
		r := lastReceived(ann, (*livekit.SignalResponse).GetRequestResponse)
		if r.GetReason() == livekit.RequestResponse_OK || !lastReceived(ann, (*livekit.SignalResponse).GetMute).GetMuted() {
			t.Errorf("the client was not muted again after a failed unmute: %v", r)
		}
	})
}

func TestRefusedUpdateMetadataChangesNothing(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		ann.do(&livekit.SignalRequest_UpdateMetadata{UpdateMetadata: &livekit.UpdateParticipantMetadata{Name: "Ann Lee", Metadata: strings.Repeat("m", 600_000)}})
		if r := lastReceived(ann, (*livekit.SignalResponse).GetRequestResponse); r.GetReason() != livekit.RequestResponse_LIMIT_EXCEEDED || ann.participantNamed("Ann Lee") != nil {
			t.Errorf("%s, and renamed: %t", r.GetReason(), ann.participantNamed("Ann Lee") != nil)
		}
	})
}

func TestFailedSubscriptionIsReported(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.peer().Close()
		mo.publish(bridge.Camera)
		if lastReceived(ann, (*livekit.SignalResponse).GetSubscriptionResponse).GetTrackSid() == "" {
			t.Error("no subscription_response")
		}
	})
}

// outageHost refuses all joins while down is set.
type outageHost struct {
	bridge.Host
	down *atomic.Bool
}

func (h outageHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if h.down.Load() {
		return nil, bridge.Errorf(bridge.Unavailable, "the room cannot be reached")
	}
	return h.Host.Join(ctx, req)
}

func TestAgentResumesWhileJoinsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, down := &world{dialecttest.New(t, dialecttest.Options{})}, &atomic.Bool{}
		w.Engine.Connects = true
		w.Env.Dev, w.Env.Config = true, dialecttest.Section[dialect.Config]()
		w.Env.Host, w.Env.Store = outageHost{w.Env.Host, down}, &ticketStore{all: map[bridge.Secret][]byte{}}
		w.Open(dialect.New())
		defer w.Close()
		w.guest("Mo")
		asAgent := func(g *auth.VideoGrant) { g.Agent = true }
		w.join("bot", asAgent).ws.Close()
		settle()
		down.Store(true)
		if got := w.connect("bot", "/rtc?reconnect=1", token(t, "bot", asAgent)).leaveStatus(); got != "" {
			t.Errorf("the agent was disconnected: %s", got)
		}
	})
}

// otherNodeHost resumes a session as another node of a cluster does: without the dialect's state.
type otherNodeHost struct{ bridge.Host }

func (h otherNodeHost) Resume(ctx context.Context, token bridge.ResumeToken) (*bridge.Session, error) {
	s, err := h.Host.Resume(ctx, token)
	if err == nil {
		s.Memo = nil
	}
	return s, err
}

func TestWaitingClientChangesNodesInLockedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{dialecttest.New(t, dialecttest.Options{})}
		w.Engine.Connects = true
		w.Env.Dev, w.Env.Config = true, dialecttest.Section[dialect.Config]()
		w.Env.Host, w.Env.Store = otherNodeHost{w.Env.Host}, &ticketStore{all: map[bridge.Secret][]byte{}}
		w.Open(dialect.New())
		defer w.Close()
		mo := w.guest("Mo")
		mo.do(bridge.SetWaitingRoom{On: true})
		ann := w.join("ann").resumeAfter(func() { mo.do(bridge.Lock{On: true}) })
		if got := ann.leaveStatus(); got != "STATE_MISMATCH RECONNECT" {
			t.Fatalf("resume on another node: got %q, want STATE_MISMATCH RECONNECT", got)
		}
		w.join("ann")
		if e, _ := last[bridge.Knocked](mo); e.Gone || e.P.Away {
			t.Errorf("the client is not waiting after its full reconnect: %+v", e)
		}
	})
}

func TestRequestAfterFailedOffer(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		ann.send(&livekit.SignalRequest_Offer{Offer: &livekit.SessionDescription{Type: "offer", Sdp: "invalid"}})
		ann.do(&livekit.SignalRequest_Simulate{Simulate: &livekit.SimulateScenario{
			Scenario: &livekit.SimulateScenario_SwitchCandidateProtocol{SwitchCandidateProtocol: livekit.CandidateProtocol_TLS},
		}})
		time.Sleep(time.Second) // virtual time
		if settle(); ann.leaveStatus() != "STATE_MISMATCH RECONNECT" {
			t.Errorf("leave: %q, want STATE_MISMATCH RECONNECT", ann.leaveStatus())
		}
		join := lastReceived(w.join("ann"), (*livekit.SignalResponse).GetJoin)
		if join.GetClientConfiguration().GetForceRelay() != livekit.ClientConfigSetting_ENABLED {
			t.Error("the request after the failed offer was lost")
		}
	})
}

func TestNoResumeAfterFailedOffer(t *testing.T) {
	for _, closes := range []bool{true, false} {
		inBubble(t, func(w *world) {
			ann := w.join("ann")
			ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
			ann.do(offer("audio 0 mic"))
			ann.send(&livekit.SignalRequest_Offer{Offer: &livekit.SessionDescription{Type: "offer", Sdp: "invalid"}})
			time.Sleep(10 * time.Millisecond) // virtual time
			if closes {
				ann.ws.Close()
				settle()
			}
			resumed := w.connect("ann", "/rtc?reconnect=1&sid="+ann.participantNamed("ANN").GetSid(), token(t, "ann"))
			time.Sleep(200 * time.Millisecond) // virtual time
			settle()
			accepted := lastReceived(resumed, (*livekit.SignalResponse).GetReconnect) != nil
			if accepted || resumed.leaveStatus() != "STATE_MISMATCH RECONNECT" {
				t.Errorf("old connection closed %t: resume accepted %t, leave %q", closes, accepted, resumed.leaveStatus())
			}
		})
	}
}
