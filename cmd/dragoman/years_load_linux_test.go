//go:build long && !race

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	k3k "dragoman/dialects/k3k/client"
)

// siteLoad is a guest who joins and a host who creates rooms, each ten times a second.
type siteLoad struct {
	addr, cookie, invite string

	turn    sync.RWMutex // held for reading during each attempt
	mu      sync.Mutex
	longest time.Duration
	failed  error // the first
}

func startLoad(n *installation, cookie string) (l *siteLoad, stop func()) {
	l = &siteLoad{addr: n.ports.HTTP, cookie: cookie}
	var place k3k.Place
	n.check(k3k.REST{Base: "http://" + l.addr + "/k3k", HTTP: oneShot}.Do(n.Context(), http.MethodPost, "/names", map[string]string{"name": "hall"}, &place))
	l.invite = place.Invite
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for _, attempt := range []func(http.Header) error{l.join, l.createRoom} {
		clients.Go(func() {
			for i, pace := 0, time.Tick(100*time.Millisecond); ctx.Err() == nil; i++ {
				l.turn.RLock()
				start := time.Now()
				err := attempt(http.Header{"X-Forwarded-For": {fmt.Sprintf("198.18.%d.%d", i>>8&0xff, i&0xff)}})
				l.mu.Lock()
				if l.longest = max(l.longest, time.Since(start)); l.failed == nil {
					l.failed = err
				}
				l.mu.Unlock()
				l.turn.RUnlock()
				<-pace
			}
		})
	}
	stop = func() { cancel(); clients.Wait() }
	n.Cleanup(stop)
	return l, stop
}

// take waits for the running attempts, and returns the longest one and the first failure since its last call.
func (l *siteLoad) take() (longest time.Duration, failed error) {
	l.turn.Lock()
	defer l.turn.Unlock()
	longest, failed, l.longest, l.failed = l.longest, l.failed, 0, nil
	return longest, failed
}

// headerTransport adds its header to each request.
type headerTransport http.Header

func (h headerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	maps.Copy(r.Header, h)
	return oneShot.Transport.RoundTrip(r)
}

// join uses k3k, whose ticket is a write to the store.
func (l *siteLoad) join(header http.Header) error {
	rest := k3k.REST{Base: "http://" + l.addr + "/k3k", HTTP: &http.Client{Transport: headerTransport(header), Timeout: time.Minute}}
	pass, err := rest.StartInvited(context.Background(), l.invite, "", "")
	if err != nil {
		return fmt.Errorf("join: %w", err)
	}
	dialer := websocket.Dialer{Subprotocols: []string{"ticket#" + pass.Ticket, "k3k-signaling-json-v1.0"}}
	ws, _, err := dialer.Dial("ws://"+l.addr+"/k3k/signaling", header)
	if err != nil {
		return fmt.Errorf("join: %w", err)
	}
	defer ws.Close()
	ws.SetReadDeadline(time.Now().Add(time.Minute))
	ws.WriteMessage(websocket.TextMessage, []byte(`{"namespace":"control","payload":{"action":"join","display_name":"Guest"}}`))
	if _, message, err := ws.ReadMessage(); !strings.Contains(string(message), "join_success") {
		return errors.Join(fmt.Errorf("join: %s", message), err)
	}
	return ws.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
}

// createRoom deletes the room again, because the number of a host's rooms is limited.
func (l *siteLoad) createRoom(header http.Header) error {
	header.Set("Cookie", l.cookie)
	header.Set("Content-Type", "application/json")
	client := http.Client{Transport: headerTransport(header), Timeout: time.Minute}
	send := func(method, path, body string) (stepResult, error) {
		q, _ := http.NewRequest(method, "http://"+l.addr+"/lobby/home/api/rooms"+path, strings.NewReader(body))
		resp, err := client.Do(q)
		if err != nil {
			return stepResult{}, err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if resp.StatusCode/100 != 2 {
			err = fmt.Errorf("%s room: %s: %s", method, resp.Status, text)
		}
		return stepResult{text: string(text)}, err
	}
	created, err := send(http.MethodPost, "", `{"title": "New"}`)
	if err == nil {
		_, err = send(http.MethodDelete, "/"+created.get("room"), "")
	}
	return err
}

// readPeakMemory returns a process's peak resident size in MiB, or 0 if it has ended. The figure of wait4 would include
// the test's own memory.
func readPeakMemory(pid int) (size int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, value, _ := strings.Cut(string(status), "VmHWM:")
	fmt.Sscan(value, &size)
	return size >> 10
}
