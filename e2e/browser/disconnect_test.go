//go:build long && !race

package browser

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/e2e/node"
)

// Each leave of rtc-node's disconnect is reported as CLIENT_INITIATED, while the node's threads are busy. The client resets a
// few connections before its leave is sent, so a proxy counts the leaves.
func TestCleanDisconnects(t *testing.T) {
	addr := node.Start(t, node.Options{}).Ports().HTTP
	proxy, countLeaves := startLeaveProxy(t, addr)
	door, client := liveKitEndpoint(addr), inNode(t, "Nora")
	var done atomic.Bool
	defer done.Store(true)
	for range runtime.GOMAXPROCS(0) {
		go func() {
			for !done.Load() {
				continue
			}
		}()
	}
	token := func(name string) string {
		text, err := door.Token("r", name, lkguest.JoinOptions{})
		check(t, err)
		return text
	}
	reasons := map[livekit.DisconnectReason]int{}
	for round := range 10 {
		witness, _, err := websocket.DefaultDialer.DialContext(t.Context(), door.URL+"/rtc?access_token="+token("witness"), nil)
		check(t, err)
		var visits string
		for i := range 10 {
			visits += fmt.Sprintf("window.client.visit(%q, %q),", liveKitEndpoint(proxy).URL, token(fmt.Sprint("visitor", round, i)))
		}
		client.run("Promise.all([" + visits + "])")
		for left := 0; left < 10; {
			var m livekit.SignalResponse
			_, data, err := witness.ReadMessage()
			check(t, err, proto.Unmarshal(data, &m))
			for _, p := range m.GetUpdate().GetParticipants() {
				if p.State == livekit.ParticipantInfo_DISCONNECTED {
					reasons[p.DisconnectReason]++
					left++
				}
			}
		}
		check(t, witness.Close())
	}
	if sent := countLeaves(); reasons[livekit.DisconnectReason_CLIENT_INITIATED] != sent || sent < 50 {
		t.Errorf("the reasons for %d leaves are %v", sent, reasons)
	}
}

// startLeaveProxy starts a TCP proxy that passes on all bytes of a client, and then resets the connection to the server.
// countLeaves stops it, and waits for its connections.
func startLeaveProxy(t *testing.T, server string) (addr string, countLeaves func() int) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { l.Close() })
	var leaves atomic.Int64
	var running sync.WaitGroup
	forward := func(client net.Conn) {
		defer client.Close()
		up, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer up.Close()
		up.(*net.TCPConn).SetLinger(0)
		go io.Copy(client, up)
		sent := bufio.NewReader(io.TeeReader(client, up))
		http.ReadRequest(sent)
		for {
			frame, err := ws.ReadFrame(sent) //nolint:staticcheck // it trusts the length of a frame, and the client belongs to the test
			if err != nil {
				return
			}
			var m livekit.SignalRequest
			if frame.Header.OpCode == ws.OpBinary && proto.Unmarshal(ws.UnmaskFrame(frame).Payload, &m) == nil && m.GetLeave() != nil {
				leaves.Add(1)
			}
		}
	}
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			running.Go(func() { forward(client) })
		}
	})
	return l.Addr().String(), func() int {
		l.Close()
		running.Wait()
		return int(leaves.Load())
	}
}
