package nkmedia

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
)

// Limits and delays of logins (PROTOCOL.md 4).
const (
	maxUser   = bridge.MaxName         // bytes; other participants see the user as a display name
	maxID     = 256                    // bytes of an ID that a client chooses
	firstWait = 100 * time.Millisecond // delay of the first refusal; doubles up to longWait
	longWait  = 3200 * time.Millisecond
	retryWait = 50 * time.Millisecond // between attempts, while an old connection with the same ID is closing
	retries   = 10
)

// loginFields are the fields of a login, except session_id, which sessionID parses.
var loginFields = []field{
	{name: "user", max: maxUser},
	{name: "pass", also: "password", max: 64 << 10},
}

// login handles core/user/login. It finishes before the next frame is read, because clients do not
// wait for its response (PROTOCOL.md 1).
func (h *connHandler) login(ctx context.Context, q *request, data json.RawMessage) error {
	if err := h.write(ack{q.tid}); err != nil {
		return err
	}
	if h.user != "" {
		return q.respond(ctx, nil, refuse(alreadyAuth))
	}
	v, _, err := parse(data, loginFields, false)
	id, ok := sessionID(data)
	switch {
	case !ok:
		return h.refuseLogin(ctx, q, invalidID)
	case err != nil || displayName(v.text("user")) == "" || !v.has("pass") && h.server.cfg.Callback == "":
		return h.refuseCredentials(ctx, q)
	}
	login := h.server.startLogin(v.text("user"))
	grant, err := h.authenticate(ctx, v, extraFields(data))
	if err != nil {
		h.log.Info("login refused", "err", err)
		return h.refuseCredentials(ctx, q)
	}
	h.user, h.grant, h.api, h.controls = displayName(v.text("user")), grant, id, h.server.cfg.isController(v.text("user"))
	switch err := h.openMailbox(ctx); {
	case bridge.CodeOf(err) == bridge.Exists:
		return h.refuseLogin(ctx, q, duplicateID)
	case err != nil:
		h.user = ""
		return q.respond(ctx, nil, err)
	}
	own := []topic{{core, "user_event", wildcard, h.user}, {core, "session_event", wildcard, h.api}}
	for _, t := range own {
		h.subs.add(subscription{topic: t, auto: true})
	}
	h.watchLogin(login)
	q.after(h.ping)
	result := object{"session_id": h.api}
	if servers := h.iceServers(); len(servers) > 0 {
		result["ice_servers"] = servers
	}
	return q.respond(ctx, result, nil)
}

// iceServers returns the STUN and TURN servers as W3C RTCIceServer objects. They are an extension for the lobby
// page; the original clients have theirs configured.
func (h *connHandler) iceServers() (all []object) {
	if h.conn.Env.ICE == nil {
		return nil
	}
	for _, server := range h.conn.Env.ICE() {
		all = append(all, object{"urls": server.URLs, "username": server.Username, "credential": server.Credential})
	}
	return all
}

// startLogin returns a login without its user. It precedes the check of the password, so that a concurrent revocation or
// change of the password ends the login.
func (srv *server) startLogin(name string) gate.Login {
	file, _ := srv.users.(*gate.Users)
	return gate.Login{Issued: time.Now(), File: file, Stamp: file.Stamp(name)}
}

// watchLogin closes the connection when its login ends.
func (h *connHandler) watchLogin(l gate.Login) {
	l.User = h.grant.User
	h.conn.WatchLogin(l, func(context.Context) error {
		return hangup(dialects.RevokedReason)
	})
}

// extraFields returns the login's fields other than user and password. The callback may use them to accept a login
// without a password.
func extraFields(data json.RawMessage) []byte {
	var all map[string]json.RawMessage
	if json.Unmarshal(data, &all) != nil {
		return nil
	}
	for _, f := range loginFields {
		delete(all, f.name)
		delete(all, f.also)
	}
	if len(all) == 0 {
		return nil
	}
	rest, err := dialects.EncodeJSON(all)
	if err != nil {
		return nil // unreachable: the fields were valid JSON
	}
	return rest
}

// displayName returns a name as other participants see it: one line without control characters.
func displayName(name string) string { return strings.TrimSpace(bridge.SingleLine(name)) }

// sessionID returns the API session ID that the client requests, or a new one. It returns false for an invalid ID.
func sessionID(data json.RawMessage) (string, bool) {
	var all map[string]json.RawMessage
	_ = json.Unmarshal(data, &all) // data that is not an object has no ID
	raw := all["session_id"]
	if raw == nil || string(raw) == "null" {
		return newID(), true
	}
	var id string
	if json.Unmarshal(raw, &id) != nil || id == "" || len(id) > maxID {
		return "", false
	}
	return id, true
}

func newID() string { return bridge.NewMessageID().String() }

// refuseLogin refuses a login and closes the connection.
func (h *connHandler) refuseLogin(ctx context.Context, q *request, code int) error {
	h.user = ""
	if err := q.respond(ctx, nil, refuse(code)); err != nil {
		return err
	}
	return hangup(texts[code])
}

// refuseCredentials refuses a login after a delay that doubles each time. The client may try again.
func (h *connHandler) refuseCredentials(ctx context.Context, q *request) error {
	if err := pause(ctx, min(firstWait<<min(h.failed, 10), longWait)); err != nil {
		return err
	}
	h.failed++
	return q.respond(ctx, nil, refuse(unauthorized))
}

func pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h *connHandler) authenticate(ctx context.Context, v values, more []byte) (bridge.Principal, error) {
	c := bridge.Credentials{Dialect: Name, Remote: h.conn.Remote, User: v.text("user"), Secret: bridge.Secret(v.text("pass")), Fields: more}
	return h.server.env.CheckPassword(ctx, h.server.users, c)
}

// openMailbox joins the connection bus. It retries briefly, because a client that reconnects with the same ID may
// arrive before its old connection has closed.
func (h *connHandler) openMailbox(ctx context.Context) error {
	b := h.server.buses.connections
	req := b.joinRequest(b.id(h.api))
	for i := 0; ; i++ {
		x, err := h.join(ctx, req, connectionBusHandler{h})
		if err == nil {
			h.mailbox = x
			return nil
		}
		if bridge.CodeOf(err) != bridge.Exists || i == retries {
			return err
		}
		if err := pause(ctx, retryWait); err != nil {
			return errors.Join(err, bridge.Errorf(bridge.Unavailable, "the node is shutting down"))
		}
	}
}
