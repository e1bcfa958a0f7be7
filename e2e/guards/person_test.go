package guards

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
)

// person is a user with a modified client, which sends any request regardless of the server's responses.
type person struct {
	s           *fixture
	name        string // display name and account name
	guest       bool   // without an account, where the dialect has guests
	secret      string // the room password to send; empty for none
	moderator   bool   // joins as a moderator, in dialects that decide this at join time
	receiveOnly bool   // joins receive-only, in dialects that support it
	vars        map[string]string
	maker       *person // the creator of the requested resource; may be nil
	media       *person // the second connection of OpenTalk 2.8; may be nil

	mu       sync.Mutex
	ws       *websocket.Conn
	received []string // all frames and HTTP responses, oldest first
	since    int      // number of entries received before the rule was applied
	ended    bool     // closed by the server
}

func newPerson(s *fixture, name string) *person {
	return &person{s: s, name: name, vars: map[string]string{}}
}

// clientPassword is the password of every login.
const clientPassword = "pass"

// settle is how long the server may batch its notifications.
const settle = 400 * time.Millisecond

// waitIdle waits until all effects of earlier requests have happened.
func waitIdle() {
	synctest.Wait()
	time.Sleep(settle) // virtual time
	synctest.Wait()
}

// dial opens a WebSocket under the dialect's prefix, replacing the previous one. It reports whether the server
// accepted it.
func (p *person) dial(path string, header http.Header) bool {
	p.hangUp()
	d := websocket.Dialer{NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return p.s.node.world.Dial(ctx)
	}}
	if v := header.Values("Sec-WebSocket-Protocol"); len(v) > 0 {
		d.Subprotocols = v
		header = header.Clone()
		header.Del("Sec-WebSocket-Protocol")
	}
	ws, resp, err := d.Dial("ws://dragoman.test/"+p.s.table.name+path, header)
	if resp != nil {
		resp.Body.Close()
	}
	if err != nil {
		return false
	}
	p.mu.Lock()
	p.ws, p.ended = ws, false
	p.mu.Unlock()
	go func() {
		for {
			_, data, err := ws.ReadMessage()
			if err != nil {
				p.mu.Lock()
				p.ended = p.ws == ws
				p.mu.Unlock()
				return
			}
			p.handleFrame(ws, string(data))
		}
	}()
	waitIdle()
	return true
}

// handleFrame stores a frame and sends the automatic replies of a real client.
func (p *person) handleFrame(ws *websocket.Conn, frame string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.received = append(p.received, frame)
	if react := p.s.table.react; react != nil {
		for _, text := range react(p, frame) {
			_ = ws.WriteMessage(websocket.TextMessage, []byte(text)) // fails after a kick
		}
	}
}

// closedByServer reports whether the server has closed the connection.
func (p *person) closedByServer() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ended
}

func (p *person) hangUp() {
	if p.media != nil {
		p.media.hangUp()
	}
	p.mu.Lock()
	ws := p.ws
	p.ws = nil
	p.mu.Unlock()
	if ws != nil {
		ws.Close()
		waitIdle()
	}
}

// send sends a frame, after replacing each $name with the client's variable.
func (p *person) send(text string) {
	p.mu.Lock()
	if p.ws != nil {
		_ = p.ws.WriteMessage(websocket.TextMessage, []byte(p.fill(text))) // fails after a kick
	}
	p.mu.Unlock()
	waitIdle()
}

var variable = regexp.MustCompile(`\$[a-z_]+`)

func (p *person) fill(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string { return p.vars[name[1:]] })
}

// request sends an HTTP request with a JSON body and returns the status. login is the Authorization header.
func (p *person) request(request, login, body string) int {
	header := http.Header{}
	if login != "" {
		header.Set("Authorization", login)
	}
	return p.requestWithHeader(header, request, body)
}

func (p *person) requestWithHeader(header http.Header, request, body string) int {
	method, path, _ := strings.Cut(p.fill(request), " ")
	req, err := http.NewRequest(method, "http://dragoman.test/"+p.s.table.name+path, strings.NewReader(p.fill(body)))
	if err != nil {
		p.s.node.t.Fatal(err)
	}
	req.Header = header
	if body != "" && header.Get("Content-Type") == "" {
		req.Header.Set("Content-Type", "application/json")
	}
	tr := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return p.s.node.world.Dial(ctx)
	}}
	resp, err := tr.RoundTrip(req)
	if err != nil {
		p.s.node.t.Errorf("%s: %v", request, err)
		return 0
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		p.s.node.t.Errorf("%s: %v", request, err)
	}
	p.mu.Lock()
	p.received = append(p.received, string(text))
	p.mu.Unlock()
	waitIdle()
	return resp.StatusCode
}

// await calls do and waits for a text, like a client that works step by step. It gives up silently, because the
// request may have been refused.
func (p *person) await(text string, do func()) {
	p.mu.Lock()
	from := len(p.received)
	p.mu.Unlock()
	do()
	for range 5 {
		p.mu.Lock()
		come := strings.Contains(strings.Join(p.received[from:], ""), text)
		p.mu.Unlock()
		if come {
			return
		}
		waitIdle()
	}
}

// mark makes learned ignore everything received so far.
func (p *person) mark() {
	if p.media != nil {
		p.media.mark()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.since = len(p.received)
}

// learned reports whether a text has been received since the rule was applied.
func (p *person) learned(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.received[p.since:] {
		if strings.Contains(f, text) {
			return true
		}
	}
	return p.media != nil && p.media.learned(text)
}

// capture stores the first group of the expression's latest match in a variable.
func (p *person) capture(name, expression string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	re := regexp.MustCompile(expression)
	for i := len(p.received) - 1; i >= 0; i-- {
		if m := re.FindStringSubmatch(p.received[i]); m != nil {
			p.vars[name] = m[1]
			return true
		}
	}
	return false
}

// recentFrames returns the latest frames for a failure message, in verbose mode only.
func (p *person) recentFrames() string {
	if !testing.Verbose() {
		return ""
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var b strings.Builder
	for _, f := range p.received[max(0, len(p.received)-6):] {
		fmt.Fprintf(&b, "\n    < %.300s", f)
	}
	return b.String()
}

// answer returns the SDP answer to an offer, as a JSON string without its quotes.
func answer(offer string) string {
	var text string
	if json.Unmarshal([]byte(`"`+offer+`"`), &text) != nil {
		return ""
	}
	sdp, err := transcript.Wish{Type: "answer"}.Answer(text)
	if err != nil {
		return ""
	}
	return quoted(sdp)
}

// offer returns an SDP offer for audio and video in the given direction.
func offer(direction string) string {
	return quoted(transcript.Wish{Type: "offer", Audio: direction, Video: direction}.Offer())
}

// callOffer returns an SDP offer with audio and video in both directions and a data channel.
func callOffer() string {
	return transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv", Application: "yes"}.Offer()
}

func quoted(text string) string {
	b, err := json.Marshal(text)
	if err != nil {
		return ""
	}
	return string(b[1 : len(b)-1])
}
