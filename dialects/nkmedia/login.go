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

// Bounds of logins (PROTOCOL.md 4).
const (
	maxUser   = bridge.MaxName         // bytes: others see it as a name
	maxID     = 256                    // bytes of an id that a client chooses
	firstWait = 100 * time.Millisecond // before a refusal; it doubles
	longWait  = 3200 * time.Millisecond
	retryWait = 50 * time.Millisecond // while an older connection of the same id is just going
	retries   = 10
)

// loginFields are the fields of a login, except session_id: see sessionID.
var loginFields = []field{
	{name: "user", max: maxUser},
	{name: "pass", also: "password", max: 64 << 10},
}

// login handles core/user/login. It finishes before the next frame is read, because clients do not
// wait for its response (PROTOCOL.md 1).
func (s *speaker) login(ctx context.Context, q *request, data json.RawMessage) error {
	if err := s.write(ack{q.tid}); err != nil {
		return err
	}
	if s.user != "" {
		return q.answer(ctx, nil, refuse(alreadyAuth))
	}
	v, _, err := parse(data, loginFields, false)
	id, ok := sessionID(data)
	switch {
	case !ok:
		return s.refuseLogin(ctx, q, invalidID)
	case err != nil || shown(v.text("user")) == "" || !v.has("pass") && s.d.cfg.Callback == "":
		return s.unauthorized(ctx, q)
	}
	at := time.Now() // before the check, so that a concurrent revocation covers this login
	grant, err := s.admit(ctx, v, extraFields(data))
	if err != nil {
		s.log.Info("login refused", "err", err)
		return s.unauthorized(ctx, q)
	}
	s.user, s.grant, s.api, s.controls = shown(v.text("user")), grant, id, s.d.cfg.controller(v.text("user"))
	switch err := s.openMailbox(ctx); {
	case bridge.CodeOf(err) == bridge.Exists:
		return s.refuseLogin(ctx, q, duplicateID)
	case err != nil:
		s.user = ""
		return q.answer(ctx, nil, err)
	}
	own := []topic{{core, "user_event", anything, s.user}, {core, "session_event", anything, s.api}}
	for _, t := range own {
		s.subs.add(subscription{topic: t, auto: true})
	}
	s.watchLogin(at)
	q.after(s.ping)
	return q.answer(ctx, object{"session_id": s.api}, nil)
}

// watchLogin closes the connection when its login is revoked or the user is deleted.
func (s *speaker) watchLogin(issued time.Time) {
	file, _ := s.d.users.(*gate.Users)
	s.c.WatchLogin(gate.Login{User: s.grant.User, Issued: issued, File: file}, func(context.Context) error {
		return hangup(dialects.RevokedReason)
	})
}

// extraFields returns the login's fields other than user and password, for the callback. That may
// accept a login without a password.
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
	rest, err := encode(all)
	if err != nil {
		return nil // it was valid before
	}
	return rest
}

// shown is a name as others see it: one line without control characters.
func shown(name string) string { return strings.TrimSpace(bridge.SingleLine(name)) }

// sessionID returns the id that the client asks for, or a new one. It reports false for an invalid
// id.
func sessionID(data json.RawMessage) (string, bool) {
	var all map[string]json.RawMessage
	_ = json.Unmarshal(data, &all) // what is no object has no id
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

// refuseLogin refuses for good: the connection ends.
func (s *speaker) refuseLogin(ctx context.Context, q *request, code int) error {
	s.user = ""
	if err := q.answer(ctx, nil, refuse(code)); err != nil {
		return err
	}
	return hangup(texts[code])
}

// unauthorized refuses a login after a delay that doubles each time. The client may try again.
func (s *speaker) unauthorized(ctx context.Context, q *request) error {
	if err := pause(ctx, min(firstWait<<min(s.failed, 10), longWait)); err != nil {
		return err
	}
	s.failed++
	return q.answer(ctx, nil, refuse(unauthorized))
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

// admit asks the server's gate, which slows down guessing, and then the dialect's own, if there is
// one.
func (s *speaker) admit(ctx context.Context, v values, more []byte) (bridge.Grant, error) {
	c := bridge.Credentials{Dialect: Name, Remote: s.c.Remote, User: v.text("user"), Secret: bridge.Secret(v.text("pass")), Fields: more}
	grant, err := s.d.env.Gate.Admit(ctx, c)
	if err != nil || s.d.users == nil {
		return grant, err
	}
	grant, err = s.d.users.Admit(ctx, c)
	if code := bridge.CodeOf(err); code == bridge.Unauthenticated || code == bridge.WrongSecret {
		s.d.env.Gate.Failed(c)
	}
	return grant, err
}

// openMailbox takes the connection's seat on the connection bus. It retries for a moment: a client
// that reconnects with the same id may arrive before its old connection has closed.
func (s *speaker) openMailbox(ctx context.Context) error {
	h := s.d.buses.connections
	req := h.seat(h.id(s.api))
	for i := 0; ; i++ {
		x, err := s.join(ctx, req, connectionSeat{s})
		if err == nil {
			s.mailbox = x
			return nil
		}
		if bridge.CodeOf(err) != bridge.Exists || i == retries {
			return err
		}
		if err := pause(ctx, retryWait); err != nil {
			return errors.Join(err, bridge.Errorf(bridge.Unavailable, "the node goes down"))
		}
	}
}
