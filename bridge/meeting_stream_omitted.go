package bridge

import (
	"cmp"
	"slices"
	"time"
)

// Limits of the list of participants that a stream leaves out.
const (
	omittedInterval = 10 * time.Second // leaves time to answer, and limits the rate of notices
	maxOmittedNames = 10
)

// reportOmitted notifies the moderators whose list of the participants that are left out has changed.
func (r *room) reportOmitted(now time.Time) {
	room := r.info()
	if r.stream.report = (time.Time{}); !room.IsStreamed() {
		return
	}
	if r.stream.report = now.Add(omittedInterval); room.Stream.Remote {
		return
	}
	omitted := r.listOmitted(room, now)
	for _, m := range r.members.order {
		// A node of the previous release lacks the texts, and its members are never notified.
		if !m.Can.Has(Managing) || m.Stream.Notified != room.Stream.ID || m.IsRemote() {
			continue
		}
		names := describeOmitted(room, omitted, m)
		if names.Equal(m.omitted) {
			continue
		}
		n := NewNotice("notice.stream.omitted", "names", names)
		if m.omitted = names; names.IsZero() {
			n = NewNotice("notice.stream.noneOmitted")
		}
		r.sendTo(m, n.Event(m.ID))
	}
}

// listOmitted returns the members that the stream leaves out, by name. It ignores those that cannot publish anyway, and newcomers.
func (r *room) listOmitted(room Info, now time.Time) (omitted []*member) {
	for _, m := range r.members.order {
		mayPublish := m.isInside() && m.In.IsZero() && m.Can&(PublishAudio|PublishVideo|PublishScreen) != 0
		isIncluded := room.WillStream(m.Participant) && m.Stream.Notified == room.Stream.ID
		if mayPublish && !isIncluded && now.Sub(m.Joined) >= omittedInterval {
			omitted = append(omitted, m)
		}
	}
	slices.SortStableFunc(omitted, func(a, b *member) int { return cmp.Compare(a.Name, b.Name) })
	return omitted
}

// describeOmitted lists the members other than the reader, each with the reason. The list is zero if there are none.
func describeOmitted(room Info, omitted []*member, reader *member) Notice {
	var names []Notice
	more := 0
	for _, m := range omitted {
		switch {
		case m == reader:
		case len(names) == maxOmittedNames:
			more++
		case m.Name == "":
			names = append(names, NewNotice(explainOmission(room, m), "name", NewNotice("notice.recording.unnamed")))
		default:
			names = append(names, NewNotice(explainOmission(room, m), "name", m.Name))
		}
	}
	if more > 0 {
		names = append(names, NewNotice("notice.recording.more", "count", more))
	}
	return JoinNotices(CommaList, names...)
}

func explainOmission(room Info, m *member) NoticeKind {
	switch {
	case room.objectsToStream(m.Participant):
		return "notice.stream.objected"
	case m.grant.Kind == GrantStreamKey:
		return "notice.stream.encoder"
	case m.Stream.Notified != room.Stream.ID:
		return "notice.recording.unnotified"
	case room.PreventsObjection(m.Participant):
		return "notice.stream.chatOff"
	case m.Shows.Has(NoObjection):
		return "notice.stream.cannotObject"
	}
	return "notice.stream.undecided"
}
