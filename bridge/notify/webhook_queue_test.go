package notify

import (
	"log/slog"
	"strings"
	"testing"
)

func TestFullWebhookQueueNamesItsKey(t *testing.T) {
	var log strings.Builder
	w := NewWebhooks([]Webhook{{Queue: 3}}, slog.New(slog.NewTextHandler(&log, nil)))
	w.Close() // nothing leaves the queue
	for range 5 {
		w.Send("team", "joined", nil, false)
	}
	if lost := w.Stats().Lost; lost != 2 || strings.Count(log.String(), "webhooks[].queue") != 1 {
		t.Errorf("%d events are lost, want 2 and one line in the log:\n%s", lost, &log)
	}
}
