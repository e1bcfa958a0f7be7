package bridge

import "slices"

// This file charges a room's memory to its creator; see LocalConfig.Memory.

// Estimates of memory use, in bytes.
const (
	roomBytes       = 16 << 10 // an empty room with its goroutine and mailbox
	entryBytes      = 256      // a message or a document, without its content
	attendanceBytes = 640
	departedBytes   = 512 + maxGoneAttrs
	// reservedBytes is charged for even the smallest room, so that a small meeting continues when its creator's other
	// rooms have exhausted the quota.
	reservedBytes = 56 << 10
)

// minGone is the number of departed participants that a room lists while the quota is exhausted.
const minGone = 8

// chargedTo returns the client against whose limits a room counts. That is none for the rooms of the operator and
// of LiveKit applications, and for their breakout rooms.
func (s Spec) chargedTo() Creator {
	if s.Keep || s.realm() == OperatorRealm || s.realm() == TokenRealm {
		return Creator{}
	}
	return Creator{User: s.Creator.User, Remote: s.Creator.Remote}
}

// estimateMemory returns the bytes that the room holds even without members.
func (r *room) estimateMemory() int {
	n := roomBytes + len(r.spec.Title) + len(r.spec.About) + r.docs.bytes + r.unconfirmed.bytes + r.current.Results.Value.size()
	for k, v := range r.spec.Attrs {
		n += len(k) + len(v)
	}
	n += max(r.chat.bytes, r.chat.recent.bytes) // both hold the newest messages, and share their texts
	n += entryBytes * (len(r.chat.stored) + len(r.chat.recent.messages) + len(r.docs.byKey))
	return n + attendanceBytes*(len(r.attendances.absent)+len(r.banned)) + departedBytes*len(r.gone)
}

// chargeMemory updates the room's part of its creator's usage.
func (r *room) chargeMemory() {
	if r.creator == (Creator{}) {
		return
	}
	was := r.charged
	if r.charged = max(reservedBytes, r.estimateMemory()); r.charged == was {
		return
	}
	// Leaving cannot be refused, so the list of departed participants shrinks instead.
	if exhausted := r.memory.Add(r.creator, r.charged-was); exhausted && len(r.gone) > minGone {
		r.gone = slices.Clone(r.gone[len(r.gone)-minGone:])
		r.chargeMemory()
	}
}

// checkMemory returns TooMany if the room may not grow by a number of bytes.
func (r *room) checkMemory(growth int) error {
	if growth <= 0 || r.creator == (Creator{}) || r.estimateMemory()+growth <= reservedBytes {
		return nil
	}
	return r.memory.Check(r.creator)
}

// checkAttendanceMemory is checkMemory for a joining member. Only a room that many persons have left refuses one, and
// never a person who returns.
func (r *room) checkAttendanceMemory(m *member, returns bool) error {
	if returns || !m.attends() || len(r.attendances.absent)*attendanceBytes < reservedBytes {
		return nil
	}
	return r.checkMemory(attendanceBytes)
}
