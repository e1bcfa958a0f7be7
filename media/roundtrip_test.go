package media

import (
	"testing"
	"time"

	"github.com/pion/rtcp"
)

func TestRoundTripOfAReport(t *testing.T) {
	sent := time.Unix(1_800_000_000, 0)
	report := rtcp.ReceptionReport{LastSenderReport: uint32(ntpTime(sent) >> 16), Delay: 1 << 15} // held for half a second
	if got, ok := roundTrip(report, sent.Add(625*time.Millisecond)); !ok || got != 125*time.Millisecond {
		t.Errorf("%s, %t", got, ok)
	}
	for _, r := range []rtcp.ReceptionReport{{}, report} {
		if got, ok := roundTrip(r, sent.Add(time.Hour)); ok {
			t.Errorf("%s from a report without a recent sender report", got)
		}
	}
}
