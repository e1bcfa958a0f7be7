package admin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/directory"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/schedule"
)

// Users is a list of users, sorted by ID.
type Users struct {
	Users      []directory.User `json:"users"`
	Incomplete bool             `json:"incomplete,omitempty"` // there are more than directory.MaxUsers
}

// UserDetails is a user with the objects that a transfer would pass.
type UserDetails struct {
	directory.User
	Revoked    time.Time       `json:"revoked,omitzero"` // the links that the user has issued until then
	Meetings   []OwnedRoom     `json:"meetings"`
	Rooms      []OwnedRoom     `json:"rooms"`
	Recordings MediaRecordings `json:"recordings"`
}

// OwnedRoom is a user's meeting or room.
type OwnedRoom struct {
	Room    bridge.RoomID `json:"room"`
	Title   string        `json:"title"`
	Starts  time.Time     `json:"starts,omitzero"` // of the next date, or else of the last one unless it is cancelled
	Repeats bool          `json:"repeats,omitempty"`
	Ended   bool          `json:"ended,omitempty"`
	Invited int           `json:"invited"`
}

// guardUsers is guard for the routes that need Config.Users. It refuses read-only keys.
func (d *Dialect) guardUsers(h handler) http.Handler {
	return d.guard(func(w http.ResponseWriter, r *http.Request) error {
		switch {
		case d.isReadOnly(r):
			return bridge.Errorf(bridge.Forbidden, "a read-only key cannot read users, which are personal data")
		case d.cfg.Users == nil:
			return bridge.Errorf(bridge.NotSupported, "cannot manage users: the node has no database")
		}
		return h(w, r)
	})
}

func (d *Dialect) mountUsers(mux *http.ServeMux) {
	mux.Handle("GET /api/v1/users", d.guardUsers(d.listUsers))
	mux.Handle("GET /api/v1/users/{user}", d.guardUsers(d.showUser))
	mux.Handle("POST /api/v1/users/transfer", d.guardUsers(d.transferUser))
}

// resolveUser replaces a mail address with the ID of its user.
func (d *Dialect) resolveUser(ctx context.Context, text *string) error {
	if d.cfg.Users == nil {
		return nil
	}
	id, err := d.cfg.Users.Resolve(ctx, *text, "")
	*text = string(id)
	return err
}

// findUser returns the user that an ID or an address names. The ID needs no account if it owns a room, as that of a token may.
func (d *Dialect) findUser(ctx context.Context, text string, except bridge.UserID) (directory.User, error) {
	if !strings.ContainsAny(text, ":@") {
		return directory.User{}, bridge.Errorf(bridge.BadRequest, "invalid user %q: expected a mail address, or an ID such as file:NAME", text)
	}
	id, err := d.cfg.Users.Resolve(ctx, text, except)
	if err != nil {
		return directory.User{}, err
	}
	u, err := d.cfg.Users.Get(ctx, id)
	if bridge.CodeOf(err) == bridge.NotFound {
		if _, n, failed := d.store.Rooms().List(ctx, persist.AccountOf(id), 0, 1); n > 0 || failed != nil {
			return u, failed
		}
	}
	return u, err
}

func (d *Dialect) listUsers(w http.ResponseWriter, r *http.Request) error {
	all, more, err := d.cfg.Users.List(r.Context(), strings.TrimSpace(r.URL.Query().Get("search")))
	if err == nil {
		writeJSON(w, http.StatusOK, Users{append([]directory.User{}, all...), more})
	}
	return err
}

func (d *Dialect) showUser(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	u, err := d.findUser(ctx, r.PathValue("user"), "")
	if err != nil {
		return err
	}
	out := UserDetails{User: u, Meetings: []OwnedRoom{}, Rooms: []OwnedRoom{}}
	if out.Revoked, err = d.env.Revocations.RevokedAt(ctx, bridge.AccountIssuer(u.ID)); err != nil {
		return err
	}
	if err := d.addOwned(ctx, &out); err != nil {
		return err
	}
	if out.Recordings, err = (recorderAPI{d, d.env.Recorder}).findRecordings(r, recording.Filter{Account: u.ID, AnyRole: true, Recorded: true}); err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

func (d *Dialect) addOwned(ctx context.Context, u *UserDetails) error {
	owned, err := d.cfg.Users.Owners.ListOwned(ctx, persist.AccountOf(u.ID), u.Contact().Mail)
	for _, m := range owned {
		switch {
		case m.Cancelled:
		case m.ID.IsZero() || m.IsStandingRoom():
			u.Rooms = append(u.Rooms, OwnedRoom{Room: m.Room.Spec.ID, Title: m.Room.Spec.Title, Invited: m.Invited})
		default:
			next, err := d.env.Schedule().Next(ctx, m, time.Now())
			if err != nil {
				return err
			}
			listed := OwnedRoom{
				Room: m.Room.Spec.ID, Title: m.Title, Repeats: len(m.Recurrence) > 0,
				Ended: schedule.HasEnded(m, time.Now()) || next.Cancelled, Invited: m.Invited,
			}
			if !next.Cancelled {
				listed.Starts = next.Starts.At
			}
			u.Meetings = append(u.Meetings, listed)
		}
	}
	return err
}
