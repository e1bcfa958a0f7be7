package dialects

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"

	"dragoman/bridge"
)

// chatConfirmation detects that a client has received chat messages. No dialect acknowledges them, but a pong proves that
// all frames before its ping have arrived.
type chatConfirmation struct {
	number   uint64        // the payload of pings
	pending  bool          // the sessions have marked messages, which the pong for number confirms
	sent     atomic.Uint64 // the number of the latest ping
	answered atomic.Uint64
	echoes   bool                        // a pong has had a payload; used only by the reader
	receipt  func(context.Context) error // see AfterReceipt; may be nil
}

// notePong is called by the reader. Some libraries and gateways omit the payload; their pong counts for the latest ping.
func (cc *chatConfirmation) notePong(payload string) {
	n, err := strconv.ParseUint(payload, 10, 64)
	switch {
	case err == nil:
		cc.echoes = true
		cc.answered.Store(n)
	case !cc.echoes:
		cc.answered.Store(cc.sent.Load())
	}
}

// sendPing repeats a pending number, because a client may respond only to the latest ping (RFC 6455, 5.5.3). Every ping has
// a number, so that a late pong is not taken for one of a client that omits payloads.
func (c *Conn) sendPing() error {
	if err := c.releaseHeld(); err != nil { // the pong confirms them too
		return err
	}
	c.chat.sent.Store(c.chat.number)
	payload := strconv.AppendUint(nil, c.chat.number, 10)
	return c.deferFailure(c.transport.ping(payload, c.limits.Write))
}

// markChatAndPing sends a ping whose pong confirms the messages written so far. The handler must have no unwritten events.
func (c *Conn) markChatAndPing() error {
	if !c.chat.pending {
		c.chat.number++
		for _, s := range c.sessions {
			hasMessages := s.ConfirmsChatByPong() && s.MarkChat()
			c.chat.pending = c.chat.pending || hasMessages
		}
	}
	return c.sendPing()
}

// requestChatConfirmation calls markChatAndPing if a session cannot wait for the periodic ping.
func (c *Conn) requestChatConfirmation() error {
	if c.chat.pending || c.broken != nil || !slices.ContainsFunc(c.sessions, (*bridge.Session).NeedsChatConfirmation) {
		return nil
	}
	return c.markChatAndPing()
}

// isPublicChat reports whether an event is a chat message without a single recipient.
func isPublicChat(e bridge.Event) bool {
	said, ok := e.(bridge.Said)
	return ok && said.To.IsZero()
}

// confirmChat notifies the sessions if the pending pong has arrived.
func (c *Conn) confirmChat(ctx context.Context) {
	if !c.chat.pending || c.chat.answered.Load() != c.chat.number {
		return
	}
	c.chat.pending = false
	for _, s := range c.sessions {
		s.ConfirmChat(ctx)
	}
	if c.chat.receipt != nil {
		c.After(0, c.chat.receipt)
		c.chat.receipt = nil
	}
}

// AfterReceipt runs f like a timer when the client has received all frames written so far. On a stalled connection, f never
// runs. A second call replaces f.
func (c *Conn) AfterReceipt(f func(context.Context) error) error {
	c.chat.number++
	c.chat.pending = true
	c.chat.receipt = f
	return c.sendPing()
}
