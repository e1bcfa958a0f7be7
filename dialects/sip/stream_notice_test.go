package sip_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/dialects/sip/siptest"
)

func (w *world) startStream() {
	s, err := w.rooms.Join(w.Context(), bridgetest.StreamRequest("r", bridge.StreamOnly))
	w.must(err)
	w.must(s.Do(w.Context(), bridge.Record{On: true}))
	synctest.Wait()
}

func (w *world) expectStreamed(after time.Duration, want bool) {
	w.Helper()
	time.Sleep(after) // virtual time
	if got := w.look("r").Room.Streams(w.caller()); got != want {
		w.Errorf("streamed = %v, want %v", got, want)
	}
}

func TestCallerIsStreamedAfterTheWholeNotice(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.startStream()
		w.join()
		w.press("0")
		w.expectStreamed(time.Minute, false)
		w.hears("stream", "joined", "muted", "help")
		w.expectStreamed(bridge.StreamDelay-time.Millisecond, false)
		w.expectStreamed(time.Millisecond, true)
		w.press("4")
		w.expectStreamed(0, false)
		w.hears("stream-ask")
		w.press("3")
		w.expectStreamed(0, true)
		w.hears("stream")
		w.do(bridge.Record{On: true})
		w.hears("recording")
		w.do(bridge.StopStreams{})
		w.hears("stream-off")
	})
}

func TestCallerAgreesOnlyToAStreamThatItKnows(t *testing.T) {
	inWorld(t, func(w *world) { w.spec.Consent = bridge.ConsentAsk }, func(w *world) {
		w.do(bridge.Record{On: true})
		w.startStream()
		w.join()
		w.press("3") // during the notice of the recording
		w.hears("consent-yes", "stream-ask")
		w.expectStreamed(time.Minute, false)
		w.do(bridge.StopStreams{})
		w.hears("stream-off")
		w.startStream()
		w.press("3") // during the notice of the stream
		w.hears("consent-yes", "stream")
		w.expectStreamed(bridge.StreamDelay, true)
	})
}

func TestCallerWhoAgreesToALaterRecordingStaysOutOfTheStream(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.startStream()
		w.join()
		w.hears("stream", "joined", "muted", "help")
		w.press("4")
		w.hears("stream-ask")
		w.do(bridge.Record{On: true})
		w.hears("recording", "stream-ask")
		w.do(bridge.Record{})
		w.hears("recording-off")
		w.do(bridge.Record{On: true})
		w.press("3")
		w.hears("consent-yes", "stream-ask")
		w.expectStreamed(time.Minute, false)
		w.press("3")
		w.expectStreamed(0, true)
	})
}

func TestCallerWithoutNoticeIsNotStreamed(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		w.startStream()
		w.phone().Do(200, "INVITE", siptest.Offer("sendonly"))
		w.press(siptest.ID + siptest.PIN + "3")
		w.expectStreamed(time.Minute, false)
	})
}
