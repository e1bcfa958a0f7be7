package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/gorilla/websocket"
)

// bidi is a WebDriver BiDi connection; see https://www.w3.org/TR/webdriver-bidi.
type bidi struct {
	conn *websocket.Conn

	mu      sync.Mutex // also serializes writes
	last    int
	waiting map[int]chan<- reply
	pages   map[string]*console // by browsing context
	over    error
}

// reply is a message from the browser: a command's response or an event.
type reply struct {
	ID             int
	Type           string
	Result         json.RawMessage
	Error, Message string
	Method         string
	Params         struct {
		Type, Level, Text string
		Source            struct{ Context string }
	}
}

func dialBiDi(ctx context.Context, url string) (*bidi, error) {
	conn, resp, err := websocket.DefaultDialer.DialContext(ctx, url, nil)
	if err != nil {
		return nil, err
	}
	resp.Body.Close()
	b := &bidi{conn: conn, waiting: map[int]chan<- reply{}, pages: map[string]*console{}}
	go b.read()
	return b, errors.Join(
		b.call(ctx, "session.new", params{"capabilities": params{"alwaysMatch": params{"acceptInsecureCerts": true}}}, nil), // tests use self-signed certificates
		b.call(ctx, "session.subscribe", params{"events": []string{"log.entryAdded"}}, nil),
	)
}

// read handles messages until the connection closes.
func (b *bidi) read() {
	for {
		var r reply
		err := b.conn.ReadJSON(&r)
		b.mu.Lock()
		switch {
		case err != nil:
			b.over = err
			for _, w := range b.waiting {
				close(w)
			}
			b.mu.Unlock()
			return
		case r.Type == "event":
			if c := b.pages[r.Params.Source.Context]; c != nil {
				c.logged(r.Params.Type, r.Params.Level, r.Params.Text)
			}
		case b.waiting[r.ID] != nil:
			b.waiting[r.ID] <- r // buffered, so this cannot block
			delete(b.waiting, r.ID)
		}
		b.mu.Unlock()
	}
}

// logged records a console message or an uncaught error of a page.
func (c *console) logged(sort, level, text string) {
	// Firefox reports a failed WebSocket or peer connection as a script's error.
	isNetwork := strings.Contains(text, " ws://") || strings.Contains(text, " wss://") || strings.HasPrefix(text, "WebRTC: ICE failed")
	if sort == "javascript" && level == "error" && !isNetwork {
		c.throw(text)
		return
	}
	c.linef("log %s: %s", level, text)
}

// listen directs a tab's console output to c.
func (b *bidi) listen(tab string, c *console) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pages[tab] = c
}

// call sends a command and waits for its result.
func (b *bidi) call(ctx context.Context, method string, p params, result any) error {
	got := make(chan reply, 1)
	b.mu.Lock()
	b.last++
	id, err := b.last, b.over
	if err == nil {
		err = b.conn.WriteJSON(params{"id": id, "method": method, "params": p})
	}
	if err == nil {
		b.waiting[id] = got
	}
	b.mu.Unlock()
	if err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	select {
	case r, alive := <-got:
		switch {
		case !alive:
			return fmt.Errorf("%s: the connection to the browser closed", method)
		case r.Type == "error":
			return fmt.Errorf("%s: %s: %s", method, r.Error, r.Message)
		case result == nil:
			return nil
		}
		return json.Unmarshal(r.Result, result)
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", method, ctx.Err())
	}
}
