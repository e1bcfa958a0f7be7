package nkmedia_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/e2e/dialecttest"
)

type object = map[string]any

// inBubble runs a test with a node in a synctest bubble.
func inBubble(t *testing.T, set func(*world), f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		if set != nil {
			set(w)
		}
		w.open()
		f(t, w)
		if err := w.Close(); err != nil {
			t.Errorf("close the node: %v", err)
		}
	})
}

// user is a client that a test controls. It responds to events and pings automatically, unless silent is set.
type user struct {
	t       testing.TB
	ws      *websocket.Conn
	tid     int
	silent  bool
	refuses bool     // responds as the browser client does to an event without a handler
	events  []object // received while waiting for a response
}

func (w *world) dial() *user {
	w.T.Helper()
	d := dialecttest.Dialer(w.Local)
	ws, res, err := d.Dial("ws://nkmedia.test/", nil)
	if err != nil {
		w.T.Fatal(err)
	}
	res.Body.Close()
	w.T.Cleanup(func() { ws.Close() })
	return &user{t: w.T, ws: ws}
}

// login connects and logs in.
func (w *world) login(name string) *user {
	w.T.Helper()
	u := w.dial()
	if r := u.request("core/user/login", object{"user": name, "pass": "s"}); r["result"] != "ok" {
		w.T.Fatalf("login of %s failed: %v", name, r)
	}
	return u
}

func (u *user) write(v any) {
	u.t.Helper()
	if err := u.ws.WriteJSON(v); err != nil {
		u.t.Fatal(err)
	}
}

// read returns the next frame, and responds to it if it is a request.
func (u *user) read(within time.Duration) (object, error) {
	u.ws.SetReadDeadline(time.Now().Add(within))
	_, data, err := u.ws.ReadMessage()
	if err != nil {
		return nil, err
	}
	var m object
	if err := json.Unmarshal(data, &m); err != nil {
		u.t.Fatal(err)
	}
	if m["cmd"] == "event" && u.refuses {
		u.write(object{"result": "error", "tid": m["tid"], "data": object{"code": 333}})
	} else if m["class"] != nil && !u.silent {
		u.write(object{"result": "ok", "tid": m["tid"]})
	}
	return m, nil
}

// request sends a request and returns its response.
func (u *user) request(path string, data any) object {
	u.t.Helper()
	u.tid++
	part := strings.Split(path, "/")
	u.write(object{"class": part[0], "subclass": part[1], "cmd": part[2], "data": data, "tid": u.tid})
	for {
		m, err := u.read(10 * time.Second)
		if err != nil {
			u.t.Fatalf("no response to %s: %v", path, err)
		}
		switch {
		case m["result"] != nil && m["tid"] == float64(u.tid):
			return m
		case m["cmd"] == "event":
			u.events = append(u.events, m["data"].(object))
		}
	}
}

// code sends a request and returns the error code of its response, or 0.
func (u *user) code(path string, data any) int {
	u.t.Helper()
	r := u.request(path, data)
	if r["result"] == "ok" {
		return 0
	}
	return int(r["data"].(object)["code"].(float64))
}

// event waits for the next event of a type.
func (u *user) event(kind string) object {
	u.t.Helper()
	for {
		for i, e := range u.events {
			if e["type"] == kind {
				u.events = u.events[i+1:]
				return e
			}
		}
		m, err := u.read(10 * time.Second)
		if err != nil {
			u.t.Fatalf("no %s event: %v", kind, err)
		}
		if m["cmd"] == "event" {
			u.events = append(u.events, m["data"].(object))
		}
	}
}

// closed waits until the server closes the connection, and returns the close code.
func (u *user) closed(within time.Duration) int {
	u.t.Helper()
	for {
		if _, err := u.read(within); err != nil {
			if e, ok := err.(*websocket.CloseError); ok { //nolint:errorlint // it is not wrapped
				return e.Code
			}
			u.t.Fatalf("expected a close frame: %v", err)
		}
	}
}

// like checks that got has all the fields of want.
func like(t *testing.T, got, want object) {
	t.Helper()
	for k, v := range want {
		if !reflect.DeepEqual(fmt.Sprint(got[k]), fmt.Sprint(v)) {
			t.Errorf("%s is %v, want %v", k, got[k], v)
		}
	}
}

// wishOffer returns a synthetic offer with audio and video.
func wishOffer() string {
	return transcript.Wish{Type: "offer", Audio: "sendrecv", Video: "sendrecv"}.Offer()
}

// advance advances the clock by d, and responds to pings meanwhile.
func (u *user) advance(d time.Duration) {
	u.t.Helper()
	for ; d > 0; d -= time.Second {
		time.Sleep(time.Second) // in a synctest bubble
		synctest.Wait()         // the server's timers that are due now must precede the next request
		u.request("media/conf/get_list", object{})
	}
}
