package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// Imported is the result of Import.
type Imported struct {
	Events, Rooms, Invites int
	Exceptions             int      // changes to single dates of series
	DialIns                int      // dial-in numbers, also of events that were already in the store
	Present                int      // number of items that were already in the store
	Skipped                []string // skipped items, each with the reason
}

// exported is an event, a room or an invite in the form in which an OpenTalk controller lists it (PROTOCOL.md 4.4,
// 4.5).
type exported struct {
	eventFields
	expiration
	ID        string       `json:"id"`
	Type      string       `json:"type"` // set only for events
	CreatedBy exportedUser `json:"created_by"`
	CreatedAt time.Time    `json:"created_at"`
	Room      struct {
		roomFields
		dialInFields
		ID string `json:"id"`
	} `json:"room"`
	Truncated bool `json:"invitees_truncated"`
	Invitees  []struct {
		Profile exportedUser `json:"profile"`
		Status  string       `json:"status"`
	} `json:"invitees"`

	Series   persist.MeetingID `json:"recurring_event_id"` // this and the next two are set for exceptions
	Instance string            `json:"instance_id"`
	Status   instanceStatus    `json:"status"`

	Code   persist.InviteCode `json:"invite_code"`
	RoomID bridge.RoomID      `json:"room_id"`
	Active bool               `json:"active"`
}

type exportedUser struct {
	Mail string      `json:"email"`
	Role inviteeRole `json:"role"`
}

// Import stores events, rooms and invites that were exported from an OpenTalk controller. The items may be in any
// order, and keep their IDs and invite codes. Items that are already stored are not changed, except that an event
// without a dial-in number gets the exported one. Import uses only env.Store and env.Config.
func Import(ctx context.Context, env dialects.Env, items []json.RawMessage) (done Imported, err error) {
	srv := &server{cfg: DefaultConfig(), env: env}
	if err := env.Config(&srv.cfg); err != nil {
		return done, err
	}
	var events, exceptions, rooms, invites []exported
	for i, item := range items {
		var x exported
		switch err := json.Unmarshal(item, &x); {
		case err != nil:
			done.Skipped = append(done.Skipped, fmt.Sprintf("item %d%s", i+1, describeInvalidItem(item, err)))
		case !x.Code.IsZero():
			invites = append(invites, x)
		case x.Type == "exception":
			exceptions = append(exceptions, x)
		case x.Type != "":
			events = append(events, x)
		default:
			rooms = append(rooms, x)
		}
	}
	for _, x := range events { // first, because an event gives its room a title
		srv.importEventAndDialIn(ctx, x, &done)
	}
	for _, x := range exceptions {
		done.count(&done.Exceptions, "exception "+x.ID, srv.importException(ctx, x))
	}
	for _, x := range rooms {
		room, err := srv.importedRoom(ctx, x, x.ID, x.roomFields)
		if err == nil {
			err = env.Store.Rooms().Create(ctx, room)
		}
		done.count(&done.Rooms, "room "+x.ID, err)
	}
	for _, x := range invites {
		done.count(&done.Invites, "invite to room "+string(x.RoomID), srv.importInvite(ctx, x))
	}
	return done, ctx.Err()
}

// describeInvalidItem says which item could not be decoded, and why. It never quotes err, which might contain an
// invite code.
func describeInvalidItem(item json.RawMessage, err error) string {
	var fields map[string]any
	if json.Unmarshal(item, &fields) != nil {
		return ": not an event, a room or an invite"
	}
	which := ""
	if id, ok := fields["id"].(string); ok {
		which = fmt.Sprintf(" (ID %.64s)", id)
	}
	for _, name := range []string{"created_at", "expiration", "starts_at.datetime", "ends_at.datetime"} {
		outer, inner, nested := strings.Cut(name, ".")
		value := fields[outer]
		if object, ok := value.(map[string]any); ok && nested {
			value = object[inner]
		}
		if text := fmt.Sprint(value); value != nil && new(time.Time).UnmarshalText([]byte(text)) != nil {
			return fmt.Sprintf("%s: invalid date %.40q in %s: expected a form such as 2030-01-31T09:00:00Z", which, text, name)
		}
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		kind, _, _ := strings.Cut(e.Value, " ")
		return fmt.Sprintf("%s: %s must not be a JSON %s", which, e.Field[strings.LastIndex(e.Field, ".")+1:], kind)
	}
	return which + ": invite_code, recurring_event_id, status or an invitee's role is invalid"
}

func (i *Imported) count(stored *int, what string, err error) {
	switch {
	case err == nil:
		*stored++
	case bridge.CodeOf(err) == bridge.Exists:
		i.Present++
	default:
		i.Skipped = append(i.Skipped, what+": "+err.Error())
	}
}

func (srv *server) importedRoom(ctx context.Context, x exported, id string, f roomFields) (room persist.StoredRoom, err error) {
	var uuid bridge.UUID
	if uuid.UnmarshalText([]byte(id)) != nil || uuid.IsZero() {
		return room, errors.New("the room ID is not a UUID")
	}
	owner, err := srv.env.Store.Accounts().ByMail(ctx, x.CreatedBy.Mail)
	if bridge.CodeOf(err) == bridge.NotFound {
		return room, fmt.Errorf("no account for the owner %q: the owner must log in once with a verified mail address (or see oidc.trust_mail)", x.CreatedBy.Mail)
	}
	room = srv.newRoom(owner.ID, "", f.password(), f.waits())
	room.Spec.ID, room.Created = bridge.RoomID(uuid.String()), x.CreatedAt
	return room, errors.Join(err, f.check())
}

// importEventAndDialIn imports an event, and its dial-in number even if an earlier import has stored the event.
func (srv *server) importEventAndDialIn(ctx context.Context, x exported, done *Imported) {
	err := srv.importEvent(ctx, x)
	if done.count(&done.Events, "event "+x.ID, err); err != nil && bridge.CodeOf(err) != bridge.Exists {
		return
	}
	switch added, err := srv.importDialIn(ctx, bridge.RoomID(RoomUUID(bridge.RoomID(x.Room.ID))), x.Room.dialInFields); {
	case err != nil:
		done.Skipped = append(done.Skipped, "dial-in number of event "+x.ID+": "+err.Error())
	case added:
		done.DialIns++
	}
}

func (srv *server) importEvent(ctx context.Context, x exported) error {
	switch {
	case x.Type != "single" && x.Type != "recurring":
		return fmt.Errorf("items of the type %.20q are not imported: export the list of events", x.Type)
	case x.Truncated:
		return errors.New("the list of invitees is truncated: export with invitees_max=1000")
	}
	room, err := srv.importedRoom(ctx, x, x.Room.ID, x.Room.roomFields)
	if err != nil {
		return err
	}
	m := persist.Meeting{Room: room, Timeless: true, Creator: room.Creator, Created: x.CreatedAt, Sequence: -1}
	if err := errors.Join(m.ID.UnmarshalText([]byte(x.ID)), x.check(), x.apply(&m, time.Now(), room.Creator)); err != nil {
		return err
	}
	for _, i := range x.Invitees {
		who := persist.Attendee{Role: i.Profile.Role.stored()}
		switch a, err := srv.env.Store.Accounts().ByMail(ctx, i.Profile.Mail); {
		case err == nil:
			who.Account = a.ID
		case bridge.CodeOf(err) == bridge.NotFound:
			who.Mail = i.Profile.Mail
		default:
			return err
		}
		for answer, status := range statuses {
			if status == i.Status {
				who.Answer = answer
			}
		}
		m.Attendees = append(m.Attendees, who)
	}
	return srv.env.Store.Meetings().Create(ctx, m)
}

func (srv *server) importException(ctx context.Context, x exported) error {
	e, err := srv.env.Store.Meetings().Get(ctx, x.Series, persist.AccountID{})
	if bridge.CodeOf(err) == bridge.NotFound {
		return errors.New("its series is not imported")
	}
	if err := errors.Join(err, x.check()); err != nil {
		return err
	}
	r, err := srv.loadRecurring(ctx, e.Meeting)
	if err != nil {
		return err
	}
	start, err := r.findInstance(x.Instance)
	if err != nil {
		return err
	}
	if _, ok := r.exception(start); ok {
		return bridge.Errorf(bridge.Exists, "the instance is already changed")
	}
	_, err = srv.putException(ctx, r, start, instanceFields{x.Title, x.Description, x.AllDay, x.StartsAt, x.EndsAt, x.Status}, e.Creator)
	return err
}

func (srv *server) importInvite(ctx context.Context, x exported) error {
	room, err := srv.env.Store.Rooms().Get(ctx, x.RoomID)
	if err != nil {
		return err
	}
	now := time.Now()
	return srv.env.Store.Invites().Create(ctx, persist.Invite{
		Code: x.Code, Room: x.RoomID, Creator: room.Creator, Created: now, UpdatedBy: room.Creator, Updated: now, Expires: x.at(), Active: x.Active,
	})
}
