package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func (d *Dialect) list(w http.ResponseWriter, r *http.Request) error {
	infos, err := d.host.List(r.Context())
	if err != nil {
		return err
	}
	rooms := make([]Room, len(infos))
	where := d.where(r.Context())
	for i, info := range infos {
		rooms[i] = roomOf(info)
		rooms[i].Node = where[rooms[i].ID]
	}
	answer(w, http.StatusOK, map[string]any{"rooms": rooms})
	return nil
}

func roomIn(r *http.Request) (bridge.RoomID, error) { return bridge.Normalize(r.PathValue("room")) }

func (d *Dialect) show(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	return d.enter(r.Context(), id, func(s *bridge.Session) error {
		view := viewOf(s.At)
		view.Hidden = hiddenOf(s.At)
		view.Node = d.where(r.Context())[view.ID]
		answer(w, http.StatusOK, view)
		return nil
	})
}

// card tells the ways into a room, whether it exists yet or not.
func (d *Dialect) card(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	ways := []Way{}
	if d.cfg.Ways != nil {
		ways = append(ways, d.cfg.Ways(id)...)
	}
	answer(w, http.StatusOK, map[string]any{"room": string(id), "ways": ways})
	return nil
}

// traffic tells what the publications of this node bring, and to whom nothing gets through.
func (d *Dialect) traffic(w http.ResponseWriter, _ *http.Request) error {
	all := []Traffic{}
	if d.cfg.Traffic != nil {
		all = append(all, d.cfg.Traffic()...)
	}
	unreached := []string{}
	if d.cfg.Unreached != nil {
		unreached = append(unreached, d.cfg.Unreached()...)
	}
	trips := map[string]float64{}
	if d.cfg.RoundTrips != nil {
		trips = d.cfg.RoundTrips()
	}
	answer(w, http.StatusOK, map[string]any{"traffic": all, "unreached": unreached, "round_trip_ms": trips})
	return nil
}

func (d *Dialect) version(w http.ResponseWriter, _ *http.Request) error {
	answer(w, http.StatusOK, map[string]string{"version": d.cfg.Version})
	return nil
}

// Spec is what a room is made from, as the API takes it.
type Spec struct {
	ID          string            `json:"id"`
	Title       string            `json:"title,omitempty"`
	About       string            `json:"about,omitempty"`
	Password    *string           `json:"password,omitempty"` // for everyone; admits speakers
	Secrets     map[string]string `json:"secrets,omitempty"`  // by role
	DefaultRole string            `json:"default_role,omitempty"`
	Max         int               `json:"max,omitempty"`
	Limit       string            `json:"limit,omitempty"` // a duration: 1h30m
	WaitingRoom bool              `json:"waiting_room,omitempty"`
	NoHands     bool              `json:"no_hands,omitempty"`
	NoChat      bool              `json:"no_chat,omitempty"`
	MaxBitrate  int               `json:"max_bitrate,omitempty"`
	Keep        bool              `json:"keep,omitempty"`
	KeepChat    int               `json:"keep_chat,omitempty"`
	Unlisted    bool              `json:"unlisted,omitempty"`
	Home        string            `json:"home,omitempty"` // a LiveKit server, or "server/their room", that it is one with
}

func (s Spec) spec() (bridge.Spec, error) {
	out := bridge.Spec{
		Title: s.Title, About: s.About, Max: s.Max, WaitingRoom: s.WaitingRoom, NoHands: s.NoHands, NoChat: s.NoChat,
		MaxBitrate: s.MaxBitrate, Keep: s.Keep, KeepChat: s.KeepChat, Unlisted: s.Unlisted,
		Home: s.Home,
	}
	var err error
	if out.ID, err = bridge.Normalize(s.ID); err != nil {
		return out, err
	}
	if s.Max < 0 || s.KeepChat < 0 || s.MaxBitrate < 0 {
		return out, bridge.Errorf(bridge.BadRequest, "max, keep_chat and max_bitrate are at least 0")
	}
	if s.Limit != "" {
		if out.Limit, err = time.ParseDuration(s.Limit); err != nil || out.Limit < 0 {
			return out, bridge.Errorf(bridge.BadRequest, "limit is a duration like 1h30m")
		}
	}
	if out.Default, err = roleNamed(s.DefaultRole); err != nil {
		return out, err
	}
	out.Default = cmp.Or(out.Default, bridge.Speaker) // an operator's room has its moderators
	out.Secrets, err = s.secrets(out.Default)
	return out, err
}

func (s Spec) secrets(defaultRole bridge.Role) (map[bridge.Role]bridge.Secret, error) {
	secrets := map[bridge.Role]bridge.Secret{}
	for name, secret := range s.Secrets {
		role, err := roleNamed(name)
		if err != nil || role == bridge.NoRole {
			return nil, bridge.Errorf(bridge.BadRequest, "secrets are for listener, speaker and moderator")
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
	return 0, bridge.Errorf(bridge.BadRequest, "%q is not a role: %s", name, strings.Join(roleNames[1:], ", "))
}

func (d *Dialect) create(w http.ResponseWriter, r *http.Request) error {
	var in Spec
	if err := read(w, r, &in); err != nil {
		return err
	}
	spec, err := in.spec()
	if err == nil {
		err = d.checkHome(spec.Home)
	}
	if err != nil {
		return err
	}
	if err := d.keep(r.Context(), spec); err != nil {
		return err
	}
	if err := d.host.Create(r.Context(), spec); err != nil {
		if spec.Keep { // it is stored by now, and there was none before
			if forgotten := d.forget(r.Context(), spec.ID); forgotten != nil {
				d.log.Warn("a room that was not made is kept", "room", string(spec.ID), "err", forgotten)
			}
		}
		return err
	}
	info, err := d.host.Lookup(r.Context(), spec.ID)
	if err != nil {
		return err
	}
	answer(w, http.StatusCreated, roomOf(info))
	return nil
}

// command posts one command to the room of a request and answers with nothing.
func (d *Dialect) command(w http.ResponseWriter, r *http.Request, c bridge.Command) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	err = d.enter(r.Context(), id, func(s *bridge.Session) error { return s.Do(r.Context(), c) })
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// keep stores a room that is to be there after a restart. Exists: there is one of that id
// in the store.
func (d *Dialect) keep(ctx context.Context, spec bridge.Spec) error {
	if !spec.Keep || d.store == nil {
		return nil
	}
	return d.store.Rooms().Create(ctx, persist.StoredRoom{Spec: spec})
}

// forget takes that back. NotFound: it was not stored by an operator.
func (d *Dialect) forget(ctx context.Context, id bridge.RoomID) error {
	if d.store == nil {
		return bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	r, err := d.store.Rooms().Get(ctx, id)
	if err == nil && (!r.Creator.IsZero() || !r.Spec.Keep) {
		err = bridge.Errorf(bridge.NotFound, "the room is somebody else's")
	}
	if err != nil {
		return err
	}
	return d.store.Rooms().Delete(ctx, id)
}

func (d *Dialect) close(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	forgotten := d.forget(r.Context(), id)
	if code := bridge.CodeOf(forgotten); forgotten != nil && code != bridge.NotFound && code != bridge.BadRequest {
		return forgotten
	}
	err = d.enter(r.Context(), id, func(s *bridge.Session) error {
		return s.Do(r.Context(), bridge.CloseRoom{Reason: bridge.ByEnd})
	})
	if err != nil && (forgotten != nil || bridge.CodeOf(err) != bridge.NotFound) {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// Kick throws somebody out of a room.
type Kick struct {
	Participant bridge.ParticipantID `json:"participant"`
	Ban         bool                 `json:"ban,omitempty"`
	Reason      string               `json:"reason,omitempty"`
}

func (d *Dialect) kick(w http.ResponseWriter, r *http.Request) error {
	var in Kick
	if err := read(w, r, &in); err != nil {
		return err
	}
	if in.Participant.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "participant is missing")
	}
	return d.command(w, r, bridge.Kick{Target: in.Participant, Ban: in.Ban, Reason: in.Reason})
}

// Mute asks participants to mute a track, or with Force silences it. No
// participants: everybody but moderators.
type Mute struct {
	Participants []bridge.ParticipantID `json:"participants,omitempty"`
	Track        string                 `json:"track"`
	Force        bool                   `json:"force,omitempty"`
	Off          bool                   `json:"off,omitempty"`
}

func (d *Dialect) mute(w http.ResponseWriter, r *http.Request) error {
	var in Mute
	if err := read(w, r, &in); err != nil {
		return err
	}
	track := slices.Index(trackNames, in.Track)
	if track < 0 {
		return bridge.Errorf(bridge.BadRequest, "track is audio or video")
	}
	return d.command(w, r, bridge.Mute{Targets: in.Participants, Track: bridge.Track(track), Force: in.Force, Off: in.Off})
}

// Lock lets nobody into a room any more, or again.
type Lock struct {
	On bool `json:"on"`
}

func (d *Dialect) lock(w http.ResponseWriter, r *http.Request) error {
	var in Lock
	if err := read(w, r, &in); err != nil {
		return err
	}
	return d.command(w, r, bridge.Lock{On: in.On})
}

// Move invites somebody to another room.
type Move struct {
	Participant bridge.ParticipantID `json:"participant"`
	Room        string               `json:"room"`
}

func (d *Dialect) move(w http.ResponseWriter, r *http.Request) error {
	var in Move
	if err := read(w, r, &in); err != nil {
		return err
	}
	to, err := bridge.Normalize(in.Room)
	if err != nil {
		return err
	}
	if in.Participant.IsZero() {
		return bridge.Errorf(bridge.BadRequest, "participant is missing")
	}
	return d.command(w, r, bridge.MoveTo{Target: in.Participant, Room: to})
}
