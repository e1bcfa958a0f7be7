package replay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
)

// conn is the connection of one client ("who") in a script.
type conn struct {
	*transport.Conn
	log     []string
	offer   string   // the last SDP offer received
	answers []string // SDP answers received but not yet passed to the Stage
	ignored bool

	encoding string    // of the dial step
	sentAt   time.Time // of the last frame
}

// next waits for a frame. It returns false when the connection is closed.
func (c *conn) next(ctx context.Context, within time.Duration) (transport.Message, bool, error) {
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case f, ok := <-c.Frames:
		if ok {
			c.logFrame("< " + f.String())
		}
		return f, ok, nil
	case <-timer.C:
		return transport.Message{}, true, failf("no frame received within %s", within)
	case <-ctx.Done():
		return transport.Message{}, true, ctx.Err()
	}
}

func (c *conn) logFrame(line string) {
	if len(c.log) == transport.MaxShownFrames {
		c.log = c.log[1:]
	}
	c.log = append(c.log, line)
}

// send writes a frame. Writing to a closed connection is logged but is not an error: the next step decides whether
// the close was expected.
func (c *conn) send(kind int, data []byte) error {
	line := "> " + (transport.Message{Type: kind, Data: data}).String()
	if err := c.Socket.SetWriteDeadline(time.Now().Add(transport.WriteTimeout)); err != nil {
		return err
	}
	c.sentAt = time.Now()
	err := c.Socket.WriteMessage(kind, data)
	if errors.Is(err, context.DeadlineExceeded) || transport.IsTimeout(err) {
		return failf("send timed out: the server did not read the frame within %s", transport.WriteTimeout)
	}
	if err != nil {
		line += fmt.Sprintf(" (lost: %v)", err)
	}
	c.logFrame(line)
	return nil
}

// collectSDP stores the SDP found in a message: an offer so that it can be answered, answers for the Stage.
func (c *conn) collectSDP(v any) {
	switch v := v.(type) {
	case string:
		m, err := transcript.Meaning(v)
		switch {
		case err != nil:
		case m["type"] == "offer":
			c.offer = v
		default:
			c.answers = append(c.answers, transcript.Unescape(v))
		}
	case []any:
		for _, x := range v {
			c.collectSDP(x)
		}
	case map[string]any:
		for _, x := range v {
			c.collectSDP(x)
		}
	}
}
