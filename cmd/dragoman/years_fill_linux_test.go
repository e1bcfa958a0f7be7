//go:build long && !race

package main

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/bridge/store"
)

// The usual store has 500 users, 6 400 meetings, 42 000 invitations, 24 000 chat lines and 20 000 call records. The store's
// own code writes all users and a tenth of the rest. SQL then copies those rows, and changes the prefix of their IDs.
const (
	usualUsers    = 500
	usualMeetings = 6400
	yearsCopies   = 10
	yearsPrefix   = "5eed0000"
	yearsSpan     = 3 * 365 * 24 * time.Hour
)

// These users have the same amount of data in each size. No other text contains their names.
const (
	lightUser   = "olafsson"  // hosts 10 meetings
	busyHost    = "hendrike"  // hosts 200 meetings
	busyInvitee = "veronique" // is invited to 1 500 meetings
)

// A checker is a test or a benchmark whose method check ends it after an error.
type checker interface {
	testing.TB
	check(error)
}

// years generates a store. The seed determines all but encrypted values, and times are relative to now.
type years struct {
	db     *store.DB
	random *rand.Rand
	users  int
	now    time.Time
}

func fillStore(n checker, url string, seed uint64, scale int) {
	db, err := store.Open(n.Context(), store.Config{URL: url, Key: releaseKey})
	n.check(err)
	y := years{db, rand.New(rand.NewPCG(seed, 0)), usualUsers * scale, time.Now()}
	n.check(db.Atomically(n.Context(), y.addUsers))
	for first := 0; first < usualMeetings*scale/yearsCopies; first += 64 {
		n.check(db.Atomically(n.Context(), func(ctx context.Context) (err error) {
			for i := first; i < first+64 && err == nil; i++ {
				err = y.addMeeting(ctx, i)
			}
			return err
		}))
	}
	n.check(db.Close())
	multiplyRows(n, url)
}

func yearsAccount(login string) persist.Account {
	user := bridge.UserID("file:" + login)
	return persist.Account{ID: persist.AccountOf(user), User: user, Name: login + " Doe", Profile: bridge.Profile{Mail: login + "@example.org", MailVerified: true}}
}

func (y years) addUsers(ctx context.Context) error {
	logins := []string{lightUser, busyHost, busyInvitee}
	for i := range y.users {
		logins = append(logins, fmt.Sprint("user", i))
	}
	for _, login := range logins {
		if _, err := y.db.Accounts().LogIn(ctx, yearsAccount(login)); err != nil {
			return err
		}
	}
	return nil
}

func (y years) pickUser() persist.Account {
	return yearsAccount(fmt.Sprint("user", y.random.IntN(y.users)))
}

func (y years) newID() []byte {
	return fmt.Appendf(nil, "%s-%04x-4000-8000-%012x", yearsPrefix, y.random.IntN(1<<16), y.random.Int64N(1<<48))
}

func (y years) addMeeting(ctx context.Context, i int) error {
	host, starts := y.pickUser(), y.now.Add(-time.Duration(y.random.Int64N(int64(yearsSpan)))-2*time.Hour)
	people := []persist.Account{}
	switch {
	case i == 0:
		host, starts = yearsAccount(lightUser), y.now.Add(-48*time.Hour)
	case i <= 20:
		host = yearsAccount(busyHost)
	case i <= 170:
		people = append(people, yearsAccount(busyInvitee))
	}
	for range 4 + y.random.IntN(6) {
		people = append(people, y.pickUser())
	}
	m := persist.Meeting{
		Title: "Meeting of " + host.Name, About: strings.Repeat("An item of the agenda. ", y.random.IntN(20)),
		Creator: host.ID, UpdatedBy: host.ID, Created: starts.Add(-time.Hour), Organizer: persist.Contact{Name: host.Name, Mail: host.Mail},
		Starts: persist.Moment{At: starts, Zone: "UTC"}, Ends: persist.Moment{At: starts.Add(time.Hour), Zone: "UTC"},
	}
	if i%25 == 24 {
		m.Starts.At, m.Ends.At = y.now.Add(240*time.Hour), y.now.Add(241*time.Hour)
	}
	room := bridge.RoomID(y.newID())
	m.Room = persist.StoredRoom{Creator: host.ID, Created: m.Created, Spec: bridge.Spec{
		ID: room, Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "a password"},
	}}
	spec := &m.Room.Spec
	spec.Title, spec.Default, spec.KeepChat, spec.Unlisted, spec.Invited = m.Title, bridge.Speaker, 200, true, true
	for _, a := range people {
		m.Attendees = append(m.Attendees, persist.Attendee{Account: a.ID, Contact: persist.Contact{Name: a.Name, Mail: a.Mail}})
	}
	invite := persist.Invite{Room: room, Creator: host.ID, UpdatedBy: host.ID, Created: m.Created, Active: true}
	if err := errors.Join(m.ID.UnmarshalText(y.newID()), invite.Code.UnmarshalText(y.newID())); err != nil {
		return err
	}
	err := errors.Join(y.db.Meetings().Create(ctx, m), y.db.Invites().Create(ctx, invite), y.addSessions(ctx, i, room, starts, append([]persist.Account{host}, people...)))
	if i%10 == 0 {
		r := recording.Recording{Request: recording.Request{Room: room, By: host.User}, State: recording.Complete, Created: starts, Updated: starts}
		err = errors.Join(err, r.ID.UnmarshalText(y.newID()), y.db.Recordings().Create(ctx, recording.Entry{Recording: r}))
	}
	return err
}

// addSessions adds the chat and the calls of a meeting. The calls' rooms keep their names in the copies, because the
// index of the call history has their hashes.
func (y years) addSessions(ctx context.Context, i int, room bridge.RoomID, starts time.Time, people []persist.Account) (err error) {
	for _, a := range people[:4-i%4/3] {
		said := bridge.Said{User: a.User, Name: a.Name, At: starts, Text: strings.Repeat("A line of "+a.Name+". ", 1+y.random.IntN(6))}
		err = errors.Join(err, said.ID.UnmarshalText(y.newID()), y.db.History().Append(ctx, room, said, 200))
	}
	for _, a := range people[:3+i%8/7] {
		r := history.Record{
			Room: bridge.RoomID(fmt.Sprint("team-", i%100)), User: a.User, Name: a.Name, Dialect: "lobby", Node: "node",
			Joined: starts, Until: starts.Add(time.Hour), End: "left", Series: history.Series{Step: 30},
		}
		for range history.MaxSamples {
			r.Series.Samples = append(r.Series.Samples, history.Sample{UpKbps: y.random.Uint32N(1500), DownKbps: y.random.Uint32N(9000), RoundTrip: y.random.Uint32N(80)})
		}
		err = errors.Join(err, r.ID.UnmarshalText(y.newID()), r.Participant.UnmarshalText(y.newID()), y.db.Calls().Save(ctx, []history.Record{r}))
	}
	return err
}

// openSQL opens a store without the product's settings. With SQLite, deleted values stay in the file, as with 0.10.0.
func openSQL(n checker, url string) *sql.DB {
	driver, source := "pgx", url
	if path, ok := strings.CutPrefix(url, "sqlite:"); ok {
		driver, source = "sqlite", path+"?_pragma=busy_timeout(10000)&_pragma=synchronous(0)&_pragma=cache_size(-500000)"
	}
	db, err := sql.Open(driver, source)
	n.check(err)
	db.SetMaxOpenConns(1)
	return db
}

func multiplyRows(n checker, url string) {
	db := openSQL(n, url)
	defer db.Close()
	exec := func(statement string) {
		if _, err := db.Exec(statement); err != nil {
			n.Fatalf("%s: %v", statement, err)
		}
	}
	isSQLite := strings.HasPrefix(url, "sqlite:")
	if !isSQLite {
		exec(`SET session_replication_role = replica`) // skips the checks of foreign keys
	}
	var prefixes []string
	for i := 1; i < yearsCopies; i++ {
		prefixes = append(prefixes, fmt.Sprintf(`SELECT '%s%d' AS prefix`, yearsPrefix[:7], i))
	}
	for table := range strings.FieldsSeq("rooms meetings attendees calendar invites chats messages recordings call_records call_terms") {
		rows, err := db.Query(`SELECT * FROM ` + table + ` WHERE 1 = 0`)
		n.check(err)
		columns, err := rows.ColumnTypes()
		n.check(errors.Join(err, rows.Err(), rows.Close()))
		var values []string
		for _, c := range columns {
			values = append(values, c.Name())
			if strings.EqualFold(c.DatabaseTypeName(), "TEXT") {
				values[len(values)-1] = fmt.Sprintf(`REPLACE(%s, '%s', prefix)`, c.Name(), yearsPrefix)
			}
		}
		exec(fmt.Sprintf(`INSERT INTO %[1]s SELECT %s FROM (%s) AS copies CROSS JOIN %[1]s`, table, strings.Join(values, ", "), strings.Join(prefixes, " UNION ALL ")))
	}
	encryptPasswords(n, db)
	// An earlier deletion leaves a value in free pages.
	exec(`INSERT INTO meta VALUES ('deleted', '` + strings.Repeat(lightUser, 10000) + `')`)
	exec(`DELETE FROM meta WHERE name = 'deleted'`)
	if !isSQLite {
		exec(`VACUUM ANALYZE`) // the test server has no autovacuum
	}
}

// encryptPasswords replaces the rooms' passwords, because an encrypted value is bound to its room.
func encryptPasswords(n checker, db *sql.DB) {
	key, _ := hkdf.Key(sha256.New, []byte(releaseKey), nil, "dragoman store seal", 32)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	var rooms, first, sealed string
	n.check(db.QueryRow(`SELECT string_agg(id, ' ') FROM rooms`).Scan(&rooms))
	n.check(db.QueryRow(`SELECT id, secrets FROM rooms ORDER BY id LIMIT 1`).Scan(&first, &sealed))
	encrypted, _ := base64.RawStdEncoding.DecodeString(strings.TrimPrefix(sealed, "1."))
	plain, err := aead.Open(nil, nil, encrypted, []byte("room "+first))
	n.check(err)
	for part := range slices.Chunk(strings.Fields(rooms), 500) {
		for i, id := range part {
			part[i] = fmt.Sprintf(`('%s', '1.%s')`, id, base64.RawStdEncoding.EncodeToString(aead.Seal(nil, nil, plain, []byte("room "+id))))
		}
		_, err := db.Exec(`UPDATE rooms SET secrets = v.column2 FROM (VALUES ` + strings.Join(part, ", ") + `) AS v WHERE id = v.column1`)
		n.check(err)
	}
}
