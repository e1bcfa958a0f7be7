package bridge

import (
	"slices"
	"strings"
)

// Subjects lists the only participants that a recording can capture. The zero value stands for all participants.
type Subjects string

// AttrSubjects holds the Subjects of a service that sends Record. As an attribute, it survives a takeover by any release.
const AttrSubjects = "recording/subjects"

// maxSubjects keeps Subjects below MaxAttrs.
const maxSubjects = 1000

// NewSubjects returns the Subjects that include only the given participants, or all if there are more than 1000.
func NewSubjects(ids ...ParticipantID) Subjects {
	if len(ids) > maxSubjects {
		return ""
	}
	texts := []string{""} // an empty list must differ from the zero value
	for _, id := range ids {
		texts = append(texts, id.String())
	}
	slices.Sort(texts)
	return Subjects(strings.Join(slices.Compact(texts), ",") + ",")
}

// Includes reports whether a recording can capture a participant. Info.Records decides whether it may.
func (s Subjects) Includes(id ParticipantID) bool {
	return s == "" || strings.Contains(string(s), id.String())
}

// updateSubjects sets Info.Subjects after a change of the recorders. The last value stays without a recorder, because
// a successor may follow, and because a merged RoomChanged may overtake the end of the recording.
func (r *room) updateSubjects() {
	var all Subjects
	writers := r.listFileRecorders()
	for _, m := range writers {
		own := Subjects(m.Attrs[AttrSubjects])
		if own == "" || !m.isService() {
			all = ""
			break
		}
		all += own
	}
	if len(writers) > 0 && all != r.subjects {
		r.subjects = all
		r.changes.unsaved = true
		r.broadcast(RoomChanged{Room: r.info()})
	}
}
