package bridge

import (
	"maps"
	"reflect"
	"slices"
	"time"
)

// This file has the operator's changes of single keys of a room's definition.

// SettingKeys returns the keys of Settings: those that Configure changes, and those that a running room cannot change.
func SettingKeys() (live, fixed []string) {
	for f := range reflect.TypeFor[Settings]().Fields() {
		if f.Tag.Get("reload") == "empty" {
			fixed = append(fixed, settingKey(f))
		} else {
			live = append(live, settingKey(f))
		}
	}
	return live, fixed
}

// With returns s with the values that from has for the given keys.
func (s Settings) With(from Settings, keys []string) Settings {
	for f, v := range reflect.ValueOf(&s).Elem().Fields() {
		if slices.Contains(keys, settingKey(f)) {
			v.Set(reflect.ValueOf(from).FieldByIndex(f.Index))
		}
	}
	return s
}

// Check returns BadRequest for settings with which no room can open.
func (s Settings) Check() error {
	s.Title = SingleLine(s.Title)
	return checkSpec(Spec{Settings: s})
}

// amendDefinition implements Configure.Only.
func (r *room) amendDefinition(m *member, c Configure) error {
	if !m.isService() || m.isHiddenClient() {
		return Errorf(Forbidden, "only the operator can change a room's definition")
	}
	if c.Keep {
		if err := r.checkKeepable(c.Secrets); err != nil {
			return err
		}
	}
	if err := r.configure(m, r.spec.With(c.Settings, c.Only), false); err != nil {
		return err
	}
	live, _ := SettingKeys()
	r.setDefined(r.defined.With(r.spec.Settings, slices.DeleteFunc(live, func(key string) bool { return !slices.Contains(c.Only, key) })))
	if c.Keep && !r.spec.Keep {
		r.startKeeping(c.Settings)
	}
	r.changes.mark() // the definition may have changed alone
	return nil
}

func (r *room) checkKeepable(stored map[Role]Secret) error {
	switch {
	case r.spec.realm() != OperatorRealm || r.spec.Parent != "":
		return Errorf(Exists, "cannot keep the room: a client or an application has created it")
	case !r.spec.Keep && !maps.Equal(stored, r.spec.Secrets):
		return Errorf(Exists, "cannot keep the room: its passwords have just changed; try again")
	}
	return nil
}

// startKeeping makes a temporary room the running instance of the stored room with these settings and its passwords.
func (r *room) startKeeping(defined Settings) {
	r.spec.Keep, r.spec.Stored, r.spec.Inherits = true, true, false
	r.spec.defineSecrets()
	r.setDefined(defined)
	if !r.members.hasDependents() {
		r.deadlines.empty = time.Time{}
	}
	if a := r.chat.archive; a.isTemporary() {
		clearTemporary := a.clearing()
		a.name = r.id
		r.followUp = r.recoverChat()
		a.enqueue(0, clearTemporary)
	}
	r.broadcast(RoomChanged{Room: r.info()})
}
