//go:build long && !race

package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
)

// The clients of BenchmarkLecture have their pages' retries and timeouts. Unlike those of e2e/driver, they have no media
// and no log, and skip most frames undecoded, so that a thousand of them leave CPU time for the nodes.

const (
	lectureRoom = "lecture"
	viewTimeout = 20 * time.Second
)

type document = map[string]any

// attendeeApp is the part of a client that depends on its dialect.
type attendeeApp interface {
	// connect opens the WebSocket, and sends the request to join.
	connect(ctx context.Context) error
	receive(frame []byte)
	retryDelay(failures int) time.Duration
	// act takes a step, if the page has a control for it.
	act(step, poll string)
}

// attendee is a client with its own address.
type attendee struct {
	attendeeApp
	name, server string
	dialer       net.Dialer
	conn         atomic.Pointer[websocket.Conn]
	writing      sync.Mutex

	inside, left atomic.Bool
	confirmed    atomic.Bool // the server has handled the frames before the latest ping
	attempts     atomic.Int64
	received     atomic.Int64 // bytes
}

func newAttendee(number int, n *node) *attendee {
	a := &attendee{name: fmt.Sprint("Student ", number), server: n.ports.HTTP}
	a.dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 1, byte(number/250), byte(1+number%250))}
	switch number % 10 {
	case 1, 4, 7:
		a.attendeeApp = &openTalkAttendee{attendee: a}
	case 2:
		a.attendeeApp = &spreedAttendee{attendee: a}
	default:
		a.attendeeApp = &viewAttendee{attendee: a}
	}
	return a
}

func (a *attendee) run(ctx context.Context) {
	for failures := 0; !a.left.Load(); failures++ {
		a.attempts.Add(1)
		if a.connect(ctx) == nil {
			a.read(ctx, a.conn.Load())
		}
		if a.inside.Swap(false) {
			failures = 0
		}
		if !bridge.Sleep(ctx, a.retryDelay(failures)) || ctx.Err() != nil {
			return
		}
	}
}

func (a *attendee) dial(ctx context.Context, path string, protocols ...string) error {
	d := websocket.Dialer{NetDialContext: a.dialer.DialContext, Subprotocols: protocols, ReadBufferSize: 32 << 10}
	header := http.Header{"Origin": {"http://" + a.server}, "Cookie": {"spreed-attendance=" + a.browserKey()}}
	conn, _, err := d.DialContext(ctx, "ws://"+a.server+path, header)
	if err != nil {
		return err
	}
	conn.SetPongHandler(func(string) error {
		a.confirmed.Store(true)
		return nil
	})
	a.conn.Store(conn)
	return nil
}

func (a *attendee) browserKey() string { return fmt.Sprintf("%026X", a.name) }

func (a *attendee) read(ctx context.Context, conn *websocket.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var frame bytes.Buffer
	for {
		_, r, err := conn.NextReader()
		if err != nil {
			return
		}
		frame.Reset()
		if _, err := frame.ReadFrom(r); err == nil {
			a.received.Add(int64(frame.Len()))
			a.receive(frame.Bytes())
		}
	}
}

func (a *attendee) send(frame document) {
	a.writing.Lock()
	defer a.writing.Unlock()
	_ = a.conn.Load().WriteJSON(frame) // read notices a lost connection
}

func (a *attendee) sendControl(kind int, data []byte) {
	_ = a.conn.Load().WriteControl(kind, data, time.Time{}) // as in send
}

func (a *attendee) hangUp() {
	a.sendControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
}

// findValue returns the string after the first occurrence of a key.
func findValue(frame []byte, key string) string {
	_, rest, _ := bytes.Cut(frame, []byte(`"`+key+`":"`))
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(value)
}

type viewAttendee struct {
	*attendee
	room    string // empty: lectureRoom
	receipt string
	moved   atomic.Bool
	watch   func(kind string, frame []byte) // nil for a lecture's guest
	pending atomic.Int64                    // requests without a result
}

func (v *viewAttendee) connect(ctx context.Context) error {
	if err := v.dial(ctx, "/lobby/meeting?polls&heartbeat&ownroom"); err != nil {
		return err
	}
	v.pending.Store(0)
	v.request("join", document{
		"room": cmp.Or(v.room, lectureRoom), "name": v.name, "key": v.browserKey(), "visit": v.browserKey(), "create": v.watch != nil,
		"again": v.receipt != "", "receipt": v.receipt,
	})
	return nil
}

// request closes the connection unless the result arrives within viewTimeout of the first unanswered request, as in 0.8.0.
func (v *viewAttendee) request(kind string, fields document) {
	if v.pending.Add(1) == 1 {
		v.conn.Load().SetReadDeadline(time.Now().Add(viewTimeout))
	}
	frame := document{"type": kind}
	maps.Copy(frame, fields)
	v.send(frame)
}

func (v *viewAttendee) receive(frame []byte) {
	kind := findValue(frame, "type")
	if v.watch != nil {
		v.watch(kind, frame)
	}
	switch kind {
	case "snapshot":
		v.inside.Store(true)
	case "moved":
		v.moved.Store(true)
	case "receipt":
		v.receipt = findValue(frame, "data")
	case "result":
		if v.pending.Add(-1) == 0 {
			v.conn.Load().SetReadDeadline(time.Time{})
		}
		if findValue(frame, "error") != "" && !v.inside.Load() {
			v.conn.Load().Close()
		}
	}
}

func (*viewAttendee) retryDelay(failures int) time.Duration {
	delay := min(250*time.Millisecond<<min(failures, 3), 2*time.Second)
	return delay + rand.N(delay)
}

func (v *viewAttendee) act(step, poll string) {
	fields := document{"on": true}
	if step == "vote" {
		fields = document{"activity": poll, "chosen": []int{0}}
	}
	v.request(step, fields)
}

// openTalkAttendee follows OpenTalk's frontend 1.22, which reconnects to enter a breakout room.
type openTalkAttendee struct {
	*attendee
	place     client.Place
	pass      client.Pass
	group     string
	switching bool
}

func (o *openTalkAttendee) connect(ctx context.Context) (err error) {
	transport := &http.Transport{DialContext: o.dialer.DialContext}
	defer transport.CloseIdleConnections()
	rest := client.REST{Base: "http://" + o.server + "/k3k", HTTP: &http.Client{Transport: transport}}
	o.switching = false
	if o.place.Room == "" {
		if o.place, err = rest.Named(ctx, lectureRoom); err != nil {
			return err
		}
	}
	body := document{"invite_code": o.place.Invite, "breakout_room": o.group, "resumption": o.pass.Resumption}
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == "" })
	if err := rest.Do(ctx, http.MethodPost, "/rooms/"+o.place.Room+"/start_invited", body, &o.pass); err != nil {
		return err
	}
	if err := o.dial(ctx, "/k3k/signaling", "ticket#"+o.pass.Ticket, client.LaterProtocol); err != nil {
		return err
	}
	o.command("control", document{"action": "join", "display_name": o.name})
	return nil
}

func (o *openTalkAttendee) command(namespace string, payload document) {
	o.send(document{"namespace": namespace, "payload": payload})
}

func (o *openTalkAttendee) receive(frame []byte) {
	switch findValue(frame, "message") {
	case "join_success":
		o.inside.Store(true)
	case "accepted":
		o.command("control", document{"action": "enter_room"})
	case "started", "stopped":
		if findValue(frame, "namespace") == "breakout" {
			o.group, o.switching = findValue(frame, "assignment"), true
			time.AfterFunc(rand.N(stepTime), o.hangUp) // the user ends the countdown
		}
	}
}

func (o *openTalkAttendee) retryDelay(int) time.Duration {
	if o.switching {
		return 0
	}
	return 5 * time.Second
}

func (o *openTalkAttendee) act(step, poll string) {
	switch step {
	case "consent":
		o.command("recording", document{"action": "set_consent", "consent": true})
	case "hand":
		o.command("control", document{"action": "raise_hand"})
	case "vote":
		o.command("polls", document{"action": "vote", "poll_id": poll, "choice_id": 0})
	}
}

type spreedAttendee struct {
	*attendee
	token string
}

func (s *spreedAttendee) connect(ctx context.Context) error {
	if err := s.dial(ctx, "/spreed/ws?t="+s.token); err != nil {
		return err
	}
	s.send(document{"Type": "Status", "Status": document{"Type": "Status", "Status": document{"displayName": s.name}}})
	s.send(document{"Type": "Hello", "Iid": "1", "Hello": document{"Version": "0.29.7", "Name": lectureRoom}})
	return nil
}

func (s *spreedAttendee) receive(frame []byte) {
	switch findValue(frame, "Type") {
	case "Self":
		s.token = findValue(frame, "Token")
	case "Welcome":
		s.inside.Store(true)
	}
}

func (*spreedAttendee) retryDelay(failures int) time.Duration {
	return min(time.Duration(200+500*failures)*time.Millisecond, 10*time.Second)
}

func (s *spreedAttendee) act(step, _ string) {
	if line := map[string]string{"consent": "/consent yes", "vote": "/vote 1"}[step]; line != "" {
		s.send(document{"Type": "Chat", "Chat": document{"Type": "Chat", "Chat": document{"Message": line}}})
	}
}

// hostView is what the host's page displays.
type hostView struct {
	mu     sync.Mutex
	lists  map[string]map[string]listed // by the type of their messages, and by ID
	poll   string
	voters int
}

type listed struct {
	ID         string
	Gone, Away bool
}

func (h *hostView) apply(kind string, frame []byte) {
	var m struct {
		Data struct {
			listed
			Voters                       int
			Members, Elsewhere, Knocking []listed
		}
	}
	_ = json.Unmarshal(frame, &m) // other messages have other data
	h.mu.Lock()
	defer h.mu.Unlock()
	switch d := m.Data; kind {
	case "snapshot":
		h.lists = map[string]map[string]listed{}
		for list, all := range map[string][]listed{"member": d.Members, "elsewhere": d.Elsewhere, "knock": d.Knocking} {
			h.lists[list] = map[string]listed{}
			for _, p := range all {
				h.lists[list][p.ID] = p
			}
		}
	case "member", "elsewhere", "knock":
		h.lists[kind][d.ID] = d.listed
	case "poll", "pollStatus":
		h.poll, h.voters = cmp.Or(d.ID, h.poll), max(h.voters, d.Voters)
	}
}

// list returns the IDs of the connected participants in a list.
func (h *hostView) list(name string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.lists[name]
	return slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(id string) bool { return all[id].Gone || all[id].Away })
}

func (h *hostView) readPoll() (id string, voters int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.poll, h.voters
}
