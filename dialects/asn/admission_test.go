package asn_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
	"dragoman/dialects/asn/rose"
)

// tryCall invokes an operation on a new connection of the user, or of a guest if user is empty. It returns the
// error number, or 0 on success.
func (w *world) tryCall(user string, op int64, argument, into rose.Value) rose.ConferenceError {
	w.T.Helper()
	o, _ := rose.Lookup(op, "")
	call := o.Call(1, argument)
	if user != "" {
		call.Invoke.Authentication = &rose.AuthRequest{Auth: rose.Auth{Method: "Basic", AuthData: []byte(user + ":pass")}}
	}
	return w.connect().send(call, into)
}

// joinCase is a join and its expected outcome.
type joinCase struct {
	login           string // the user who authenticates the call
	token, password bridge.Secret
	err             rose.ConferenceError
	role            rose.ConferenceRole
}

func (w *world) checkJoins(room string, cases map[string]joinCase) {
	w.T.Helper()
	for name, c := range cases {
		a := joinArgument(name)
		a.ConferenceID = room
		if c.token != "" {
			a.Token = &c.token
		}
		if c.password != "" {
			a.Password = &c.password
		}
		var r rose.JoinConferenceResult
		if n := w.tryCall(c.login, rose.OpJoinConference, a, &r); n != c.err || r.Role != c.role {
			w.T.Errorf("%s: got error %d and role %d, want %d and %d", name, n, r.Role, c.err, c.role)
		}
	}
}

func TestJoinWithPIN(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		pin := bridge.WithRoomPassword(nil, "1234")
		w.Join(bridge.JoinRequest{Room: "pin", Secret: "1234", Create: &bridge.Spec{Secrets: pin}})
		token := w.token("alice")
		w.checkJoins("pin", map[string]joinCase{
			"nothing":            {err: rose.TokenInvalid},
			"only a token":       {token: token, err: rose.TokenInvalid},
			"wrong PIN":          {token: token, password: "4321", err: rose.TokenInvalid},
			"wrong PIN as token": {token: "4321", err: rose.TokenInvalid},
			"PIN":                {password: "1234"},
			"PIN and token":      {token: token, password: "1234"},
			"PIN as token":       {token: "1234"},
		})
		if n := w.Gate.Failures(); n != 2 {
			t.Errorf("%d failures count towards the rate limit, want 2", n)
		}
		roles := bridge.WithRoomPassword(map[bridge.Role]bridge.Secret{bridge.Moderator: "chair"}, "1234")
		w.Join(bridge.JoinRequest{Room: "roles", Secret: "1234", Create: &bridge.Spec{Secrets: roles}})
		w.checkJoins("roles", map[string]joinCase{
			"speaker":   {password: "1234"},
			"moderator": {password: "chair", role: rose.RoleModerator},
		})
		w.Join(bridge.JoinRequest{Room: "open", Create: &bridge.Spec{}})
		w.checkJoins("open", map[string]joinCase{
			"needless password": {password: "1234"},
			"damaged token":     {token: "1234", err: rose.TokenInvalid},
		})
	})
}

// storeAccount stores the account of a user of the test gate.
func (w *world) storeAccount(name string) persist.AccountID {
	w.T.Helper()
	user := bridge.UserID("test:" + name)
	if _, err := w.db.Accounts().LogIn(w.T.Context(), persist.Account{ID: persist.AccountOf(user), User: user, Name: name}); err != nil {
		w.T.Fatal(err)
	}
	return persist.AccountOf(user)
}

// eventRoom returns a room as k3k stores it: with a password, and only for invited clients.
func eventRoom(id bridge.RoomID, owner persist.AccountID) persist.StoredRoom {
	return persist.StoredRoom{Creator: owner, Spec: bridge.Spec{
		ID: id, Invited: true, Settings: bridge.Settings{Default: bridge.Speaker},
		Secrets: bridge.WithRoomPassword(map[bridge.Role]bridge.Secret{bridge.Moderator: "the owner's"}, "1234"),
	}}
}

// storeEvent stores Alice's event "event". Bob is invited by account, and Carol by mail address.
func (w *world) storeEvent() {
	w.T.Helper()
	owner := w.storeAccount("alice")
	err := w.db.Meetings().Create(w.T.Context(), persist.Meeting{
		ID: persist.NewMeetingID(), Creator: owner, UpdatedBy: owner, Title: "Event", Timeless: true, Room: eventRoom("event", owner),
		Attendees: []persist.Attendee{{Account: w.storeAccount("bob")}, {Contact: persist.Contact{Mail: "Carol@example.org"}}},
	})
	if err != nil {
		w.T.Fatal(err)
	}
}

// invitationCode is the only code that the test world accepts.
const invitationCode = "0b7e8f2c-5d1a-4c3e-9f6b-2a4d6c8e0f13"

func checkInvitationCode(_ context.Context, _ bridge.RoomID, code bridge.UUID) (bridge.Grant, error) {
	if code.String() != invitationCode {
		return bridge.Grant{}, bridge.Errorf(bridge.NotFound, "there is no such invite")
	}
	return bridge.Grant{}, nil
}

func TestJoinEvent(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.storeEvent()
		w.checkJoins("event", map[string]joinCase{
			"owner":                   {token: w.token("alice"), role: rose.RoleModerator},
			"owner's login":           {login: "alice"},
			"invitee":                 {token: w.token("bob")},
			"invitee's login":         {login: "bob"},
			"invitee by address":      {token: w.token("carol")},
			"stranger":                {token: w.token("mallory"), err: rose.TokenInvalid},
			"stranger with the PIN":   {token: w.token("mallory"), password: "1234", err: rose.TokenInvalid},
			"guest":                   {err: rose.TokenInvalid},
			"code without the PIN":    {password: invitationCode, err: rose.TokenInvalid},
			"unknown code":            {password: bridge.Secret(bridge.NewUUID().String() + " 1234"), err: rose.TokenInvalid},
			"code and PIN":            {password: invitationCode + " 1234"},
			"code and PIN as a token": {token: invitationCode + " 1234"},
		})
		if err := w.db.Rooms().Create(t.Context(), eventRoom("room", persist.AccountOf("test:alice"))); err != nil {
			t.Fatal(err)
		}
		w.checkJoins("room", map[string]joinCase{
			"owner":    {token: w.token("alice"), role: rose.RoleModerator},
			"stranger": {token: w.token("bob"), err: rose.TokenInvalid},
		})
	})
}

func TestRemovedInviteeLosesAccess(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.storeEvent()
		event, err := w.db.Meetings().OfRoom(t.Context(), "event", persist.AccountID{})
		if err == nil {
			_, err = w.db.Meetings().Change(t.Context(), event.ID, func(m *persist.Meeting) error {
				m.Timeless, m.Starts.At, m.Ends.At = false, time.Now(), time.Now().Add(time.Hour)
				m.Attendees[1].Role = bridge.Moderator
				return nil
			})
		}
		code := mailed.Code(w.Env.IDs, "event", "carol@example.org")
		if err := errors.Join(err, w.db.Invites().Create(t.Context(), persist.Invite{Code: code, Room: "event", Active: true})); err != nil {
			t.Fatal(err)
		}
		var bound rose.RequestAuthTokenResult
		w.call(t, "carol", "asnRequestAuthToken", &rose.RequestAuthTokenArgument{ConferenceID: new("event")}, &bound)
		w.checkJoins("event", map[string]joinCase{"moderator": {token: bound.Token, role: rose.RoleModerator}})

		update := &rose.UpdateMeetingArgument{ConferenceID: "event"}
		update.Attendees = append(update.Attendees, rose.MeetingAttendee{Contact: rose.ConferenceContact{DisplayName: "Dave"}})
		if n := w.tryCall("carol", rose.OpUpdateMeeting, update, &rose.UpdateMeetingResult{}); n != rose.Forbidden {
			t.Errorf("a moderator invitee changes another dialect's event: got %d, want 403", n)
		}
		w.call(t, "alice", "asnUpdateMeeting", update, &rose.UpdateMeetingResult{})
		w.checkJoins("event", map[string]joinCase{"removed": {token: bound.Token, err: rose.TokenInvalid}})
		if i, err := w.db.Invites().Get(t.Context(), code); err != nil || i.Active {
			t.Errorf("the mailed invite is still active: %v", err)
		}
	})
}

// TestInviteeIsRateLimited checks that an invitee, whom the room exempts, cannot guess passwords without limit.
func TestInviteeIsRateLimited(t *testing.T) {
	limit := func(w *world) { w.Env.Gate = throttlingGate{w.Gate} }
	inBubble(t, limit, func(t *testing.T, w *world) {
		w.storeEvent()
		spec := eventRoom("event", persist.AccountID{}).Spec
		owner := w.Join(bridge.JoinRequest{Room: "event", Secret: "the owner's", Grant: bridge.Grant{ServerSecret: true}, Create: &spec})
		owner.Must(bridge.SetSecrets{Secrets: bridge.WithRoomPassword(nil, "changed")})
		w.checkJoins("event", map[string]joinCase{"guess": {token: w.token("bob"), password: "guess", err: rose.TooMany}})
	})
}

// throttlingGate is a login limiter that refuses every room password.
type throttlingGate struct{ bridge.Gate }

func (throttlingGate) Opened(bridge.Credentials) {}

func (throttlingGate) Try(bridge.Credentials) error {
	return bridge.Errorf(bridge.TooMany, "there were too many attempts")
}
