package sip

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
)

// minSessionInterval is the shortest session interval (RFC 4028, 4).
const minSessionInterval = 90 * time.Second

// sessionExpiry is a negotiated session timer (RFC 4028).
type sessionExpiry struct {
	interval  time.Duration // 0: none
	local     bool          // this server refreshes the session
	supported bool          // the caller knows the extension; otherwise a proxy has asked for the timer
}

// parseSessionExpiry returns the session timer that a request asks for, and false if its header is invalid.
func parseSessionExpiry(req *sip.Request) (e sessionExpiry, valid bool) {
	value := strings.ToLower(headerValue(req, "Session-Expires", "x"))
	if value == "" {
		return e, true
	}
	parts := strings.Split(strings.Join(strings.Fields(value), ""), ";")
	n, err := strconv.ParseUint(parts[0], 10, 32)
	e.interval, e.supported = time.Duration(n)*time.Second, slices.Contains(headerTokens(req, "Supported", "k", "Require"), "timer")
	e.local = !e.supported || slices.Contains(parts[1:], "refresher=uas")
	return e, err == nil && n > 0
}

func seconds(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }

func (e sessionExpiry) header(bySender bool) sip.Header {
	if bySender {
		return sip.NewHeader("Session-Expires", seconds(e.interval)+";refresher=uac")
	}
	return sip.NewHeader("Session-Expires", seconds(e.interval)+";refresher=uas")
}

func (e sessionExpiry) responseHeaders() (all []sip.Header) {
	if e.interval != 0 {
		all = append(all, e.header(!e.local))
	}
	if e.supported {
		all = append(all, sip.NewHeader("Require", "timer"))
	}
	return all
}

func (e sessionExpiry) requestHeaders() []sip.Header {
	if e.interval == 0 {
		return nil
	}
	return []sip.Header{e.header(e.local)}
}

// startSessionTimer schedules the next refresh, or the end of a session that the caller does not refresh (RFC 4028, 10).
func (c *call) startSessionTimer() {
	c.retries = false
	switch e := c.expiry; {
	case e.interval == 0:
		c.sessionTimer.Stop()
	case e.local:
		c.sessionTimer.Reset(e.interval / 2)
	default:
		c.sessionTimer.Reset(e.interval - min(transactionTimeout, e.interval/3))
	}
}

func (c *call) onSessionTimer(ctx context.Context) {
	switch {
	case !c.expiry.local && !c.retries:
		c.end("the session was not refreshed")
	case c.request.msg != nil || c.answer.msg != nil:
		c.sessionTimer.Reset(glareDelay)
	default:
		c.sendSessionRequest(ctx)
	}
}
