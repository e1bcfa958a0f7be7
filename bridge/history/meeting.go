package history

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

const (
	// MaxRecords is the number of records that ReadMeeting returns at most.
	MaxRecords = 500
	// meetingGap is how long a room is empty between two meetings. It covers the time since a crashed node's last
	// write, and the restart.
	meetingGap = 3 * time.Minute
	// maxSearches bounds the searches for the start and the end of one meeting.
	maxSearches = 16
	// maxOverlap is how long a node may hold the session of a client that has already joined again.
	maxOverlap = 2 * time.Minute
)

// A Meeting is a period in which a room was never empty for more than three minutes. The ID of any of its records
// identifies it.
type Meeting struct {
	Room         bridge.RoomID `json:"room"`
	RoomTitle    string        `json:"room_title,omitempty"` // see Store.Titles
	Started      time.Time     `json:"started"`
	Until        time.Time     `json:"until"`
	Running      bool          `json:"running"`
	Truncated    bool          `json:"truncated,omitempty"` // the meeting has more records than these
	Participants []Participant `json:"participants"`        // in the order of their first join
}

// A Participant is one attendance of a meeting, with all its reconnects.
type Participant struct {
	Name       string        `json:"name"` // the latest
	User       bridge.UserID `json:"user,omitempty"`
	Joined     time.Time     `json:"joined"`
	Until      time.Time     `json:"until"`
	End        End           `json:"end,omitempty"`
	Reconnects int           `json:"reconnects"` // within its records and between them
	Cause      Cause         `json:"cause"`
	Impaired   map[Cause]int `json:"impaired_seconds,omitempty"`
	Records    []Record      `json:"records"` // oldest first
}

// ReadMeeting returns the meeting to which a record belongs, or bridge.NotFound. A truncated meeting includes that record.
func ReadMeeting(ctx context.Context, s Store, record bridge.UUID, now time.Time) (Meeting, error) {
	first, err := s.Get(ctx, record)
	if err != nil {
		return Meeting{}, err
	}
	q, complete := Query{Room: first.Room, From: first.Joined, To: first.Until, Limit: MaxRecords + 1}, false
	found := []Record{first}
	for i := 0; i < maxSearches && len(found) <= MaxRecords; i++ {
		if complete = !q.widen(found); complete {
			break
		}
		if found, err = s.Search(ctx, q); err != nil {
			return Meeting{}, err
		}
	}
	if len(found) > MaxRecords { // prefer the participants who were present together with this one
		q.From, q.To = first.Joined.Add(-meetingGap), first.Until.Add(meetingGap)
	}
	q.Limit, q.WithSeries = MaxRecords, true
	if found, err = s.Search(ctx, q); err != nil {
		return Meeting{}, err
	}
	if !slices.ContainsFunc(found, func(r Record) bool { return r.ID == record }) {
		found = append(found[:min(len(found), MaxRecords-1)], first)
	}
	m := Assemble(found, now)
	titles, err := s.Titles(ctx, []bridge.RoomID{m.Room})
	m.Truncated, m.RoomTitle = !complete, titles[m.Room]
	return m, err
}

// widen extends the query's period to meetingGap around the records, and reports whether it has grown.
func (q *Query) widen(records []Record) (grown bool) {
	for i := range records {
		if from := records[i].Joined.Add(-meetingGap); from.Before(q.From) {
			q.From, grown = from, true
		}
		if to := records[i].Until.Add(meetingGap); to.After(q.To) {
			q.To, grown = to, true
		}
	}
	return grown
}

// Assemble combines the records of one meeting into participants, and determines the likely cause for each.
func Assemble(records []Record, now time.Time) Meeting {
	m := Meeting{Participants: []Participant{}}
	for _, r := range slices.SortedStableFunc(slices.Values(records), func(a, b Record) int { return a.Joined.Compare(b.Joined) }) {
		if len(m.Participants) == 0 {
			m.Room, m.Started = r.Room, r.Joined
		}
		if r.Until.After(m.Until) {
			m.Until = r.Until
		}
		r.Settle(now)
		m.findParticipant(&r).add(r)
	}
	m.Running = slices.ContainsFunc(m.Participants, func(p Participant) bool { return p.End == "" })
	return m
}

// findParticipant returns the participant whose attendance a record continues, or a new one.
func (m *Meeting) findParticipant(r *Record) *Participant {
	i := slices.IndexFunc(m.Participants, func(p Participant) bool { return p.latest().Participant == r.Participant })
	if i < 0 {
		i = slices.IndexFunc(m.Participants, func(p Participant) bool { return r.sameClient(p.latest()) && r.follows(p.latest()) })
	}
	if i < 0 {
		i, m.Participants = len(m.Participants), append(m.Participants, Participant{Joined: r.Joined, Impaired: map[Cause]int{}})
	}
	return &m.Participants[i]
}

func (p *Participant) latest() *Record { return &p.Records[len(p.Records)-1] }

// sameClient reports whether two records probably come from one person's client.
func (r *Record) sameClient(o *Record) bool {
	switch {
	case r.Device != "" && r.Device == o.Device:
		return true
	case r.User != "" && r.User == o.User:
		return r.Name == o.Name
	}
	return r.User == o.User && r.Name != "" && r.Name == o.Name && r.Dialect == o.Dialect && r.Client == o.Client
}

// follows reports whether r has replaced an earlier session. Concurrent sessions are different participants.
func (r *Record) follows(earlier *Record) bool {
	overlap := earlier.Until.Sub(r.Joined)
	if earlier.End == EndLost || earlier.End == EndMoved {
		return overlap < maxOverlap
	}
	return overlap < time.Second
}

func (p *Participant) add(r Record) {
	if len(p.Records) > 0 && (p.End != EndMoved || !p.Until.Equal(r.Joined)) { // not just the next day of one session
		p.Reconnects++
	}
	p.Name, p.User, p.Until, p.End = r.Name, r.User, r.Until, r.End
	p.Reconnects += r.Reconnects
	for cause, seconds := range r.Impaired {
		p.Impaired[cause] += seconds
	}
	p.Cause, p.Records = likelyCause(p.Impaired), append(p.Records, r)
}
