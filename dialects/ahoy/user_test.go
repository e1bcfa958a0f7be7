package ahoy_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge/bridgetest"
	"dragoman/e2e/dialecttest"
)

// object is a JSON message.
type object = map[string]any

// testClient is an Ahoy client that a test drives step by step.
type testClient struct {
	t       testing.TB
	w       *world
	id      string // memberID
	ws      *websocket.Conn
	frames  chan object
	readErr error // the read error that closed frames
	calls   int
}

// dial connects a new client.
func (w *world) dial() *testClient {
	w.T.Helper()
	d := dialecttest.Dialer(w)
	d.Subprotocols = []string{"conference-protocol"}
	ws, _, err := d.DialContext(context.Background(), "ws://dragoman.test/", nil)
	if err != nil {
		w.T.Fatal(err)
	}
	u := &testClient{t: w.T, w: w, ws: ws, frames: make(chan object, 1000)}
	go func() {
		defer close(u.frames)
		for {
			_, data, err := ws.ReadMessage()
			if err != nil {
				u.readErr = err
				return
			}
			var m object
			if err := json.Unmarshal(data, &m); err != nil {
				w.T.Errorf("not JSON: %s", data)
			}
			u.frames <- m
		}
	}()
	w.T.Cleanup(func() { ws.Close() })
	return u
}

// joinClient connects and joins. It fails the test if the join is refused.
func (w *world) joinClient(room, name string) *testClient {
	w.T.Helper()
	u := w.dial()
	r := u.request("CONFERENCE_JOIN_request", object{"conferenceID": room, "name": name})
	u.id, _ = r["memberID"].(string)
	if u.id == "" {
		w.T.Fatalf("%s could not join: %v", name, r)
	}
	return u
}

// close closes the connection.
func (u *testClient) close() {
	u.ws.Close()
	synctest.Wait()
}

// send sends a message.
func (u *testClient) send(m any) {
	u.t.Helper()
	data, err := json.Marshal(m)
	if err != nil {
		u.t.Fatal(err)
	}
	u.raw(string(data))
}

func (u *testClient) raw(text string) {
	u.t.Helper()
	if err := u.ws.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
		u.t.Errorf("send: %v", err)
	}
}

// request sends a request and returns the next frame, which must be its response.
func (u *testClient) request(kind string, m object) object {
	u.t.Helper()
	u.calls++
	id := fmt.Sprint("call-", u.calls)
	all := object{"messageType": kind, "transactionID": id}
	maps.Copy(all, m)
	u.send(all)
	r := u.next()
	if r["transactionID"] != id {
		u.t.Errorf("wrong response to %s: %v", kind, r)
	}
	return r
}

// status sends a request and returns the status of its response.
func (u *testClient) status(kind string, m object) int {
	u.t.Helper()
	s, _ := u.request(kind, m)["status"].(float64)
	return int(s)
}

// next returns the next frame.
func (u *testClient) next() object {
	u.t.Helper()
	late := time.NewTimer(10 * time.Second)
	defer late.Stop()
	select {
	case m, ok := <-u.frames:
		if !ok {
			u.t.Fatalf("the connection is closed: %v", u.readErr)
		}
		synctest.Wait() // let the server finish the related work
		return m
	case <-late.C:
		u.t.Fatal("timed out waiting for a message")
	}
	return nil
}

// expect checks that the next frame has the message type and the fields of want, and returns it.
func (u *testClient) expect(kind string, want object) object {
	u.t.Helper()
	m := u.next()
	all := object{"messageType": kind}
	maps.Copy(all, want)
	checkSubset(u.t, m, all)
	return m
}

// checkSubset fails the test unless got contains all fields of want.
func checkSubset(t testing.TB, got, want object) {
	t.Helper()
	b, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var plain any
	if err := json.Unmarshal(b, &plain); err != nil {
		t.Fatal(err)
	}
	if !containsFields(got, plain) {
		g, _ := json.Marshal(got)
		t.Errorf("got  %s\nwant %s", g, b)
	}
}

func containsFields(got, want any) bool {
	w, ok := want.(map[string]any)
	if !ok {
		return reflect.DeepEqual(got, want)
	}
	g, ok := got.(map[string]any)
	for k, v := range w {
		if ok = ok && containsFields(g[k], v); !ok {
			return false
		}
	}
	return ok
}

// expectNothing checks that no message arrives for a second.
func (u *testClient) expectNothing() {
	u.t.Helper()
	wait(second)
	select {
	case m, ok := <-u.frames:
		if ok {
			u.t.Errorf("want nothing, got %v", m)
		} else {
			u.t.Errorf("want nothing, the connection is closed: %v", u.readErr)
		}
	default:
	}
}

// expectClose checks that the server closes the connection with the code.
func (u *testClient) expectClose(code int) {
	u.t.Helper()
	late := time.NewTimer(time.Minute)
	defer late.Stop()
	select {
	case m, ok := <-u.frames:
		if ok {
			u.t.Errorf("want the connection closed, got %v", m)
			return
		}
	case <-late.C:
		u.t.Error("want the connection closed, it is open")
		return
	}
	e, ok := errors.AsType[*websocket.CloseError](u.readErr)
	if !ok || e.Code != code {
		u.t.Errorf("closed with %v, want %d", u.readErr, code)
	}
}

// wait lets virtual time pass.
func wait(d time.Duration) {
	timer := time.NewTimer(d)
	<-timer.C
	synctest.Wait()
}

// share publishes a stream and returns its peer connection.
func (u *testClient) share(audio, video bool) *bridgetest.Peer {
	u.t.Helper()
	if s := u.status("MEDIA_SHARE_request", object{"audio": audio, "video": video}); s != 200 {
		u.t.Fatalf("share: %d", s)
	}
	p := u.answerShareOffer()
	if err := u.w.publish(u.id, "camera"); err != nil {
		u.t.Fatal(err)
	}
	synctest.Wait()
	return p
}

// answerShareOffer answers a MEDIA_RECEIVE_request.
func (u *testClient) answerShareOffer() *bridgetest.Peer {
	u.t.Helper()
	q := u.expect("MEDIA_RECEIVE_request", nil)
	u.answer("MEDIA_RECEIVE_response", q)
	return u.w.last[u.id][true]
}

// answer answers an offer.
func (u *testClient) answer(kind string, q object) {
	u.t.Helper()
	sdp, err := u.w.Describe(context.Background(), u.id, answerWish(), q["sdp"].(string))
	if err != nil {
		u.t.Fatal(err)
	}
	u.send(object{"messageType": kind, "transactionID": q["transactionID"], "status": 200, "sdp": sdp})
	synctest.Wait()
}

// subscribe requests a member's media and answers the offer.
func (u *testClient) subscribe(id string, audio, video bool) *bridgetest.Peer {
	u.t.Helper()
	wish := object{"memberID": id, "audio": audio, "video": video}
	if s := u.status("MEDIA_request", object{"members": []any{wish}}); s != 200 {
		u.t.Fatalf("media request: got status %d, want 200", s)
	}
	q := u.expect("SDP_request", object{"transactionID": id, "member": object{"memberID": id}})
	u.answer("SDP_response", q)
	return u.w.last[u.id][false]
}
