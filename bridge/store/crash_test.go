package store_test

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	osexec "os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// childURL is the environment variable that makes the test binary write until it is killed.
const childURL = "DRAGOMAN_TEST_CRASH_URL"

// crashChild writes from three goroutines, and prints one line for each acknowledged write.
func crashChild(url string) {
	ctx := context.Background()
	db, err := store.Open(ctx, store.Config{URL: url, Key: key})
	if err != nil {
		fmt.Fprintln(os.Stdout, "error", err)
		os.Exit(1)
	}
	var say sync.Mutex
	acknowledge := func(err error, words ...any) {
		say.Lock()
		defer say.Unlock()
		if err != nil {
			words = []any{"error", err}
		}
		fmt.Fprintln(os.Stdout, words...) // one write to the pipe
	}
	var all sync.WaitGroup
	all.Go(func() {
		for i := 0; ; i++ {
			m := meeting(fmt.Sprint("meeting ", i))
			acknowledge(db.Meetings().Create(ctx, m), "meeting", m.ID, i)
			_, err := db.Meetings().Change(ctx, m.ID, func(m *persist.Meeting) error {
				m.Title, m.Sequence = "changed", 7
				return nil
			})
			acknowledge(err, "changed", m.ID, i)
		}
	})
	all.Go(func() {
		for i := 0; ; i++ {
			id := bridge.RoomID(fmt.Sprintf("room-%d-%d", os.Getpid(), i))
			err := db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: id, Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "s"}}})
			acknowledge(err, "room", id, i)
			inv := persist.Invite{Code: persist.NewInviteCode(), Room: id, Active: true}
			acknowledge(db.Invites().Create(ctx, inv), "invite", inv.Code, i)
		}
	})
	all.Go(func() {
		for i := 0; ; i++ {
			said := bridge.Said{ID: bridge.NewMessageID(), Text: fmt.Sprint("text ", i), At: time.Now()}
			acknowledge(db.History().Append(ctx, "chat", said, bridge.MaxKeepChat), "said", said.ID, i)
		}
	})
	all.Wait()
}

// meeting returns a meeting whose data spans several tables.
func meeting(title string) persist.Meeting {
	id := persist.NewMeetingID()
	return persist.Meeting{
		ID: id, Room: persist.StoredRoom{Spec: bridge.Spec{ID: bridge.RoomID(id.String())}}, Title: title,
		Creator: persist.AccountOf("test:crash"), Starts: persist.Moment{At: noon}, Ends: persist.Moment{At: noon.Add(time.Hour)},
		Attendees: []persist.Attendee{{Contact: persist.Contact{Mail: "a@example.org"}}, {Contact: persist.Contact{Mail: "b@example.org"}}},
	}
}

// TestCrash repeatedly kills a writing process at a random moment, and checks that the database contains every
// acknowledged write.
func TestCrash(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		var acknowledged []string
		for range 6 {
			acknowledged = append(acknowledged, killWriter(t, url)...)
			db, err := store.Open(t.Context(), store.Config{URL: url, Key: key})
			ok(t, err)
			seen := map[string]int{}
			for _, line := range acknowledged {
				seen[strings.Fields(line)[0]]++
				expectStored(t, db, line)
			}
			expectNoPartialWrites(t, db)
			ok(t, db.Close())
			if t.Failed() {
				return
			}
			t.Logf("acknowledged and there: %v", seen)
		}
		if strings.HasPrefix(url, "sqlite:") {
			var verdict string
			ok(t, openRaw(t, url).QueryRowContext(t.Context(), `PRAGMA integrity_check`).Scan(&verdict))
			if verdict != "ok" {
				t.Errorf("integrity: %s", verdict)
			}
		}
	})
}

// killWriter starts a writer, kills it shortly after a random number of acknowledgements, and returns all of them.
func killWriter(t *testing.T, url string) (lines []string) {
	t.Helper()
	child := osexec.Command(os.Args[0])
	child.Env = append(os.Environ(), childURL+"="+url)
	out := must(child.StdoutPipe())(t)
	ok(t, child.Start())
	enough, kill, meetings := 20+rand.IntN(60), (*time.Timer)(nil), false
	in := bufio.NewScanner(out)
	for in.Scan() {
		if strings.HasPrefix(in.Text(), "error") {
			t.Errorf("the writer failed: %s", in.Text())
		}
		lines = append(lines, in.Text())
		meetings = meetings || strings.HasPrefix(in.Text(), "meeting")
		if len(lines) >= enough && meetings && kill == nil {
			kill = time.AfterFunc(time.Duration(rand.IntN(5000))*time.Microsecond, func() {
				ok(t, child.Process.Kill()) // SIGKILL
			})
			defer kill.Stop()
		}
	}
	if err := child.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Fatalf("the writer ended: %v, %q", err, lines)
	}
	// The last line may be truncated, and is then not an acknowledgement.
	if n := len(lines) - 1; len(strings.Fields(lines[n])) < 3 {
		lines = lines[:n]
	}
	return lines
}

// expectStored checks that the write which a line acknowledges is in the database.
func expectStored(t *testing.T, db persist.Store, line string) {
	t.Helper()
	f := strings.Fields(line)
	var err error
	switch f[0] {
	case "meeting", "changed":
		var id persist.MeetingID
		ok(t, id.UnmarshalText([]byte(f[1])))
		var e persist.Entry
		e, err = db.Meetings().Get(t.Context(), id, persist.AccountID{})
		if f[0] == "changed" && err == nil && (e.Title != "changed" || e.Sequence != 7) {
			err = fmt.Errorf("is %q, %d", e.Title, e.Sequence)
		}
	case "room":
		var r persist.StoredRoom
		r, err = db.Rooms().Get(t.Context(), bridge.RoomID(f[1]))
		if err == nil && r.Spec.Secrets[bridge.Speaker] != "s" {
			err = fmt.Errorf("is %+v", r)
		}
	case "invite":
		var code persist.InviteCode
		ok(t, code.UnmarshalText([]byte(f[1])))
		_, err = db.Invites().Get(t.Context(), code)
	case "said":
		var said []bridge.Said
		said, err = db.History().Last(t.Context(), "chat", bridge.MaxKeepChat)
		found := len(said) == bridge.MaxKeepChat // older messages were evicted legitimately
		for _, s := range said {
			found = found || s.ID.String() == f[1]
		}
		if !found && err == nil {
			err = fmt.Errorf("is not among %d messages", len(said))
		}
	default:
		err = fmt.Errorf("is not understood")
	}
	if err != nil {
		t.Errorf("%s: %v", line, err)
	}
}

// expectNoPartialWrites checks that interrupted writes are stored either completely or not at all.
func expectNoPartialWrites(t *testing.T, db persist.Store) {
	t.Helper()
	creator := persist.Query{Viewer: persist.AccountOf("test:crash"), Attendees: 10, Limit: 100}
	invited := persist.Query{Mail: "b@example.org", Attendees: 10, Limit: 100}
	a, b := listAll(t, db, creator), listAll(t, db, invited)
	if len(a) != len(b) || len(a) == 0 {
		t.Errorf("the creator has %d meetings, the invitee %d; want the same, above 0", len(a), len(b))
	}
	for _, e := range a {
		if len(e.Attendees) != 2 || e.Invited != 2 {
			t.Errorf("%s has %d attendees", e.ID, len(e.Attendees))
		}
	}
}

// listAll reads all pages of a list.
func listAll(t testing.TB, db persist.Store, q persist.Query) (all []persist.Entry) {
	t.Helper()
	for {
		page := must(db.Meetings().List(t.Context(), q))(t)
		all = append(all, page.Entries...)
		if page.Next == "" {
			return all
		}
		q.After = page.Next
	}
}
