package bridge

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"time"
)

// PollInterval is the shortest time between two live results of a poll.
const PollInterval = 500 * time.Millisecond

// A Ballot is one person's vote in the running poll. As an Event it is sent to nodes, never to sessions, and completes
// ReplicatedSettings.Ballots. The JSON form is the stored form.
type Ballot struct {
	Poll    MessageID     `json:"poll"`
	Voter   ParticipantID `json:"voter"`   // see Attendance.Voter
	Choices uint64        `json:"choices"` // one bit for each; 0: withdrawn
	At      Stamp         `json:"at"`
}

// PollStatus is one participant's view of the running poll. It is sent within PollInterval of a join or a change, unless
// it has no content.
type PollStatus struct {
	Poll  MessageID
	Voted bool // by any connection of the person
	// Only for participants with Managing: the persons who have voted, and those in the room whose clients cannot.
	Voters, Unable int
}

func (Ballot) key() string     { return "" }
func (PollStatus) key() string { return "poll status" }

func (b Ballot) listChoices() (all []int) {
	for rest := b.Choices; rest != 0; rest &= rest - 1 {
		all = append(all, bits.TrailingZeros64(rest))
	}
	return all
}

// ballotBox holds the votes of the running poll, and is zero without one. A vote takes constant time.
type ballotBox struct {
	poll    MessageID
	byVoter map[ParticipantID]Ballot
	counts  [MaxChoices]int
	voters  int

	due       time.Time // of the next publishResult and sendPollStatus
	published time.Time // when the live result last changed
	edges     []*NodeQueue
}

func newBallotBox(p *Poll) ballotBox {
	return ballotBox{poll: p.ID, byVoter: map[ParticipantID]Ballot{}, due: time.Now().Add(PollInterval)}
}

// put stores the ballots that belong to the poll and are newer than the stored ones.
func (box *ballotBox) put(all ...Ballot) {
	for _, b := range all {
		if was := box.byVoter[b.Voter]; box.byVoter != nil && b.Poll == box.poll && b.At > was.At {
			box.count(was, -1)
			box.count(b, 1)
			box.byVoter[b.Voter] = b
		}
	}
}

func (box *ballotBox) count(b Ballot, weight int) {
	for _, i := range b.listChoices() {
		box.counts[i] += weight
	}
	if b.Choices != 0 {
		box.voters += weight
	}
}

func (box *ballotBox) list() []Ballot { return slices.Collect(maps.Values(box.byVoter)) }

// reveal returns a poll with the current result.
func (box *ballotBox) reveal(p *Poll) *Poll {
	next := *p
	next.Counts, next.Voters = slices.Clone(box.counts[:len(p.Choices)]), box.voters
	return &next
}

// close returns a poll with the final result.
func (box *ballotBox) close(p *Poll, stopped bool) *Poll {
	p = box.reveal(p)
	p.Over, p.Stopped = true, stopped
	return p
}

func (r *room) castBallot(b Ballot) {
	r.ballots.put(b)
	r.changes.markSoon()
	for _, q := range r.ballots.edges {
		q.pushToNode(b)
	}
	r.publishResult()
}

// publishResult announces the result of a live poll, unless it has done so within PollInterval.
func (r *room) publishResult() {
	if p := r.current.Poll.Value; p.Live && time.Since(r.ballots.published) >= PollInterval {
		if next := r.ballots.reveal(p); !next.equal(p) {
			r.current.Poll.Value, r.ballots.published = next, time.Now()
			r.changes.markSoon()
		}
	}
	r.announceActivities()
}

// sendPollStatus sends each member its status if that has changed, and updates the list of the other nodes.
func (r *room) sendPollStatus() {
	box, unable := &r.ballots, r.countUnable()
	box.due, box.edges = time.Now().Add(PollInterval), nil
	for _, m := range r.members.order {
		if q := m.out.nodeQueue; q != nil && !slices.Contains(box.edges, q) {
			box.edges = append(box.edges, q)
		}
		if !m.isElector() || m.Away || m.expected {
			m.pollStatus = PollStatus{}
			continue
		}
		s := PollStatus{Poll: box.poll, Voted: box.byVoter[m.attendance.voter()].Choices != 0}
		if m.Can.Has(Managing) {
			s.Voters, s.Unable = box.voters, unable
		}
		if m.pollStatus.Poll != box.poll {
			m.pollStatus = PollStatus{Poll: box.poll}
		}
		if s != m.pollStatus {
			m.pollStatus = s
			r.sendTo(m, s)
		}
	}
}

// countUnable returns the number of persons in the room who have not voted, and have no client that can.
func (r *room) countUnable() int {
	unable := map[ParticipantID]bool{}
	for _, m := range r.members.order {
		if voter := m.attendance.voter(); m.isElector() && !m.canVote() && r.ballots.byVoter[voter].Choices == 0 {
			unable[voter] = true
		}
	}
	for _, m := range r.members.order {
		if m.isElector() && m.canVote() {
			delete(unable, m.attendance.voter())
		}
	}
	return len(unable)
}

// isElector reports whether a member is a person in the room of the poll.
func (m *member) isElector() bool {
	return m.isInside() && m.In.IsZero() && !m.Dependent && m.Attrs[AttrCopy] == ""
}

func (m *member) canVote() bool { return m.Kind != Phone && m.Shows.Has(ShowsPolls) }

func (a *Attendance) voter() ParticipantID { return cmp.Or(a.Voter, a.Visitor.ID) }
