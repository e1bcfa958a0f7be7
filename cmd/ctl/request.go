package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// promptTimeout limits a connection attempt, and a whole request for a node's status.
	promptTimeout = 10 * time.Second
	// maxResponse is the maximum number of bytes read from a response.
	maxResponse = 32 << 20
)

// Unreachable is the error for a request that got no response, from a Client that has changed nothing.
type Unreachable struct {
	Base      string
	Err       error
	Connected bool // the node has accepted the connection of a request that only reads
}

// Error implements error.
func (u *Unreachable) Error() string {
	if u.Connected {
		return fmt.Sprintf("no response from the node at %s: %v", u.Base, u.Err)
	}
	return fmt.Sprintf("cannot connect to a node at %s: %v", u.Base, u.Err)
}

// Unwrap returns the cause.
func (u *Unreachable) Unwrap() error { return u.Err }

// Interrupted is the error for a request that got no response, from a Client that may have changed something with this
// request or an earlier one.
type Interrupted struct {
	Base string
	Err  error
}

// Error implements error.
func (i *Interrupted) Error() string {
	return fmt.Sprintf("the result is unknown: lost contact with the node at %s after sending it a change: %v", i.Base, i.Err)
}

// Unwrap returns the cause.
func (i *Interrupted) Unwrap() error { return i.Err }

// Do sends an arbitrary request, and waits for its result as long as the node is alive. path starts at the root; in and
// out may be nil. The error is a *Refusal, an *Unreachable, an *Interrupted, or an error in encoding the request or
// decoding the response.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer c.watchNode(ctx, cancel)()
	return c.exchange(ctx, method, path, in, out)
}

// getStatus sends a request whose work does not grow with the store. Monitoring uses these, so they fail promptly.
func (c *Client) getStatus(ctx context.Context, path string, out any) error {
	ctx, cancel := context.WithTimeout(ctx, promptTimeout)
	defer cancel()
	return c.exchange(ctx, http.MethodGet, path, nil, out)
}

func (c *Client) download(ctx context.Context, path string, to io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stopWatching := c.watchNode(ctx, cancel)
	resp, err := c.send(ctx, http.MethodGet, path, nil)
	stopWatching()
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		data, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponse)) // the status suffices
		return refusal(resp.StatusCode, data)
	}
	_, err = io.Copy(to, resp.Body)
	return err
}

func (c *Client) exchange(ctx context.Context, method, path string, in, out any) error {
	resp, err := c.send(ctx, method, path, in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	switch {
	case err != nil:
		return c.describeLoss(err, true)
	case resp.StatusCode >= http.StatusBadRequest:
		return refusal(resp.StatusCode, data)
	case out == nil:
		return nil
	case len(data) > maxResponse:
		return fmt.Errorf("the request has succeeded, but the response from %s is larger than %d MiB", c.Base, maxResponse>>20)
	}
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("the response from %s is not from the admin API: %w", c.Base, err)
	}
	return nil
}

// send returns when the response's header has arrived.
func (c *Client) send(ctx context.Context, method, path string, in any) (*http.Response, error) {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(data)
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		connected.Store(true)
		if method != http.MethodGet {
			c.sentChange.Store(true)
		}
	}})
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.Base, "/")+moveRoomToQuery(path), body)
	if err != nil {
		return nil, err
	}
	if in != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if c.Key != "" {
		r.Header.Set("Authorization", "Bearer "+string(c.Key))
	}
	resp, err := c.httpClient().Do(r)
	if err != nil {
		return nil, c.describeLoss(err, connected.Load())
	}
	return resp, nil
}

func (c *Client) httpClient() *http.Client {
	if c.HTTP != nil {
		return c.HTTP
	}
	dialer := &net.Dialer{Timeout: promptTimeout}
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialer.DialContext, TLSHandshakeTimeout: promptTimeout}}
}

// describeLoss returns the error for a request that got no complete response.
func (c *Client) describeLoss(err error, connected bool) error {
	if c.sentChange.Load() {
		return &Interrupted{c.Base, err}
	}
	return &Unreachable{c.Base, err, connected}
}

func refusal(status int, data []byte) error {
	var f struct{ Error struct{ Message string } }
	if json.Unmarshal(data, &f) == nil && f.Error.Message != "" {
		return &Refusal{status, f.Error.Message}
	}
	if text := strings.TrimSpace(string(data)); text != "" && len(text) < 200 {
		return &Refusal{status, text}
	}
	return &Refusal{status, http.StatusText(status)}
}
