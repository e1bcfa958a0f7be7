package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func roomIn(r *http.Request) (bridge.RoomID, error) { return bridge.Normalize(r.PathValue("room")) }

// Settings is bridge.Settings in the API's form: text fields hide those that the store encodes as numbers.
type Settings struct {
	bridge.Settings
	DefaultRole string `json:"default_role,omitempty"`
	Limit       string `json:"limit,omitempty"` // a duration: 1h30m
}

func settingsOf(s bridge.Settings) Settings {
	out := Settings{Settings: s, DefaultRole: enumName(roleNames, s.Default)}
	if s.Limit != 0 {
		out.Limit = s.Limit.String()
	}
	return out
}

// Spec is the request to create a room.
type Spec struct {
	ID string `json:"id"`
	Settings
	Password *string           `json:"password,omitempty"` // required of every participant; grants the speaker role
	Secrets  map[string]string `json:"secrets,omitempty"`  // by role
	Keep     bool              `json:"keep,omitempty"`
}

func (s Spec) spec() (bridge.Spec, error) {
	out := bridge.Spec{Settings: s.Settings.Settings, Keep: s.Keep}
	var err error
	if out.ID, err = bridge.Normalize(s.ID); err != nil {
		return out, err
	}
	if keys := out.NegativeKeys(); len(keys) > 0 {
		return out, bridge.Errorf(bridge.BadRequest, "%s must not be negative", strings.Join(keys, " and "))
	}
	if s.Limit != "" {
		if out.Limit, err = time.ParseDuration(s.Limit); err != nil || out.Limit < 0 {
			return out, bridge.Errorf(bridge.BadRequest, "limit must be a duration such as 1h30m")
		}
	}
	if out.Default, err = roleNamed(s.DefaultRole); err != nil {
		return out, err
	}
	out.Default = cmp.Or(out.Default, bridge.Speaker) // in an operator's room, guests are not moderators by default
	out.Secrets, err = s.secrets(out.Default)
	return out, err
}

func (s Spec) secrets(defaultRole bridge.Role) (map[bridge.Role]bridge.Secret, error) {
	secrets := map[bridge.Role]bridge.Secret{}
	for name, secret := range s.Secrets {
		role, err := roleNamed(name)
		if err != nil || role == bridge.NoRole {
			return nil, bridge.Errorf(bridge.BadRequest, "the keys of secrets must be listener, speaker or moderator")
		}
		if secret != "" {
			secrets[role] = bridge.Secret(secret)
		}
	}
	if s.Password == nil {
		return secrets, nil
	}
	password := bridge.Secret(*s.Password)
	if err := bridge.CheckRoomPassword(secrets, password, defaultRole); err != nil {
		return nil, err
	}
	return bridge.WithRoomPassword(secrets, password), nil
}

// Warnings lists the ways in which the room would be more open than its passwords suggest.
func (s Spec) Warnings() []string {
	spec, err := s.spec()
	if err != nil {
		return nil
	}
	return bridge.RoomPasswordWarnings(spec.Secrets, spec.Default)
}

func roleNamed(name string) (bridge.Role, error) {
	if i := slices.Index(roleNames, name); i >= 0 {
		return bridge.Role(i), nil
	}
	return 0, bridge.Errorf(bridge.BadRequest, "%q is not a role: expected one of %s", name, strings.Join(roleNames[1:], ", "))
}

func (d *Dialect) create(w http.ResponseWriter, r *http.Request) error {
	var in Spec
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	spec, err := in.spec()
	if err == nil {
		err = d.checkHome(spec.Home)
	}
	if err = cmp.Or(err, applyNoWebhooks(r, &spec)); err != nil {
		return err
	}
	var data *persist.RoomData
	if d.cfg.Removed != nil {
		if data, err = d.cfg.Removed.Inherit(r.Context(), &spec); err != nil {
			return err
		}
	}
	if err := d.createRoom(r.Context(), spec); err != nil {
		return err
	}
	info, err := d.host.Lookup(r.Context(), spec.ID)
	if err != nil {
		return err
	}
	room := roomOf(info)
	room.Restored = data
	writeJSON(w, http.StatusCreated, room)
	return nil
}

// applyNoWebhooks applies the parameter "no_webhooks". It is not in the body, where a node of the previous release
// would refuse it.
func applyNoWebhooks(r *http.Request, spec *bridge.Spec) error {
	on, err := readFlag(r, "no_webhooks")
	if on {
		spec.Attrs = map[string]string{bridge.AttrNoWebhooks: "1"}
	}
	if on && spec.Keep {
		return bridge.Errorf(bridge.BadRequest, "no_webhooks is only for temporary rooms: omit it or keep")
	}
	return err
}

// command sends one command to the request's room and responds with 204.
func (d *Dialect) command(w http.ResponseWriter, r *http.Request, c bridge.Command) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	err = d.withSession(r.Context(), id, func(s *bridge.Session) error { return s.Do(r.Context(), c) })
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// createRoom starts a room. It first stores a room with Keep, so that the room survives a restart.
func (d *Dialect) createRoom(ctx context.Context, spec bridge.Spec) error {
	if !spec.Keep || d.store == nil {
		return d.createTemporaryRoom(ctx, spec)
	}
	if _, err := d.host.Lookup(ctx, spec.ID); err == nil {
		return bridge.Errorf(bridge.Exists, "the room already exists")
	}
	if err := d.store.Rooms().Create(ctx, persist.StoredRoom{Spec: spec}); err != nil {
		return err
	}
	spec.Stored = true
	// A join or a starting node may have opened the room from the store meanwhile.
	err := d.host.Create(ctx, spec)
	if err == nil || bridge.CodeOf(err) == bridge.Exists && d.isRunningAs(ctx, spec) {
		return nil
	}
	if err := d.store.Rooms().UndoCreate(ctx, spec.ID); err != nil {
		d.log.Warn("room creation failed, and its stored entry could not be removed", "room", string(spec.ID), "err", err)
	}
	return err
}

func (d *Dialect) createTemporaryRoom(ctx context.Context, spec bridge.Spec) error {
	if err := d.host.Create(ctx, spec); err != nil || d.cfg.Access == nil {
		return err
	}
	if err := d.cfg.Access.RecordSpelling(ctx, spec.ID); err != nil {
		d.log.Warn("could not store the room's spelling; only its exact name leads to it", "room", string(spec.ID), "err", err)
	}
	return nil
}

// isRunningAs reports whether a room is running with the title and the access rules of spec.
func (d *Dialect) isRunningAs(ctx context.Context, spec bridge.Spec) bool {
	got, err := d.host.Lookup(ctx, spec.ID)
	want := spec.Info()
	sameAccess := got.WaitingRoom == want.WaitingRoom && got.Invited == want.Invited && got.Users == want.Users && maps.Equal(got.Secured, want.Secured)
	return err == nil && got.Title == want.Title && sameAccess
}

// isKept reports whether createRoom has stored a room.
func isKept(r persist.StoredRoom) bool { return r.Creator.IsZero() && r.Spec.Keep }

// Kick is the request to remove a participant from a room.
type Kick struct {
	Participant bridge.ParticipantID `json:"participant"`
	Ban         bool                 `json:"ban,omitempty"`
	Reason      string               `json:"reason,omitempty"`
}

func (d *Dialect) kick(w http.ResponseWriter, r *http.Request) error {
	var in Kick
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	if in.Participant.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "participant is missing")
	}
	return d.command(w, r, bridge.Kick{Target: in.Participant, Ban: in.Ban, Reason: in.Reason})
}

// Admit is the request to admit a participant from the waiting room or, with Reject, to disconnect it.
type Admit struct {
	Participant bridge.ParticipantID `json:"participant"`
	Reject      bool                 `json:"reject,omitempty"`
}

func (d *Dialect) admit(w http.ResponseWriter, r *http.Request) error {
	var in Admit
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	if in.Participant.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "participant is missing")
	}
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	err = d.withSession(r.Context(), id, func(s *bridge.Session) error {
		if slices.ContainsFunc(s.At.Participants, func(p bridge.Participant) bool { return p.ID == in.Participant }) {
			return bridge.Errorf(bridge.BadRequest, "the participant is not in the waiting room")
		}
		return s.Do(r.Context(), bridge.Admit{Target: in.Participant, OK: !in.Reject})
	})
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// Mute is the request to ask participants to mute a track or, with Force, to force-mute it. Empty Participants
// means all except moderators.
type Mute struct {
	Participants []bridge.ParticipantID `json:"participants,omitempty"`
	Track        string                 `json:"track"`
	Force        bool                   `json:"force,omitempty"`
	Off          bool                   `json:"off,omitempty"`
}

func (d *Dialect) mute(w http.ResponseWriter, r *http.Request) error {
	var in Mute
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	track := slices.Index(trackNames, in.Track)
	if track < 0 {
		return bridge.Errorf(bridge.BadRequest, "track must be audio or video")
	}
	return d.command(w, r, bridge.Mute{Targets: in.Participants, Track: bridge.Track(track), Force: in.Force, Off: in.Off})
}

// Lock is the request to lock or unlock a room.
type Lock struct {
	On bool `json:"on"`
}

func (d *Dialect) lock(w http.ResponseWriter, r *http.Request) error {
	var in Lock
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	return d.command(w, r, bridge.Lock{On: in.On})
}

// Move is the request to invite a participant to another room or, with Force, to move it there.
type Move struct {
	Participant bridge.ParticipantID `json:"participant"`
	Room        string               `json:"room"`
	Force       bool                 `json:"force,omitempty"`
}

func (d *Dialect) move(w http.ResponseWriter, r *http.Request) error {
	var in Move
	if err := readJSON(w, r, &in); err != nil {
		return err
	}
	to, err := d.roomNamed(r, in.Room)
	if err != nil {
		return err
	}
	if in.Participant.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "participant is missing")
	}
	if in.Force {
		return d.transfer(w, r, bridge.Transfer{Target: in.Participant, Room: to})
	}
	return d.command(w, r, bridge.MoveTo{Target: in.Participant, Room: to})
}
