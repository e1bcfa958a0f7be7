package driver

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/gorilla/websocket"
)

// pageClosed is the type of the last entry of a PageClient's log.
const pageClosed = "closed"

// PageMessage is a frame from the server of the meeting view (dialects/lobby/meeting/README.md).
type PageMessage struct {
	Type string
	Data json.RawMessage
}

// pageData decodes the fields of a message that T has.
func pageData[T any](m PageMessage) (data T) {
	_ = json.Unmarshal(m.Data, &data) // fields of another type stay zero
	return data
}

// pageFields are the parameters of a request.
type pageFields = map[string]any

// PageClient is the WebSocket of the meeting view, with a log of the received messages.
type PageClient struct {
	conn *websocket.Conn
	done chan struct{} // closed when read has returned

	writing sync.Mutex
	lastID  int

	mu    sync.Mutex
	log   []PageMessage
	grown chan struct{} // closed and replaced with each entry
}

// StartPageClient calls handle for each message, before it is logged. An error of handle closes the connection.
func StartPageClient(conn *websocket.Conn, handle func(*PageClient, PageMessage) error) *PageClient {
	c := &PageClient{conn: conn, done: make(chan struct{}), grown: make(chan struct{})}
	go c.read(handle)
	return c
}

func (c *PageClient) read(handle func(*PageClient, PageMessage) error) {
	defer close(c.done)
	for {
		_, frame, err := c.conn.ReadMessage()
		if err == nil && len(frame) == 0 { // a heartbeat
			continue
		}
		var m PageMessage
		if err != nil || json.Unmarshal(frame, &m) != nil || handle(c, m) != nil {
			break
		}
		c.record(m)
	}
	_ = c.conn.Close()
	c.record(PageMessage{Type: pageClosed})
}

func (c *PageClient) record(m PageMessage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.log = append(c.log, m)
	close(c.grown)
	c.grown = make(chan struct{})
}

// Close drops the connection without a close frame.
func (c *PageClient) Close() {
	_ = c.conn.Close()
	<-c.done
}

// Log returns the messages so far.
func (c *PageClient) Log(context.Context) ([]PageMessage, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clip(c.log), nil
}

// Wait returns the first message that matches, or ErrClosed if the connection ends without one.
func (c *PageClient) Wait(ctx context.Context, match func(PageMessage) bool) (PageMessage, error) {
	for next := 0; ; {
		c.mu.Lock()
		log, grown := c.log, c.grown
		c.mu.Unlock()
		for _, m := range log[next:] {
			if match(m) {
				return m, nil
			}
			if m.Type == pageClosed {
				return m, ErrClosed
			}
		}
		next = len(log)
		select {
		case <-grown:
		case <-ctx.Done():
			return PageMessage{}, ctx.Err()
		}
	}
}

// Post sends a request and returns its ID. After a failed write, the log ends with pageClosed.
func (c *PageClient) Post(kind string, fields pageFields) int {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.lastID++
	frame := pageFields{"type": kind, "id": c.lastID}
	maps.Copy(frame, fields)
	_ = c.conn.WriteJSON(frame)
	return c.lastID
}

// Request waits for the result of a request, and returns its reply if it has one.
func (c *PageClient) Request(ctx context.Context, kind string, fields pageFields) (reply PageMessage, err error) {
	id := c.Post(kind, fields)
	m, err := c.Wait(ctx, func(m PageMessage) bool {
		isResponse := (m.Type == "reply" || m.Type == "result") && pageData[struct{ ID int }](m).ID == id
		if isResponse && m.Type == "reply" {
			reply = m
		}
		return isResponse && m.Type == "result"
	})
	if result := pageData[struct{ Error, Message string }](m); result.Error != "" {
		err = &Refused{Code: result.Error, Err: errors.New(result.Message)}
	}
	return reply, err
}
