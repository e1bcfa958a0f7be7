//go:build !race || long

package media

import (
	"context"
	"errors"
	"testing"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
)

// connectedRelay returns the two ends of a relay between new engines.
func connectedRelay(ctx context.Context, t testing.TB) (engines [2]*Engine, ends [2]*Relay) {
	t.Helper()
	for i := range ends {
		cfg := Default()
		cfg.UDP, cfg.TCP = "127.0.0.1:0", ""
		e, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { e.Close() })
		if ends[i], err = e.NewRelay(ctx, RelayConfig{Controlling: i == 0}); err != nil {
			t.Fatal(err)
		}
		engines[i] = e
	}
	failed := make(chan error, 1)
	go func() { failed <- ends[1].Connect(ctx, ends[0].Params()) }()
	if err := errors.Join(ends[0].Connect(ctx, ends[1].Params()), <-failed); err != nil {
		t.Fatal(err)
	}
	return engines, ends
}

// A relayed layer is timed by the publisher's sender reports from its first packet on, not by its arrival.
func TestRelayedLayerStartsWithItsTiming(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	engines, ends := connectedRelay(ctx, t)
	id := bridge.NewPublicationID()
	pub, err := engines[0].pubs.acquire(id, bridge.ParticipantID{})
	if err != nil {
		t.Fatal(err)
	}
	f, in := newTestFlow()
	f.client, f.timebase, f.at = true, engines[0].timebase, engines[0].now()
	in.attach(pub, f.at)
	f.receive(96, 1)

	// The callback runs in the loop that reads the relay, before any report that follows the packet.
	reported := make(chan uint32, 1)
	_, err = engines[1].NewOutlet(OutletConfig{Publication: id, Track: bridge.Video, Write: func(*rtp.Header, []byte, uint8, bool) error {
		report, _ := (*(*ends[1].shards[0].ins.Load())[bridge.Video].layers.Load())[0].Report(engines[1].now())
		select {
		case reported <- report.LastReport:
		default:
		}
		return nil
	}})
	if err := errors.Join(err, ends[1].Watch(id)); err != nil {
		t.Fatal(err)
	}
	ssrc, err := ends[1].Receive(id, bridge.Video, "")
	if err := errors.Join(err, ends[0].Send(id, bridge.Video, "", ssrc)); err != nil {
		t.Fatal(err)
	}
	f.receive(96, 2)
	select {
	case last := <-reported:
		if last == 0 {
			t.Error("the first packet arrived before a sender report")
		}
	case <-ctx.Done():
		t.Fatal("no packet was relayed")
	}
}
