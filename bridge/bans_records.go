package bridge

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// BanRecord is the ban of one person, as moderators and operators see it. It contains no address and no secret.
type BanRecord struct {
	ID BanID
	// Name is the person's, and By the moderator's. Both are empty for a ban that is stored without BanDetails.
	Name, By string
	At       time.Time // zero for a ban that is stored without its time

	// These fields are the evidence that still counts.
	Account                UserID
	Link, Browser, Address bool

	AddressOnly bool // only the address identifies the person, so the ban also affects other guests there
	ForMeeting  bool // the whole ban ends with the meeting
}

// LiftBan is the command that lifts one ban. It requires the same as LiftBans, and returns NotFound for an unknown ban.
type LiftBan struct{ ID BanID }

// records returns the bans of a room, oldest first.
func (l banList) records(room Spec) (all []BanRecord) {
	index := map[BanID]int{}
	for _, b := range slices.SortedStableFunc(slices.Values(l), func(a, b Ban) int { return cmp.Compare(a.At, b.At) }) {
		id := b.id()
		if _, known := index[id]; !known {
			index[id] = len(all)
			all = append(all, BanRecord{ID: id, AddressOnly: true, ForMeeting: true})
		}
		rec := &all[index[id]]
		rec.addEvidence(b)
		if room.outlastsMeetings() && !b.endsWithMeeting(room) {
			rec.ForMeeting = false
		}
	}
	return all
}

func (rec *BanRecord) addEvidence(b Ban) {
	rec.Name, rec.By = cmp.Or(rec.Name, b.Details.Name), cmp.Or(rec.By, b.Details.By)
	if b.At != 0 {
		rec.At = time.Unix(0, int64(b.At))
	}
	switch user := string(b.User); {
	case b.isAddress() || b.Details.Anonymous:
		rec.Address = true
		return
	case strings.HasPrefix(user, secretPrefix):
		rec.Browser = true
	case strings.HasPrefix(user, inviteePrefix):
		rec.Link = true
	case b.Details.ForMeeting && strings.HasSuffix(user, pseudonymMark): // a federated server's pseudonym of an address
		rec.Address = true
	default:
		rec.Account = b.User
	}
	rec.AddressOnly = false
}

// listBans returns Snapshot.Bans for a member.
func (r *room) listBans(m *member) *[]BanRecord {
	if !m.isAccessService() {
		return nil
	}
	return new(r.banned.records(r.spec))
}

// ListBans returns the bans of a room as the store has them.
func (rec RoomRecord) ListBans() []BanRecord {
	stored := rec.mergeBans()
	return stored.banned.records(stored.spec)
}

// HasBanned reports whether the store has a ban of an account or an invitee.
func (rec RoomRecord) HasBanned(user UserID) bool {
	_, found := rec.mergeBans().banned.lookUp(banKey{user: user})
	return found
}

func (rec RoomRecord) mergeBans() (stored rules) {
	if c := cmp.Or(rec.Checkpoint, rec.Kept); c != nil {
		stored = rules{spec: c.Spec, banned: banList{}.with(c.current().Banned...), decided: c.Decided}
	}
	if rec.Bans != nil {
		stored, _ = mergeRules(stored, *rec.Bans)
	}
	stored.spec.Stored = rec.Definition != nil
	return stored
}

// outlastsMeetings reports whether the room has a definition, from which its next meeting starts.
func (s Spec) outlastsMeetings() bool { return s.Keep || s.Stored }

// banMember prevents t from rejoining, on behalf of m.
func (r *room) banMember(m, t *member, forMeeting bool) (BanID, error) {
	if r.protectsOwner(m, t) {
		return "", errOwner("banned")
	}
	if len(r.banned) >= MaxBans && r.banned.countPersons() >= MaxBans {
		return "", Errorf(TooMany, "cannot ban: the room already has %d bans; lift some of them", MaxBans)
	}
	who := t.attendance.identity()
	ban := Ban{At: r.stamp(), Details: BanDetails{Name: t.Name, By: m.Name, Anonymous: who.isAnonymous()}}
	ban.Details.SetIn, ban.Details.KeepsPerson = r.findLapse(m, t)
	var evidence []Ban
	for _, key := range append(who.keys(), r.attendances.listOtherBrowsers(&t.attendance)...) {
		if who.account != "" && r.attendances.hasOtherPersonIn(key, t) {
			continue
		}
		ban.User, ban.From = key.user, key.from
		isExtraAddress := key == who.address && !who.isAnonymous()
		isTemporary := key == who.secretKey() && who.temporary
		ban.Details.ForMeeting = forMeeting || isExtraAddress || isTemporary || r.spec.isOwnedBy(who.account)
		evidence = append(evidence, ban)
	}
	r.setBans(r.banned.with(evidence...))
	return ban.id(), nil
}

// maxOtherBrowsers limits the size of a ban, because a client chooses its secrets.
const maxOtherBrowsers = 4

// listOtherBrowsers returns the latest other secrets with which an account has attended. Signing out there must not evade
// its ban.
func (t *attendanceTable) listOtherBrowsers(a *Attendance) (keys []banKey) {
	t.each(func(o *Attendance, _ *member) {
		who := o.identity()
		sameAccount := !a.Shared && who.account == a.identity().account
		if sameAccount && o.hasEvidenceBeyond(a) && !slices.Contains(keys, who.secretKey()) {
			keys = append(keys, who.secretKey())
		}
	})
	return keys[max(0, len(keys)-maxOtherBrowsers):]
}

// hasOtherPersonIn reports whether a person whom the ban of a member does not remove is connected in a browser, or is its latest
// user and may return. That person may be the banned one after a sign-out, whom the moderator can see and ban too.
func (t *attendanceTable) hasOtherPersonIn(browser banKey, banned *member) bool {
	var isConnected, isLatest bool
	var latest Stamp
	t.each(func(a *Attendance, m *member) {
		if a.Kind.Hidden() || a.identity().secretKey() != browser {
			return
		}
		isOther := banned.attendance.compare(a, false) < likelyPerson && a.identity().account != banned.attendance.identity().account
		if isOther && !m.isDisconnected() && !m.Away {
			isConnected = true
		}
		if a.Stay.Joined >= latest {
			latest = a.Stay.Joined
			isLatest = isOther && (m != nil || a.isAdmitted())
		}
	})
	return isConnected || isLatest
}

// recordAbsentKick stores the removal of a participant who had already left, as kickMember does for a member.
func (r *room) recordAbsentKick(t *member, banned bool, ban BanID) {
	r.attendances.dropPrivileges(t, r.stamp())
	r.decided.addRemovals(Removal{ID: t.ID, At: r.stamp(), Banned: banned, Ban: ban})
}

func (r *room) setBans(next banList) {
	hadRemote := r.banned.hasRemote()
	r.banned = next
	r.changes.mark()
	if next.hasRemote() != hadRemote {
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// checkUnban requires a proven moderator in a defined room, whose bans may be its owner's.
func (r *room) checkUnban(m *member) error {
	if err := m.checkPermission(Kicking); err != nil {
		return err
	}
	if !m.Proven && !r.spec.realm().IsAdHoc() {
		return ErrUnproven("lift bans")
	}
	return nil
}

func (LiftBans) apply(r *room, m *member) error {
	if err := r.checkUnban(m); err != nil {
		return err
	}
	r.decided.Unbanned = r.stamp()
	r.setBans(nil)
	r.releaseNearBan()
	return nil
}

func (c LiftBan) apply(r *room, m *member) error {
	if err := r.checkUnban(m); err != nil {
		return err
	}
	isTarget := func(b Ban) bool { return b.id() == c.ID }
	isRetry := slices.Contains(r.decided.Lifted, c.ID)
	if !slices.ContainsFunc(r.banned, isTarget) && !isRetry {
		return Errorf(NotFound, "there is no such ban").WithReason("refusal.noBan")
	}
	r.liftBans(isTarget)
	return nil
}

// liftBans lifts the matching bans. match must treat all evidence of one ban alike.
func (r *room) liftBans(match func(Ban) bool) {
	for _, b := range r.banned {
		if match(b) {
			r.decided.addLifted(b.id())
			r.spareUnbanned(b.id())
		}
	}
	r.setBans(r.banned.without(match))
	r.releaseNearBan()
}

// releaseNearBan admits the members who wait only because of a ban that was lifted.
func (r *room) releaseNearBan() {
	for _, m := range r.members.order {
		if !m.NearBan || m.admitted {
			continue
		}
		if scope, _ := r.banned.find(m.attendance.identity()); scope != notBanned {
			continue
		}
		m.NearBan, m.attendance.BanCheck = false, 0
		if r.lock.on || r.needsAdmission(m) || m.attendance.isSentBack() {
			r.announceWaiting(m, false)
		} else {
			r.admitWaiting(m)
		}
	}
}

// spareUnbanned lets the person of a lifted ban pass the ban of another person at the same address.
func (r *room) spareUnbanned(id BanID) {
	for _, k := range r.decided.Removals {
		if k.Ban != id {
			continue
		}
		r.attendances.each(func(a *Attendance, _ *member) {
			if a.Visitor.ID == k.ID {
				a.BanCheck = banSpared
			}
		})
	}
}

func (d *Decisions) addLifted(ids ...BanID) {
	for _, id := range ids {
		if !slices.Contains(d.Lifted, id) {
			d.Lifted = append(slices.Clip(d.Lifted), id)
		}
	}
	d.Lifted = d.Lifted[max(0, len(d.Lifted)-MaxBans):]
}
