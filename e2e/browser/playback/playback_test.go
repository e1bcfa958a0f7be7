package playback

import "testing"

func TestMeasure(t *testing.T) {
	snapshot := func(seconds float64) Snapshot {
		at, samples := 1000*seconds, 48000*seconds
		return Snapshot{
			{ID: "placeholder", Type: "inbound-rtp", Kind: "video", Timestamp: at, FrameWidth: 16},
			{ID: "camera", Type: "inbound-rtp", Kind: "video", Timestamp: at, FrameWidth: 320, FramesDecoded: 15 * seconds, BytesReceived: 50_000 * seconds},
			{
				ID: "microphone", Type: "inbound-rtp", Kind: "audio", Timestamp: at, BytesReceived: 4000 * seconds,
				TotalSamplesReceived: samples, ConcealedSamples: samples / 100, JitterBufferEmittedCount: samples, JitterBufferDelay: samples / 10,
			},
		}
	}
	r := snapshot(15).Measure(snapshot(5), 1, 1)
	if got, want := r.String(), "15.0\t320\t432\t1.0\t0.10"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if r.CheckAudio() != nil || r.CheckVideo(320) != nil || r.CheckVideo(640) == nil {
		t.Errorf("%v must pass up to a width of 320", r)
	}
	if r := snapshot(15).Measure(snapshot(5), 2, 3); r.CheckAudio() == nil || r.CheckVideo(0) == nil {
		t.Errorf("%v passes without a sender's streams", r)
	}
}
