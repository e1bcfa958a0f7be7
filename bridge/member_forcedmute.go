package bridge

func muteBit(src Source, t Track) uint8 { return 1 << (2*uint8(src) + uint8(t)) }

// AdminService is the dialect name of the admin API's service.
const AdminService = "admin"

// IsForceMuted reports whether a moderator has force-muted a participant's microphone or camera; see MutedTracks.
func (p Participant) IsForceMuted(t Track) bool { return p.MutedTracks&muteBit(Camera, t) != 0 }

// isForceMuted reports whether a moderator has force-muted a track. A muted microphone also mutes screen audio, which
// could carry the same voice.
func (r *room) isForceMuted(m *member, src Source, t Track) bool {
	mutes := m.attendance.Mutes
	if r.disablesMicrophone(m) {
		mutes |= muteBit(Camera, Audio)
	}
	return mutes&muteBit(src, t) != 0 || t == Audio && mutes&muteBit(Camera, Audio) != 0
}

// forceMute sets or lifts the forced mute of a track of a person's camera or screen. It applies to every stream of that
// source, so republishing does not bypass it.
func (r *room) forceMute(t *member, src Source, track Track, on bool, by ParticipantID) {
	at := r.stamp()
	r.attendances.changePerson(t, (*Attendance).sharesRestrictions, func(a *Attendance, o *member) {
		*a.Decided.mute(src, track) = at
		if a.Mutes &^= muteBit(src, track); on {
			a.Mutes |= muteBit(src, track)
		}
		if o != nil {
			r.applyMutes(o, by)
		}
	})
}

// applyMutes updates a member's streams to the forced mutes of its attendance and of the meeting.
func (r *room) applyMutes(m *member, by ParticipantID) {
	shown := m.MutedTracks
	if m.exportMutes() {
		r.announceChange(m, PresenceChanged, ParticipantID{})
	} else if m.MutedTracks != shown && m.isInside() && m.In.IsZero() {
		r.broadcastIf(Changed{P: m.Participant, Changes: PresenceChanged}, func(o *member) bool { return o.Dialect == AdminService && o.seesHidden() })
	}
	for _, p := range r.pubOrder {
		if p.owner != m {
			continue
		}
		for _, track := range tracks() {
			switch state, muted := p.State(track), r.isForceMuted(m, p.Source, track); {
			case muted && state != Absent:
				r.setTrack(p, track, ForceMuted, by)
			case !muted && state == ForceMuted:
				r.setTrack(p, track, Muted, by)
			}
		}
	}
}

// exportMutes copies the forced mutes to Participant.ForcedMutes, and reports whether that has changed.
func (m *member) exportMutes() bool {
	was := m.ForcedMutes
	m.MutedTracks = m.attendance.Mutes
	m.ForcedMutes, m.Voter, m.Origin = m.attendance.Mutes, m.attendance.Voter, m.attendance.Origin
	if m.In.IsZero() {
		m.Participant = withoutGroup(m.Participant)
	}
	return m.ForcedMutes != was
}

// muteOnce implements Mute.Once.
func (r *room) muteOnce(t *member, c Mute, by ParticipantID) {
	for _, p := range r.pubOrder {
		named := p.Source == c.Source && (c.Publication.IsZero() || c.Publication == p.ID)
		if p.owner == t && named && p.State(c.Track) == Live {
			r.setTrack(p, c.Track, Muted, by)
		}
	}
}

// liftAbsentMutes lifts the forced mute of one track for all absent participants.
func (t *attendanceTable) liftAbsentMutes(src Source, track Track, at Stamp) {
	for i := range t.absent {
		t.absent[i].Mutes &^= muteBit(src, track)
		*t.absent[i].Decided.mute(src, track) = at
	}
}
