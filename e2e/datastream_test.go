//go:build !race || long

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/cluster/livekit/guest"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/mediatest"
)

// TestDataToSlowReceiver sends a file and a burst of chat messages with LiveKit's Go SDK, over a
// downlink of 8 Mbit/s. The file is larger than the receiver's buffers, so it only arrives if the
// sender is paused. The room runs on the node of the client that joins first.
func TestDataToSlowReceiver(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes int
		order []string
	}{
		"one node":        {1, []string{"sender", "receiver"}},
		"remote receiver": {2, []string{"sender", "receiver"}},
		"remote sender":   {2, []string{"receiver", "sender"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
			defer cancel()
			nodes, clients := startSlowNodes(t, c.nodes), map[string]*guest.Client{}
			for i, identity := range c.order {
				addr, path := nodes[i%c.nodes].Place("livekit")
				door := guest.Door{URL: "ws://" + addr + path, Key: "devkey", Secret: "secret"}
				client, err := door.Dial(ctx, "files", identity, guest.JoinOptions{})
				if err != nil {
					t.Fatal(err)
				}
				defer client.Leave()
				clients[identity] = client
			}
			sendFile(ctx, t, clients["sender"], clients["receiver"])
			sendChatBurst(ctx, t, clients["sender"], clients["receiver"])
		})
	}
}

// startSlowNodes starts nodes whose clients receive through a rate-limited proxy.
func startSlowNodes(t *testing.T, size int) (nodes []*node.Node) {
	t.Helper()
	var proxies []*mediatest.Proxy
	edit := func(c *config.Config) {
		p, err := mediatest.NewProxy()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = p.Close() })
		p.Set(mediatest.Loss{Rate: 8_000_000})
		proxies = append(proxies, p)
		c.Media.TCP, c.Media.Advertise = "", []string{p.Addr().String()}
		c.Limits.DataBuffer, c.Limits.DataStall = 3<<20, testkit.Timeout
	}
	if size == 1 {
		nodes = append(nodes, node.Start(t, node.Options{Config: edit}))
	} else {
		nodes = node.Cluster(t, size, edit)
	}
	for i, n := range nodes {
		proxies[i].Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(n.Ports().UDP)))
	}
	return nodes
}

func sendFile(ctx context.Context, t *testing.T, sender, receiver *guest.Client) {
	t.Helper()
	file, received := make([]byte, 5<<20), make(chan []byte, 1)
	rand.Read(file)
	err := receiver.Room.RegisterByteStreamHandler("file", func(r *lksdk.ByteStreamReader, _ string) { received <- r.ReadAll() })
	if err != nil {
		t.Fatal(err)
	}
	w := sender.Room.LocalParticipant.StreamBytes(lksdk.StreamBytesOptions{Topic: "file"})
	done := w.Close
	w.Write(file, &done)
	select {
	case got := <-received:
		if !bytes.Equal(got, file) {
			t.Fatalf("received %d bytes that differ from the %d sent", len(got), len(file))
		}
	case <-ctx.Done():
		t.Fatal("the file did not arrive")
	}
}

func sendChatBurst(ctx context.Context, t *testing.T, sender, receiver *guest.Client) {
	t.Helper()
	const count = 24
	for i := range count {
		sender.Say(fmt.Sprint(i, strings.Repeat("x", 60_000)))
	}
	said := guest.Told{What: guest.Said}
	if receiver.Wait(ctx, "all messages", func() bool { return receiver.Times(said) == count }) != nil {
		t.Errorf("received %d of %d chat messages", receiver.Times(said), count)
	}
}
