package record

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkproto"
)

// After leave, either side may close first, and at any time. The transcript always has the client close.
func TestLiveKitCloseAfterLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewTranscriber("livekit", "t")
		r.Decode(map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}})
		r.Frame(1, dialects.In, []byte(`{"leave":{}}`))
		r.Frame(1, dialects.Out, []byte(`{"leave":{"reason":"CLIENT_INITIATED"}}`))
		advanceTime(10 * time.Second)
		r.closed(1, true, 1000)
		if text := writtenText(t, r); !strings.Contains(text, `"do":"close"`) || strings.Contains(text, "CLIENT_INITIATED") {
			t.Error(text)
		}
	})
}
