package bridge

import (
	"maps"
	"reflect"
	"slices"
)

// This file combines a room's definition with the changes of its moderators (DECISIONS.md 42).

// redefined returns s with the values of the definition next, in the keys in which the definition was differs from it.
func (s Settings) redefined(was, next Settings) Settings {
	for f, v := range reflect.ValueOf(&s).Elem().Fields() {
		if is := reflect.ValueOf(next).FieldByIndex(f.Index); !is.Equal(reflect.ValueOf(was).FieldByIndex(f.Index)) {
			v.Set(is)
		}
	}
	return s
}

// planDefinition returns the defined and the running settings of a running room that gets a new definition.
func (r *rules) planDefinition(next Settings) (defined, running Settings) {
	defined, _ = r.defined.Reconfigured(next)
	defined.Title = SingleLine(defined.Title)
	return defined, r.spec.redefined(r.defined, defined)
}

func (c Configure) apply(r *room, m *member) error {
	if len(c.Only) > 0 || c.Keep {
		return r.amendDefinition(m, c)
	}
	if !m.isService() {
		return r.configure(m, c.Settings, false)
	}
	defined, running := r.planDefinition(c.Settings)
	if err := r.configure(m, running, false); err != nil {
		return err
	}
	r.spec.Stored = false // the configuration takes precedence over a kept room of its name
	r.setDefined(defined)
	return nil
}

func (r *room) setDefined(s Settings) {
	if s != r.defined {
		r.defined = s
		r.decided.Defined = r.stamp()
	}
}

// resetSettings discards the changes of moderators, except for a waiting room, whose participants keep their place.
func (r *room) resetSettings() {
	was, next := r.spec.Settings, r.rules
	next.spec.Settings = r.defined
	next.decided.ChatSpares.Value = false
	next.spec.WaitingRoom = next.spec.WaitingRoom || was.WaitingRoom
	if r.spec.DefinedSecrets != nil && !r.spec.defines(r.spec.Secrets) {
		next.spec.Secrets = maps.Clone(r.spec.DefinedSecrets)
		maps.DeleteFunc(next.spec.Secrets, func(_ Role, s Secret) bool { return s == "" })
		next.secretsVersion++
		next.decided.Secrets++
	}
	r.applyRules(next)
	r.stampSettings(was)
}

// defines reports whether these secrets are those of the room's definition.
func (s *Spec) defines(secrets map[Role]Secret) bool {
	differs := func(role Role) bool { return s.DefinedSecrets[role] != secrets[role] }
	return s.DefinedSecrets != nil && !slices.ContainsFunc([]Role{Listener, Speaker, Moderator}, differs)
}

func (c Checkpoint) overridesDefinition() bool {
	return c.Defined != nil && *c.Defined != c.Spec.Settings
}

// restoreSettings applies the moderators' changes in a checkpoint to a room that was opened from its definition.
func (r *room) restoreSettings(c Checkpoint) {
	isSameRoom := c.Spec.realm() == r.spec.realm() && !c.Decided.Closed.covers(c.Created)
	if c.Defined != nil && isSameRoom {
		r.spec.Settings = c.Spec.redefined(*c.Defined, r.defined)
		r.spec.LongAbout = r.spec.LongAbout || c.Spec.LongAbout
		r.stampSettings(c.Spec.Settings)
		if c.Spec.defines(r.spec.Secrets) {
			r.spec.Secrets = c.Spec.Secrets
		}
	} else if c.Spec.Settings != r.spec.Settings { // the values of a definition must not count as a moderator's decisions
		r.decided.Settings = nil
	}
	if !maps.Equal(c.Spec.Secrets, r.spec.Secrets) {
		r.decided.Secrets = 0
	}
}
