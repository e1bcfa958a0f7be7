//go:build long

package dialin

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

func TestHistoryOfACall(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls})
	operator, number := openRoom(t, n)
	phone := startSoftphone(t, 440, "<sip:a@127.0.0.1>;audio_codecs=PCMU")
	phone.dial("sip:" + number.ID + "@" + n.Ports().SIP)
	phone.press(number.PIN)
	<-time.After(4 * bridge.MeasureInterval)
	phone.enter("/hangup\n")
	var page admin.HistoryPage
	await(t, "the call has one record, which has ended", func() bool {
		page, _ = operator.SearchHistory(t.Context(), admin.HistorySearch{})
		return len(page.Records) == 1 && page.Records[0].End == history.EndLeft
	})
	m, err := operator.HistoryMeeting(t.Context(), page.Records[0].ID.String())
	must(t, err)
	r := m.Participants[0].Records[0]
	if s := r.Series.Samples[2]; r.Room != room || !strings.HasPrefix(r.Client, "baresip") || r.Transport != history.TransportUDP || s.UpKbps < 50 || s.DownKbps < 50 || s.RoundTrip == 0 ||
		r.Impaired[history.CauseNotHeard]+r.Impaired[history.CauseNotHearing] > 0 {
		t.Errorf("%+v", r)
	}
}
