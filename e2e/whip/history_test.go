//go:build long

package whip

import (
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// A reload turns the history on while an encoder and a player are connected.
func TestHistoryAfterAReload(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.History.Retention = 0 }})
	encoder := connect(t, n.URL()+"/whip/demo", "")
	connect(t, n.URL()+"/whep/demo", "").await(t, "video", showing(encoder))
	<-time.After(bridge.MeasureInterval)
	before := time.Now().Add(-bridge.MeasureInterval)
	n.Reconfigure(t, func(c *config.Config) { c.History.Retention = 24 * time.Hour })
	operator, ctx := node.Operator(n.Admin()), timeout(t)
	var records []history.Record
	for ; len(records) < 2; <-time.After(100 * time.Millisecond) {
		records = must(operator.SearchHistory(ctx, admin.HistorySearch{}))(t).Records
	}
	for _, p := range must(operator.HistoryMeeting(ctx, records[0].ID.String()))(t).Participants {
		r := p.Records[0]
		s := r.Series.Samples[0]
		if r.Joined.Before(before) || r.Client == "" || r.Transport != history.TransportUDP || s.RoundTrip == 0 || (s.UpKbps > 0) != (p.Name == "Stream") || (s.DownKbps > 0) != (p.Name == "Viewer") {
			t.Errorf("%+v", r)
		}
	}
}
