package replay

import (
	"testing"
	"time"

	"dragoman/dialects/transcript"
)

func TestRecordedSpreedAnswerMayDeclineTheUpload(t *testing.T) {
	answer := func(sdp any) any { return map[string]any{"Data": map[string]any{"Answer": map[string]any{"sdp": sdp}}} }
	pattern := answer(transcript.MatcherOf("$sdp", map[string]any{"audio": "sendrecv"}))
	for direction, want := range map[string]int{"sendonly": 0, "recvonly": 1, "inactive": 1} {
		sdp := transcript.Wish{Type: "offer", Audio: direction}.Offer()
		diffs := transcript.Match(pattern, answer(sdp), nil, time.Now())
		if n := len(ignoreUploadChoice(&transcript.Step{}, diffs)); n != 1 {
			t.Errorf("%s: a handwritten step has %d differences", direction, n)
		}
		if got := ignoreUploadChoice(&transcript.Step{T: 1}, diffs); len(got) != want {
			t.Errorf("%s: a recorded step has the differences %v", direction, got)
		}
	}
}
