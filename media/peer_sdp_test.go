//go:build !race || long

package media_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/synth"
)

func TestSDPDoesNotRaiseACamerasBitrate(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	for name, tt := range map[string]struct {
		options      bridge.PeerOptions
		source       bridge.Source
		noREMB, want bool
	}{
		"default limit":             {},
		"high limit":                {options: bridge.PeerOptions{MaxBitrate: 8_000_000}},
		"low limit":                 {options: bridge.PeerOptions{MaxBitrate: 500_000}, want: true},
		"specified by the protocol": {options: bridge.PeerOptions{BitrateInSDP: true}, want: true},
		"screen":                    {source: bridge.Screen, want: true},
		"client without REMB":       {noREMB: true, want: true},
	} {
		cfg := synth.Config{FewCodecs: true, Sparse: true}
		if tt.noREMB {
			cfg.Munge = strings.NewReplacer("goog-remb", "unknown").Replace
		}
		s, p := newSpreedConn(t, e, newClient(t, cfg), bridge.NewParticipantID(), tt.options)
		must(t, s.Receive(bridge.NewPublicationID(), tt.source))
		if _, answer := clientOffers(ctx, t, s, p); strings.Contains(answer, "\nb=") != tt.want {
			t.Errorf("%s: want b= lines: %t\n%s", name, tt.want, answer)
		}
	}
}
