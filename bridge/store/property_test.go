package store_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// model is an in-memory reference for the expected list results.
type model struct {
	meetings  []persist.Meeting
	favorites map[persist.MeetingID]bool
	ann       persist.AccountID
	mail      string
}

// list evaluates a query by a full scan.
func (m model) list(q persist.Query) (ids []string) {
	var found []persist.Meeting
	for _, one := range m.meetings {
		if m.has(one, q) {
			found = append(found, one)
		}
	}
	slices.SortFunc(found, func(a, b persist.Meeting) int {
		return cmp.Or(a.Starts.At.Compare(b.Starts.At), a.Created.Compare(b.Created), strings.Compare(a.ID.String(), b.ID.String()))
	})
	for _, one := range found {
		ids = append(ids, one.ID.String())
	}
	return ids
}

func (m model) has(one persist.Meeting, q persist.Query) bool {
	answer := persist.Answer(99) // precedence: the creator, then the account's response, then the address's
	for _, a := range slices.Backward(one.Attendees) {
		if q.Mail != "" && strings.EqualFold(a.Mail, q.Mail) {
			answer = a.Answer
		}
	}
	for _, a := range slices.Backward(one.Attendees) {
		if a.Account == m.ann {
			answer = a.Answer
		}
	}
	if one.Creator == m.ann {
		answer = persist.Accepted
	}
	ends := one.Ends.At
	if len(one.Recurrence) > 0 {
		if ends = one.LastEnds; ends.IsZero() {
			ends = noon.AddDate(1000, 0, 0)
		}
	}
	bounded := !q.From.IsZero() || !q.To.IsZero()
	return answer != 99 && !one.Cancelled && (len(q.Answers) == 0 || slices.Contains(q.Answers, answer)) &&
		(q.Adhoc == nil || *q.Adhoc == one.Adhoc) && (q.Timeless == nil || *q.Timeless == one.Timeless) &&
		(!q.Favorites || m.favorites[one.ID]) && (!bounded || !one.Timeless) &&
		(q.From.IsZero() || ends.After(q.From)) && (q.To.IsZero() || one.Starts.At.Before(q.To))
}

func oneOf[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func maybe(r *rand.Rand) *bool { return oneOf(r, nil, new(true), new(false)) }

// randomTime returns one of a few times, so that many values are equal.
func randomTime(r *rand.Rand) time.Time { return noon.Add(time.Duration(r.IntN(12)) * time.Hour) }

func (m model) random(r *rand.Rand, i int) persist.Meeting {
	one := persist.Meeting{
		ID: persist.NewMeetingID(), Title: fmt.Sprint(i), Created: randomTime(r), Adhoc: r.IntN(3) == 0, Cancelled: r.IntN(9) == 0,
		Creator: oneOf(r, m.ann, persist.AccountOf("test:other")),
	}
	one.Room.Spec.ID = bridge.RoomID(one.ID.String())
	if one.Timeless = r.IntN(4) == 0; !one.Timeless {
		one.Starts.At = randomTime(r)
		one.Ends.At = one.Starts.At.Add(time.Duration(r.IntN(4)) * time.Hour)
		if r.IntN(4) == 0 {
			one.Recurrence, one.LastEnds = []string{"x"}, oneOf(r, time.Time{}, one.Ends.At.Add(5*time.Hour))
		}
	}
	one.Updated = one.Created
	for range r.IntN(4) { // by account, by email address or by both; possibly more than once
		one.Attendees = append(one.Attendees, oneOf(r,
			persist.Attendee{Account: m.ann}, persist.Attendee{Contact: persist.Contact{Mail: m.mail}},
			persist.Attendee{Account: m.ann, Contact: persist.Contact{Mail: m.mail}}, persist.Attendee{Contact: persist.Contact{Name: "x"}}))
		one.Attendees[len(one.Attendees)-1].Answer = persist.Answer(r.IntN(4))
	}
	return one
}

// For every query and page size, the concatenated pages equal the model's result, in the same order and without
// duplicates.
func TestPages(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		r := rand.New(rand.NewPCG(seed, 0))
		m := model{favorites: map[persist.MeetingID]bool{}, ann: account(t, db, "ann"), mail: "ann@example.org"}
		for i := range 120 {
			one := m.random(r, i)
			m.meetings = append(m.meetings, one)
			ok(t, db.Meetings().Create(t.Context(), one))
			if m.favorites[one.ID] = r.IntN(3) == 0; m.favorites[one.ID] {
				must(db.Meetings().Favor(t.Context(), m.ann, one.ID, true))(t)
			}
		}
		for range 60 {
			q := persist.Query{
				Viewer: m.ann, Mail: oneOf(r, "", m.mail, strings.ToUpper(m.mail)), From: oneOf(r, time.Time{}, randomTime(r)), To: oneOf(r, time.Time{}, randomTime(r)),
				Adhoc: maybe(r), Timeless: maybe(r), Favorites: r.IntN(3) == 0, Limit: 1 + r.IntN(20),
				Answers: oneOf(r, nil, nil, []persist.Answer{persist.Accepted}, []persist.Answer{persist.Unanswered, persist.Declined}),
			}
			want := m.list(q)
			var got []string
			for _, e := range listAll(t, db, q) {
				got = append(got, e.ID.String())
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%+v\nhave %v\nwant %v", q, got, want)
			}
		}
		// Creating or deleting a meeting during pagination does not shift the other results.
		q := persist.Query{Viewer: m.ann, Limit: 7}
		want := m.list(q)
		page := must(db.Meetings().List(t.Context(), q))(t)
		ok(t, db.Meetings().Delete(t.Context(), page.Entries[6].ID))
		early := m.random(r, 1000)
		early.Creator, early.Cancelled = m.ann, false
		early.Timeless, early.Starts, early.Ends, early.Recurrence, early.Created = true, persist.Moment{}, persist.Moment{}, nil, time.Unix(1, 0)
		ok(t, db.Meetings().Create(t.Context(), early))
		q.After = page.Next
		var rest []string
		for _, e := range listAll(t, db, q) {
			rest = append(rest, e.ID.String())
		}
		if !slices.Equal(rest, want[7:]) {
			t.Errorf("have %v\nwant %v", rest, want[7:])
		}
	})
}

// FuzzAfter checks that any cursor from a client is either valid or refused with BadRequest.
func FuzzAfter(f *testing.F) {
	db := open(f, "sqlite:"+f.TempDir()+"/fuzz.db")
	ok(f, db.Meetings().Create(f.Context(), meeting("m")))
	other := meeting("n")
	ok(f, db.Meetings().Create(f.Context(), other))
	q := persist.Query{Viewer: other.Creator, Limit: 1}
	f.Add(must(db.Meetings().List(f.Context(), q))(f).Next)
	f.Add("MSAyIDM")
	f.Add("")
	f.Fuzz(func(t *testing.T, after string) {
		q := q
		q.After = after
		if page, err := db.Meetings().List(t.Context(), q); err != nil && bridge.CodeOf(err) != bridge.BadRequest {
			t.Errorf("%q: %v", after, err)
		} else if err == nil && page.Next != "" && page.Next == after {
			t.Errorf("%q leads to itself", after)
		}
	})
}
