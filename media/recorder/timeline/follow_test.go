package timeline

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// Talking detection misses quiet speech. Its caption must not move back to the speaker's previous turn.
func TestCaptionAfterSilenceEndsOnArrival(t *testing.T) {
	inMeeting(t, "", func(m *meeting) {
		m.Observe(bridge.Talking{ID: m.ben.ID, On: true})
		m.Observe(bridge.Talking{ID: m.ben.ID})
		wait(transcriptionLag)
		arrival := time.Now()
		m.speak(m.ben, "whispered")
		m.expect("caption Ben: whispered")
		if n := m.stored.add[0]; !n.At.Add(n.Length).Equal(arrival) {
			m.t.Errorf("%+v does not end at %v", n, arrival)
		}
	})
}
