package media

import (
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
)

func TestRoundTripOfAReport(t *testing.T) {
	sent := time.Unix(1_800_000_000, 0)
	report := rtcp.ReceptionReport{LastSenderReport: uint32(forward.NTPTime(sent) >> 16), Delay: 1 << 15} // held for half a second
	if got, ok := forward.RoundTrip(report.LastSenderReport, report.Delay, sent.Add(625*time.Millisecond)); !ok || got != 125*time.Millisecond {
		t.Errorf("%s, %t", got, ok)
	}
	for _, r := range []rtcp.ReceptionReport{{}, report} {
		if got, ok := forward.RoundTrip(r.LastSenderReport, r.Delay, sent.Add(time.Hour)); ok {
			t.Errorf("%s from a report without a recent sender report", got)
		}
	}
}
