package livekit

import (
	"context"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Topics of a simulated speaker update. They have no payload.
const (
	topicSpeaking = Name + "/speaking"
	topicSilent   = Name + "/silent"
)

// resumeFault is a simulated failure of the client's next resume.
type resumeFault uint8

const (
	noFault resumeFault = iota
	closeBeforeResponse
	closeAfterResponse
)

// simulation is the state of the scenarios that a client has requested.
type simulation struct {
	fault      resumeFault
	stopSpeech func() // cancels the end of a simulated speaker update; may be nil
}

// errSimulatedClose closes the WebSocket without a leave message, so that the client tries to resume.
func errSimulatedClose() error {
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "simulated failure"}
}

// onSimulate runs a failure scenario with which SDKs and applications test their recovery (PROTOCOL.md 6).
func (ms *membership) onSimulate(ctx context.Context, q *livekit.SimulateScenario) error {
	if !ms.handler.server.env.Dev {
		return ms.handler.reportFailure(bridge.Errorf(bridge.Forbidden, "simulate is available only in development mode"))
	}
	switch s := q.GetScenario().(type) {
	case *livekit.SimulateScenario_SpeakerUpdate:
		return ms.simulateSpeech(ctx, time.Duration(s.SpeakerUpdate)*time.Second)
	case *livekit.SimulateScenario_NodeFailure, *livekit.SimulateScenario_Migration:
		ms.handler.ended = true
		return errSimulatedClose()
	case *livekit.SimulateScenario_SwitchCandidateProtocol:
		return ms.simulateCandidateProtocol(s.SwitchCandidateProtocol)
	case *livekit.SimulateScenario_ServerLeave:
		return ms.handler.disconnect(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_DISCONNECT)
	case *livekit.SimulateScenario_LeaveRequestFullReconnect:
		return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	case *livekit.SimulateScenario_DisconnectSignalOnResume:
		ms.simulated.fault = closeAfterResponse
	case *livekit.SimulateScenario_DisconnectSignalOnResumeNoMessages:
		ms.simulated.fault = closeBeforeResponse
	default:
		return ms.handler.reportFailure(bridge.Errorf(bridge.NotSupported, "this simulate scenario is not supported"))
	}
	return nil
}

// simulateSpeech shows the client as an active speaker to all LiveKit clients.
func (ms *membership) simulateSpeech(ctx context.Context, length time.Duration) error {
	announce := func(ctx context.Context, topic string) error {
		if err := ms.session.Do(ctx, bridge.Send{Topic: topic}); err != nil {
			return ms.handler.reportFailure(err)
		}
		return ms.handler.sendTalking(ms.me, topic == topicSpeaking)
	}
	if ms.simulated.stopSpeech != nil {
		ms.simulated.stopSpeech()
	}
	ms.simulated.stopSpeech = ms.handler.conn.After(length, func(ctx context.Context) error { return announce(ctx, topicSilent) })
	return announce(ctx, topicSpeaking)
}

// resumeWithFault resumes the session, or fails once in the way that the client has requested.
func (ms *membership) resumeWithFault(ctx context.Context) error {
	fault := ms.simulated.fault
	ms.simulated = simulation{}
	if fault == closeBeforeResponse {
		return errSimulatedClose()
	}
	if err := ms.resume(ctx); err != nil || fault == noFault {
		return err
	}
	return errSimulatedClose()
}
