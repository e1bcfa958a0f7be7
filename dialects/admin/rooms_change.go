package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// roomPatch is the request to change a room's settings. The keys that it lacks stay unchanged.
type roomPatch struct {
	values bridge.Settings
	keys   []string
	keep   *bool
}

func readRoomPatch(w http.ResponseWriter, r *http.Request) (p roomPatch, err error) {
	var in struct {
		Settings
		Keep *bool `json:"keep"`
	}
	var body bytes.Buffer
	r.Body = io.NopCloser(io.TeeReader(r.Body, &body))
	if err := readJSON(w, r, &in); err != nil {
		return p, err
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(body.Bytes(), &members) // readJSON has checked the document
	live, fixed := bridge.SettingKeys()
	for _, key := range slices.Sorted(maps.Keys(members)) {
		switch {
		case string(members[key]) == "null":
			return p, bridge.Errorf(bridge.BadRequest, "the value of %s cannot be null", key)
		case slices.Contains(live, key), slices.Contains(fixed, key):
			p.keys = append(p.keys, key)
		case key != "keep": // the decoder ignores the case
			return p, bridge.Errorf(bridge.BadRequest, "unknown field %q", key)
		}
	}
	if len(members) == 0 {
		return p, bridge.Errorf(bridge.BadRequest, "the request has no setting")
	}
	spec, err := Spec{ID: "room", Settings: in.Settings}.spec()
	p.values, p.keep = spec.Settings, in.Keep
	p.values.Title = bridge.SingleLine(p.values.Title)
	return p, cmp.Or(err, p.values.Check())
}

func (p roomPatch) applyTo(s bridge.Settings) bridge.Settings { return s.With(p.values, p.keys) }

func (p roomPatch) applyToStored(room *persist.StoredRoom) error {
	if !isKept(*room) {
		return errUsersRoom()
	}
	if p.keep != nil && !*p.keep {
		return errStaysKept()
	}
	room.Spec.Settings, room.Updated = p.applyTo(room.Spec.Settings), time.Now()
	return nil
}

// checkRunning returns Exists if a running room cannot take the change.
func (p roomPatch) checkRunning(room bridge.Info) error {
	room.Default = cmp.Or(room.Default, bridge.Speaker) // as settingsOf and Spec.spec treat it
	_, fixed := room.Reconfigured(p.applyTo(room.Settings))
	advice := "close the room, and create it again"
	if room.Keep {
		advice = `end its meeting with "room close", and repeat the change before the next join`
	}
	switch {
	case room.Realm.IsAccount():
		return errUsersRoom()
	case !isMeeting(room):
		return bridge.Errorf(bridge.Exists, "cannot change a breakout room or a room of the server")
	case len(fixed) > 0:
		return bridge.Errorf(bridge.Exists, "cannot change %s while the room runs: %s", strings.Join(fixed, " and "), advice)
	}
	return nil
}

func errUsersRoom() error {
	return bridge.Errorf(bridge.Exists, "cannot change a user's room: its owner changes it on the home page, or in the client that has created it")
}

func errStaysKept() error {
	return bridge.Errorf(bridge.Exists, `cannot stop keeping the room, because it would lose its chat, bans and links: delete it with "room delete"`)
}

func (d *Dialect) changeRoom(w http.ResponseWriter, r *http.Request) error {
	p, err := readRoomPatch(w, r)
	if err != nil {
		return err
	}
	id, err := roomIn(r)
	if err != nil {
		return err
	}
	if d.isConfigured(id) {
		return bridge.Errorf(bridge.Exists, "cannot change a configured room: change it in the configuration, and reload")
	}
	room, err := d.applyPatch(r.Context(), id, p)
	if err != nil {
		return err
	}
	d.markDeletable(&room)
	writeJSON(w, http.StatusOK, room)
	return nil
}

func (d *Dialect) applyPatch(ctx context.Context, id bridge.RoomID, p roomPatch) (Room, error) {
	info, err := d.host.Lookup(ctx, id)
	if bridge.CodeOf(err) == bridge.NotFound && d.store != nil {
		return d.changeStopped(ctx, id, p)
	}
	if err == nil {
		err = p.checkRunning(info)
	}
	switch {
	case err != nil:
	case info.Keep:
		err = d.changeKept(ctx, id, p)
	case p.keep != nil && *p.keep:
		// In two steps, because a node of the previous release would take the settings and ignore Configure.Keep.
		if err = d.keepRoom(ctx, info); err == nil && len(p.keys) > 0 {
			err = d.changeKept(ctx, id, p)
		}
	default:
		err = d.amendRunning(ctx, id, p, info.Settings)
	}
	if err != nil {
		return Room{}, err
	}
	info, err = d.host.Lookup(ctx, id)
	return roomOf(info), err
}

// amendRunning sends a patch to a running room. A node of the previous release takes the whole definition.
func (d *Dialect) amendRunning(ctx context.Context, id bridge.RoomID, p roomPatch, defined bridge.Settings) error {
	if len(p.keys) == 0 {
		return nil
	}
	return bridge.RunCommands(ctx, d.host, id, "admin", bridge.Configure{Settings: p.applyTo(defined), Only: p.keys})
}

// changeKept stores the change first, so that a restart or a failover applies it even if the room does not respond.
func (d *Dialect) changeKept(ctx context.Context, id bridge.RoomID, p roomPatch) error {
	if d.store == nil {
		return bridge.Errorf(bridge.NotSupported, "cannot change a kept room: the node has no database")
	}
	stored, err := d.store.Rooms().Change(ctx, id, p.applyToStored)
	if bridge.CodeOf(err) == bridge.NotFound {
		return bridge.Errorf(bridge.Exists, "cannot change the room: it has been deleted, or removed from the configuration")
	}
	if err != nil {
		return err
	}
	return d.amendRunning(ctx, id, p, stored.Spec.Settings)
}

// changeStopped changes a kept room that does not run. It opens the room only if a moderator's earlier change could
// otherwise outlast the patch, which replaces it only for the keys in which the definition changes.
func (d *Dialect) changeStopped(ctx context.Context, id bridge.RoomID, p roomPatch) (Room, error) {
	var was bridge.Settings
	stored, err := d.store.Rooms().Change(ctx, id, func(room *persist.StoredRoom) error {
		was = room.Spec.Settings
		if err := p.applyToStored(room); err != nil || room.Spec.Home == was.Home {
			return err
		}
		return d.checkHome(room.Spec.Home)
	})
	if err != nil {
		return Room{}, err
	}
	live, _ := bridge.SettingKeys()
	isRepeated := func(key string) bool { return slices.Contains(live, key) && was.With(p.values, []string{key}) == was }
	if slices.ContainsFunc(p.keys, isRepeated) && d.cfg.Access != nil {
		if err := d.cfg.Access.OpenKept(ctx, id); err != nil {
			return Room{}, err
		}
	}
	err = d.amendRunning(ctx, id, p, stored.Spec.Settings) // a client may also have opened it meanwhile
	if err := bridge.IgnoreCode(err, bridge.NotFound); err != nil {
		return Room{}, err
	}
	info, err := d.host.Lookup(ctx, id)
	if bridge.CodeOf(err) == bridge.NotFound {
		return d.describeStopped(ctx, stored)
	}
	return roomOf(info), cmp.Or(err, p.checkRunning(info))
}

func (d *Dialect) describeStopped(ctx context.Context, stored persist.StoredRoom) (Room, error) {
	if d.cfg.Access == nil {
		return stoppedRoomOf(stored.Info()), nil
	}
	info, err := d.cfg.Access.LookUpStopped(ctx, stored.Spec.ID) // it also reads the lock
	return stoppedRoomOf(info), err
}

// keepRoom stores a temporary room with its current settings and passwords. Its meeting continues.
func (d *Dialect) keepRoom(ctx context.Context, info bridge.Info) error {
	switch {
	case d.store == nil:
		return bridge.Errorf(bridge.NotSupported, "cannot keep the room: the node has no database")
	case info.Realm != bridge.OperatorRealm:
		return bridge.Errorf(bridge.Exists, "cannot keep the room: a client or an application has created it; close it, and create it with keep")
	case !info.HasWebhooks():
		return bridge.Errorf(bridge.Exists, "cannot keep the room: it was created with no_webhooks; close it, and create it with keep")
	}
	spec := bridge.Spec{ID: info.ID, Settings: info.Settings, Keep: true, Attrs: info.Attrs}
	if len(info.Secured) > 0 {
		c, err := d.store.Checkpoints().Load(ctx, info.ID) // no event or lookup has the passwords
		if err != nil {
			return &bridge.Error{Code: bridge.Unavailable, Msg: "cannot keep the room: its passwords cannot be read from the database; try again", Err: err}
		}
		spec.Secrets = c.Spec.Secrets
	}
	created, err := d.storeKept(ctx, spec)
	if err != nil {
		return err
	}
	err = d.startKeeping(ctx, spec)
	if created && err != nil && bridge.CodeOf(err) != bridge.Unavailable { // after a timeout, the room may depend on its entry
		if err := d.store.Rooms().UndoCreate(ctx, spec.ID); err != nil {
			d.log.Warn("the room could not be kept, and its stored entry could not be removed", "room", string(spec.ID), "err", err)
		}
	}
	return err
}

// storeKept also completes an earlier attempt whose room has not responded.
func (d *Dialect) storeKept(ctx context.Context, spec bridge.Spec) (created bool, err error) {
	err = d.store.Rooms().Create(ctx, persist.StoredRoom{Spec: spec})
	if bridge.CodeOf(err) != bridge.Exists {
		return err == nil, err
	}
	_, err = d.store.Rooms().Change(ctx, spec.ID, func(room *persist.StoredRoom) error {
		if !isKept(*room) {
			return errUsersRoom()
		}
		room.Spec, room.Updated = spec, time.Now()
		return nil
	})
	return false, err
}

func (d *Dialect) startKeeping(ctx context.Context, spec bridge.Spec) error {
	err := bridge.RunCommands(ctx, d.host, spec.ID, "admin", bridge.Configure{Settings: spec.Settings, Keep: true, Secrets: spec.Secrets})
	if err != nil {
		return err
	}
	info, err := d.host.Lookup(ctx, spec.ID)
	if err != nil {
		return &bridge.Error{Code: bridge.Unavailable, Msg: "the room does not respond, and may not be kept yet; try again", Err: err}
	}
	if !info.Keep { // a node of the previous release ignores Configure.Keep
		return bridge.Errorf(bridge.NotSupported, "cannot keep the room: its node runs an older version; upgrade or drain that node")
	}
	return nil
}
