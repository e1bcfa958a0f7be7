package load

import "dragoman/bridge"

// joiners counts the recent joiners of each meeting.
type joiners struct {
	byRoom map[bridge.RoomID]int
	total  int
	capped int // with at most maxGroup for each meeting
}

// add changes a meeting's count by n, which may be negative.
func (j *joiners) add(room bridge.RoomID, n int) {
	if j.byRoom == nil {
		j.byRoom = map[bridge.RoomID]int{}
	}
	was := j.byRoom[room]
	j.total += n
	j.capped += min(was+n, maxGroup) - min(was, maxGroup)
	j.byRoom[room] = was + n
	if was+n == 0 {
		delete(j.byRoom, room)
	}
}

// largestGroup returns the meeting with the most joiners.
func (j *joiners) largestGroup() (largest bridge.RoomID) {
	most := 0
	for room, n := range j.byRoom {
		if n > most || n == most && room < largest {
			largest, most = room, n
		}
	}
	return largest
}

func (j *joiners) cappedWithout(room bridge.RoomID) int {
	return j.capped - min(j.byRoom[room], maxGroup)
}

// recountJoiners derives the recent joiners from the growth of each meeting during rampSamples. The lock is held.
func (c *Controller) recountJoiners() {
	before, now := c.sampleAt(rampSamples), c.sampleAt(0)
	c.recent, c.settled = joiners{}, min(before.participants, now.participants)
	for room, n := range now.rooms {
		c.recent.add(room, max(n-before.rooms[room], 0))
	}
	c.replacing = c.recent.total - (now.participants - c.settled)
	for room, n := range c.joining.byRoom {
		c.recent.add(room, n)
	}
}

// unsettled returns the number of additional participants whose media may not flow yet. The lock is held.
func (c *Controller) unsettled() int { return c.recent.total - c.replacing }

func countParticipants(sessions []bridge.LocalSession) (total int, byRoom map[bridge.RoomID]int) {
	byRoom = map[bridge.RoomID]int{}
	for _, s := range sessions {
		if s.Kind != bridge.Federated {
			total++
			byRoom[s.Room]++
		}
	}
	return total, byRoom
}
