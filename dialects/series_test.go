package dialects_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
	"dragoman/dialects"
)

// newAdmitter returns a moderator's handler. Each frame names a guest, and is echoed after its admission.
func newAdmitter() *testHandler {
	var session *bridge.Session
	return &testHandler{
		open: func(ctx context.Context, c *dialects.Conn) (err error) {
			session, err = c.Join(ctx, bridge.JoinRequest{Room: "r", Name: "Host", Grant: bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}})
			return err
		},
		frame: func(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
			admit := bridge.Admit{OK: true}
			if err := admit.Target.UnmarshalText(f.Data); err != nil {
				return err
			}
			if err := session.Do(ctx, admit); err != nil {
				return err
			}
			return c.Write(f.Data)
		},
	}
}

// admitAll fills a waiting room, and starts sending a request for each guest.
func (n *node) admitAll(rooms bridge.Host, count int) (host *peer, guests []bridge.ParticipantID) {
	n.env.Host = rooms
	spec := &bridge.Spec{Settings: bridge.Settings{WaitingRoom: true, Default: bridge.Speaker}}
	for i := range count {
		s, err := rooms.Join(n.t.Context(), bridge.JoinRequest{Room: "r", Create: spec, Name: fmt.Sprint("Guest ", i)})
		if err != nil {
			n.t.Fatal(err)
		}
		guests = append(guests, s.At.Self.ID)
	}
	host = n.dialWithoutReading()
	wait(2 * time.Second)
	go func() {
		for _, id := range guests {
			host.send(id.String())
		}
	}()
	return host, guests
}

func TestSeriesSharesWrites(t *testing.T) {
	for name, open := range clustertest.Topologies() {
		inBubble(t, newAdmitter(), func(t *testing.T, n *node) {
			store := &bridgetest.Checkpoints{}
			rooms, err := open(bridge.LocalConfig{Checkpoints: store})
			if err != nil {
				t.Fatal(err)
			}
			defer rooms.Close(t.Context())
			host, guests := n.admitAll(rooms, 200)
			start, before := time.Now(), store.Writes.Load()
			for i, id := range guests {
				if _, response, err := host.ws.ReadMessage(); string(response) != id.String() {
					t.Fatalf("%s: response %d is %q, %v", name, i, response, err)
				}
				if !store.FindAttendance("r", id).Admitted {
					t.Fatalf("%s: response %d precedes the write", name, i)
				}
			}
			if took, writes := time.Since(start), store.Writes.Load()-before; took > time.Second || writes > 3 {
				t.Errorf("%s: %d writes in %s", name, writes, took)
			}
			host.ws.Close()
		})
	}
}

func TestUnconfirmedSeriesGetsNoResponses(t *testing.T) {
	handler := newAdmitter()
	inBubble(t, handler, func(t *testing.T, n *node) {
		rooms, err := clustertest.NewElsewhere(bridge.LocalConfig{Checkpoints: &bridgetest.Checkpoints{}})
		if err != nil {
			t.Fatal(err)
		}
		defer rooms.Close(t.Context())
		host, guests := n.admitAll(rooms, 3)
		wait(bridgetest.WriteTime / 2)
		rooms.Host.Close()
		host.read()
		if handler.frameCount() != len(guests) || len(host.got) > 0 {
			t.Errorf("after %d requests, the client has received %q", handler.frameCount(), host.got)
		}
	})
}
