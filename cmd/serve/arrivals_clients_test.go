package serve

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gorilla/websocket"
	lkauth "github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/dialects/ahoy/client"
	k3kclient "dragoman/dialects/k3k/client"
	nkmedia "dragoman/dialects/nkmedia/client"
	"dragoman/dialects/sip/siptest"
	spreed "dragoman/dialects/spreed/client"
	"dragoman/dialects/transcript"
	"dragoman/e2e/driver"
)

// The clients of arrivalRows.

func refusedWith(code any) error { return &driver.Refused{Code: fmt.Sprint(code)} }

func (v *visitor) url(scheme, path string) string { return scheme + "://" + v.node.Ports().HTTP + path }

func (v *visitor) dialer() *websocket.Dialer { return &websocket.Dialer{NetDialContext: v.dial} }

func (v *visitor) httpClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: v.dial, DisableKeepAlives: true}}
}

// withoutKey uses a new driver for each join.
func withoutKey(dialect string) func(*visitor) func() error {
	d, _ := driver.Lookup(dialect)
	return func(v *visitor) func() error {
		return func() error {
			p := d.New(driver.Options{Addr: v.node.Ports().HTTP, Path: "/" + dialect, Name: v.name, Dial: v.dial})
			v.t.Cleanup(p.Close)
			return p.Join(v.t.Context(), v.room, bridge.NoRole)
		}
	}
}

// newSpreedClient and newNkMediaClient replace drivers that would open real peer connections.
func newSpreedClient(v *visitor) func() error {
	return func() error {
		c, err := spreed.Dial(v.t.Context(), spreed.Config{URL: v.url("ws", "/spreed/ws"), Dialer: v.dialer(), Name: v.name})
		noError(v.t, err)
		v.t.Cleanup(func() { c.Close() })
		err = c.Join(v.t.Context(), v.room, "")
		if r, ok := errors.AsType[*spreed.Refused](err); ok {
			return refusedWith(r.Code)
		}
		return err
	}
}

func newNkMediaClient(v *visitor) func() error {
	cfg := nkmedia.Config{URL: v.url("ws", "/nkmedia/"), Dialer: v.dialer(), Blind: true}
	cfg.Peers = func(context.Context, nkmedia.Use) (nkmedia.Negotiator, error) { return offerer{}, nil }
	return func() error {
		c, err := nkmedia.Join(v.t.Context(), cfg, nkmedia.Ticket{Conf: v.room, User: v.name, Pass: "of " + v.name, Create: true})
		if err == nil {
			v.t.Cleanup(c.Kill)
			_, err = c.Publish(v.t.Context(), nil)
		}
		if r, ok := errors.AsType[*nkmedia.Refusal](err); ok {
			return refusedWith(r.Code)
		}
		return err
	}
}

type offerer struct{ nkmedia.Negotiator }

func (offerer) Accept(context.Context, string) error { return nil }
func (offerer) Close() error                         { return nil }

func (offerer) Offer(context.Context) (string, error) {
	return transcript.Wish{Type: "offer", Audio: "sendonly"}.Offer(), nil
}

func convertK3kRefusal(err error) error {
	if r, ok := errors.AsType[*k3kclient.Refusal](err); ok {
		return refusedWith(r.Code)
	}
	if r, ok := errors.AsType[*k3kclient.Blocked](err); ok {
		return refusedWith(r.Close)
	}
	return err
}

func (v *visitor) openSocket(path string, protocols ...string) (*websocket.Conn, error) {
	d := v.dialer()
	d.Subprotocols = protocols
	ws, r, err := d.DialContext(v.t.Context(), v.url("ws", path), nil)
	if errors.Is(err, websocket.ErrBadHandshake) {
		return nil, refusedWith(r.StatusCode)
	}
	if err == nil {
		v.t.Cleanup(func() { ws.Close() })
	}
	return ws, err
}

func newAhoyWithKey(v *visitor) func() error {
	key := rand.Text()
	return func() error {
		ws, err := v.openSocket("/ahoy/", client.Subprotocol)
		if err != nil {
			return err
		}
		err = ws.WriteJSON(map[string]any{"messageType": "CONFERENCE_JOIN_request", "conferenceID": v.room, "name": v.name, "attendanceKey": key})
		var response struct{ Status int }
		for err == nil && response.Status == 0 {
			err = ws.ReadJSON(&response)
		}
		if err == nil && response.Status != http.StatusOK {
			return refusedWith(response.Status)
		}
		return err
	}
}

func newViewClient(v *visitor) func() error {
	key := rand.Text()
	return func() error {
		ws, err := v.openSocket("/lobby/meeting")
		if err != nil {
			return err
		}
		c := driver.StartPageClient(ws, func(*driver.PageClient, driver.PageMessage) error { return nil })
		v.t.Cleanup(c.Close)
		_, err = c.Request(v.t.Context(), "join", map[string]any{"room": v.room, "name": v.name, "key": key, "visit": rand.Text(), "create": true})
		return err
	}
}

func newLiveKitClient(v *visitor) func() error {
	token := lkauth.NewAccessToken("devkey", "secret").SetIdentity(v.name).SetVideoGrant(&lkauth.VideoGrant{RoomJoin: true, Room: v.room})
	return func() error {
		signed, err := token.SetName(v.name).ToJWT()
		if err != nil {
			return err
		}
		return v.dialLiveKit("/livekit", signed)
	}
}

func (v *visitor) dialLiveKit(prefix, token string) error {
	ws, err := v.openSocket(prefix + "/rtc?protocol=16&access_token=" + token)
	if err == nil {
		_, _, err = ws.ReadMessage()
	}
	return err
}

// openTalkPage is the k3k connection of OpenTalk 2.8. Its key is the resumption token.
type openTalkPage struct {
	*visitor
	place    k3kclient.Place
	pass     k3kclient.Pass
	conn     *k3kclient.Client
	hasMedia bool
}

// enter joins a breakout room, or the main room if group is empty.
func (p *openTalkPage) enter(group string) (err error) {
	ctx, rest := p.t.Context(), k3kclient.REST{Base: p.url("http", "/k3k"), HTTP: p.httpClient()}
	if p.place.Room == "" {
		p.place, err = rest.Named(ctx, p.room)
	}
	switch {
	case err != nil:
	case group == "":
		p.pass, err = rest.Resume(ctx, p.place, p.pass.Resumption)
	default:
		p.pass, err = rest.StartInvitedIn(ctx, p.place, "", group, p.pass.Resumption)
	}
	if err != nil {
		return convertK3kRefusal(err)
	}
	p.conn, err = k3kclient.Join(ctx, k3kclient.Config{
		URL: p.url("ws", "/k3k/signaling"), Dialer: p.dialer(), Name: p.name, Protocol: k3kclient.LaterProtocol, Web: true, LiveKit: true,
	}, p.pass)
	if err == nil {
		p.t.Cleanup(p.conn.Close)
	}
	return convertK3kRefusal(err)
}

func (p *openTalkPage) connectMedia() error {
	isFirst := !p.hasMedia
	p.hasMedia = true
	if !isFirst { // a token is valid for one room
		noError(p.t, p.conn.RequestCredentials(p.t.Context()))
	}
	m, err := p.conn.Wait(p.t.Context(), func(m k3kclient.Message) bool { return m.Name == "credentials" || isFirst && m.Name == "join_success" })
	if err != nil {
		return err
	}
	_, prefix, _ := strings.Cut(m.Credentials().URL, p.node.Ports().HTTP)
	return p.dialLiveKit(prefix, m.Credentials().Token)
}

func newOpenTalkClient(v *visitor) func() error {
	p := &openTalkPage{visitor: v}
	return func() error { return p.enter("") }
}

// newCompanionClient also connects the media. A further call replaces only that connection.
func newCompanionClient(v *visitor) func() error {
	p := &openTalkPage{visitor: v}
	enter := sync.OnceValue(func() error { return p.enter("") })
	return func() error {
		if err := enter(); err != nil {
			return err
		}
		return p.connectMedia()
	}
}

func newEncoder(v *visitor) func() error {
	return func() error {
		offer := transcript.Wish{Type: "offer", Audio: "sendrecv"}.Offer()
		r, err := v.httpClient().Post(v.url("http", "/whip/"+v.room+"?name="+v.name), "application/sdp", strings.NewReader(offer))
		if err != nil {
			return err
		}
		r.Body.Close()
		if r.StatusCode != http.StatusCreated {
			return refusedWith(r.StatusCode)
		}
		return nil
	}
}

const refusedAfterPIN = "a prompt"

// callLog counts the results of entered PINs. The caller itself would learn them only from seconds of audio.
type callLog struct{ joined, refused atomic.Int64 }

func (l *callLog) newLogger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *callLog) Write(line []byte) (int, error) {
	l.joined.Add(int64(bytes.Count(line, []byte(`msg=joined dialect=sip`))))
	l.refused.Add(int64(bytes.Count(line, []byte(`msg="join refused" dialect=sip`))))
	return len(line), nil
}

// newCaller dials the meeting's ID.
func newCaller(v *visitor) func() error { return v.callNumber("") }

// newMenuCaller enters the ID after the answer.
func newMenuCaller(v *visitor) func() error { return v.callNumber("100") }

func (v *visitor) callNumber(called string) func() error {
	caller := fmt.Sprint("+493012345", v.name[0])
	offer := siptest.Offer("inactive")
	return func() error {
		number, _, err := v.node.db.DialIns().Put(v.t.Context(), bridge.RoomID(v.room), nil)
		if err != nil {
			return err
		}
		conn, err := v.dial(v.t.Context(), "tcp", v.node.Ports().SIP)
		if err != nil {
			return err
		}
		phone := siptest.NewPhone(v.t, conn, caller, cmp.Or(called, number.ID))
		phone.Contact = phone.Via
		response := phone.Try("INVITE", offer)
		if !response.IsSuccess() {
			return refusedWith(response.StatusCode)
		}
		calls := &v.node.calls
		joined, refused := calls.joined.Load(), calls.refused.Load()
		if called != "" {
			phone.Press(number.ID)
		}
		phone.Press(string(number.PIN))
		wait(v.t, "the PIN has a result", func() bool { return calls.joined.Load() > joined || calls.refused.Load() > refused })
		v.t.Cleanup(func() { phone.Try("BYE", "") })
		if calls.refused.Load() > refused {
			return refusedWith(refusedAfterPIN)
		}
		return nil
	}
}
