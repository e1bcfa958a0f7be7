package bridge

import (
	"reflect"
	"slices"
	"time"
)

// rules holds the decisions that outlast a meeting, and their results.
type rules struct {
	spec           Spec     // Secrets and Attrs are never modified in place
	defined        Settings // of the definition; spec.Settings adds the changes of moderators
	secretsVersion uint64   // counts changes of spec.Secrets
	banned         banList
	decided        Decisions
}

// mergeRules returns the local rules with the later decisions of another copy of the room, and reports whether that copy
// has a new ban or kick. It modifies neither argument.
func mergeRules(local rules, other Checkpoint) (merged rules, removes bool) {
	merged = local
	if other.Spec.realm() == local.spec.realm() {
		merged = mergeSettings(local, other)
	}
	d := &merged.decided
	d.Latest.advance(other.Decided.Latest)
	d.Ended.advance(other.Decided.Ended)
	d.Cleared.advance(other.Decided.Cleared)
	d.addClearings(other.Decided.GroupsCleared...)
	d.Unbanned.advance(other.Decided.Unbanned)
	if !d.Ended.covers(other.Joined) {
		d.Locked.advance(other.Decided.Locked)
		d.Unlocked.advance(other.Decided.Unlocked)
	}
	kicks := d.addRemovals(other.Decided.Removals...)
	d.addLifted(other.Decided.Lifted...)
	merged.banned, removes = local.banned.merge(other.Banned, *d)
	return merged, removes || kicks
}

// mergeSettings is the part of mergeRules for settings and passwords.
func mergeSettings(r rules, other Checkpoint) rules {
	for f, v := range reflect.ValueOf(&r.spec.Settings).Elem().Fields() {
		if key := settingKey(f); other.Decided.Settings[key] > r.decided.Settings[key] {
			v.Set(reflect.ValueOf(other.Spec.Settings).FieldByIndex(f.Index))
			r.decided.setSetting(key, other.Decided.Settings[key])
		}
	}
	if other.Decided.ChatSpares.At > r.decided.ChatSpares.At {
		r.decided.ChatSpares = other.Decided.ChatSpares
	}
	if other.Defined != nil && r.decided.Defined.advance(other.Decided.Defined) {
		r.defined, r.spec.OpenAddress = *other.Defined, other.Spec.OpenAddress
		r.spec.Revision.Row = other.Spec.Revision.Row
	}
	r.spec.LongAbout = r.spec.LongAbout || len(r.spec.About) > MaxAbout
	if r.decided.Secrets.advance(other.Decided.Secrets) {
		r.spec.Secrets, r.spec.DefinedSecrets = other.Spec.Secrets, other.Spec.DefinedSecrets
		r.spec.Revision.Secrets = other.Spec.Revision.Secrets
		r.secretsVersion++
	}
	return r
}

// mergeLock returns the lock after the later of locking and unlocking; d holds the local decisions before the merge. A
// lock that has lapsed because one copy was empty still holds for the participants of the other.
func mergeLock(l roomLock, d Decisions, other Checkpoint, isPresent func(Visitor) bool, now time.Time) roomLock {
	locks := d.Locked.advance(other.Decided.Locked)
	unlocks := d.Unlocked.advance(other.Decided.Unlocked)
	l.rejoining = slices.Clone(l.rejoining)
	if unlocks { // the permissions to rejoin have ended with the earlier lock
		l.rejoining = nil
	} else if other.Decided.Unlocked < d.Unlocked {
		other.Rejoining = nil
	}
	switch {
	case d.Unlocked > d.Locked:
		l.on = l.on && !unlocks
	case l.on, !other.Locked:
	case locks || len(other.Rejoining) > 0:
		l.on = true
		l.allowRejoin(now, slices.DeleteFunc(slices.Clone(other.Rejoining), isPresent)...)
	}
	return l
}
