package livekit_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"dragoman/dialects"
	dialect "dragoman/dialects/livekit"
)

// Package e2e/webhooks tests the events.
func TestWebhookSettings(t *testing.T) {
	for want, hook := range map[string]dialect.Webhook{
		"webhooks[0].url":       {URL: "app.example.org"},
		"webhooks[0].queue":     {URL: "https://app.example.org", Queue: -1},
		"webhooks[0].retry_for": {URL: "https://app.example.org", RetryFor: -1},
		"webhooks[0].key":       {URL: "https://app.example.org", Key: "other"},
	} {
		err := dialect.New().Mount(http.NewServeMux(), dialects.Env{Dev: true, Log: slog.New(slog.DiscardHandler), Config: func(c any) error {
			c.(*dialect.Config).Webhooks = []dialect.Webhook{hook}
			return nil
		}})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v: %v, want %s", hook, err, want)
		}
	}
}
