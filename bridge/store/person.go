package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Person selects the data of one person.
type Person struct {
	Users []bridge.UserID `json:"users"`
	Mails []string        `json:"mails"`
	// Guests are complete names, in any case, under which the person has joined without an account. They select only
	// records of the call history and notes of recordings.
	Guests []string `json:"guests,omitempty"`
}

// person is a Person whose addresses are normalized, with its account IDs.
type person struct {
	Person
	accounts []string
	rooms    []string // that the accounts have stored
	passedOn []string // the rooms that have kept the realm of one of the accounts in a transfer
}

func (p *person) addUser(user bridge.UserID) {
	if user != "" && !slices.Contains(p.Users, user) {
		p.Users, p.accounts = append(p.Users, user), append(p.accounts, idText(persist.AccountOf(user)))
	}
}

func (p *person) addMail(mail string) {
	if key := mailKey(mail); key != "" && !p.hasMail(key) {
		p.Mails = append(p.Mails, key)
	}
}

func (p *person) hasMail(mail string) bool { return slices.Contains(p.Mails, mailKey(mail)) }

func (p *person) hasGuest(name string) bool {
	return slices.ContainsFunc(p.Guests, func(other string) bool { return foldName(other) == foldName(name) })
}

func (p *person) hasAccount(id persist.AccountID) bool {
	return slices.Contains(p.accounts, idText(id))
}

// findPerson adds the verified addresses of the given accounts, and the accounts that have verified one of the
// addresses. An unverified address may belong to another person.
func findPerson(ctx context.Context, tx *sql.Tx, given Person) (*person, error) {
	p := &person{}
	for _, name := range given.Guests {
		if !p.hasGuest(name) {
			p.Guests = append(p.Guests, name)
		}
	}
	for _, user := range given.Users {
		p.addUser(user)
	}
	verified, err := collectFor(ctx, tx, scanAccount, `SELECT `+accountColumns+` FROM accounts WHERE id = $1`, p.accounts)
	if err != nil {
		return nil, err
	}
	for _, a := range verified {
		if a.MailVerified {
			p.addMail(a.Mail)
		}
	}
	for _, mail := range given.Mails {
		p.addMail(mail)
	}
	owners, err := collectFor(ctx, tx, scanAccount, `SELECT `+accountColumns+` FROM accounts WHERE mail = $1`, p.Mails)
	for _, a := range owners {
		if a.MailVerified {
			p.addUser(a.User)
		}
	}
	if err == nil {
		p.rooms, err = collectFor(ctx, tx, scanText, `SELECT id FROM rooms WHERE creator = $1`, p.accounts)
	}
	if err == nil {
		p.passedOn, err = collectFor(ctx, tx, scanText, `SELECT id FROM rooms WHERE creator <> $1 AND spec LIKE '%"realm":"account:' || $1 || '%'`, p.accounts)
	}
	return p, err
}

// collectFor runs a query once for each argument.
func collectFor[T any](ctx context.Context, tx *sql.Tx, scan func(row) (T, error), query string, args []string) ([]T, error) {
	all := []T{}
	for _, arg := range args {
		found, err := collect(ctx, tx, scan, query, arg)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// collectIf returns the rows of a query that match.
func collectIf[T any](ctx context.Context, tx *sql.Tx, scan func(row) (T, error), match func(T) bool, query string) ([]T, error) {
	rows, err := tx.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	all := []T{}
	for rows.Next() {
		one, err := scan(rows)
		if err != nil {
			return nil, err
		}
		if match(one) {
			all = append(all, one)
		}
	}
	return all, rows.Err()
}

// Export returns a person's records by table, for encoding as JSON. It contains no passwords or invitation codes.
// It first migrates the store of an older version, because its queries need the current schema.
func (db *DB) Export(ctx context.Context, who Person) (data map[string]any, err error) {
	if len(db.newer) > 0 {
		return nil, errNewerSchema(db.newer)
	}
	if db.isOlder {
		if _, err := migrate(withServerTimeouts(ctx, idleTimeouts), db.engine, loadMigrations()); err != nil {
			return nil, err
		}
	}
	err = runTx(ctx, db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) error {
		s, err := readSchema(ctx, db.engine, tx)
		if err != nil {
			return err
		}
		p, err := findPerson(ctx, tx, who)
		if err != nil {
			return err
		}
		data = map[string]any{"person": p.Person}
		for _, name := range s.tableNames() {
			if t := tableNamed(name); t.export != nil {
				if data[name], err = t.export(p, ctx, tx); err != nil {
					return fmt.Errorf("table %s: %w", name, err)
				}
			}
		}
		return nil
	})
	return data, err
}

// erasureLife is how long Erasures reports an erasure.
const erasureLife = 24 * time.Hour

// Erase deletes a person's records. It returns all accounts and addresses that it has covered, and the number of deleted
// or changed records. That omits the dependent records of a deleted meeting or room. The caller must then call Scrub.
//
// It searches each table without a lock, and changes the records in short transactions. After a failure, a second call
// finds the remaining records. The functions beforeAccounts run when only the accounts remain, because a second call
// cannot find a deleted account by its address.
func (db *DB) Erase(ctx context.Context, who Person, beforeAccounts ...func(covered Person) error) (covered Person, all Counts, err error) {
	p, err := db.prepareErasure(ctx, who)
	if err != nil {
		return covered, nil, err
	}
	if err := db.listErasure(ctx, p); err != nil { // from here on, nodes store no records of the running sessions
		return p.Person, nil, err
	}
	for _, t := range tables() {
		if t.erase == nil {
			continue
		}
		for i := 0; t.name == "accounts" && i < len(beforeAccounts); i++ {
			if err := beforeAccounts[i](p.Person); err != nil {
				return p.Person, nil, err
			}
		}
		n, err := db.eraseTable(ctx, t, p)
		if err != nil {
			return p.Person, nil, fmt.Errorf("table %s: %w", t.name, err)
		}
		all.add(t.name, n)
	}
	return p.Person, all, db.listErasure(ctx, p) // for a room that has meanwhile loaded its chat
}

func (db *DB) eraseTable(ctx context.Context, t table, p *person) (int64, error) {
	var steps []step
	err := runTx(withServerTimeouts(ctx, idleTimeouts), db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) (err error) {
		steps, err = t.erase(db, ctx, tx, p)
		return err
	})
	if err != nil {
		return 0, err
	}
	return db.runSteps(ctx, db.erasureLock, steps)
}

// listErasure adds a person to Erasures.
func (db *DB) listErasure(ctx context.Context, p *person) error {
	erased := slices.Clone(p.accounts)
	for _, name := range p.Guests {
		erased = append(erased, idText(guestErasure(name)))
	}
	return db.writeTx(ctx, "erasure", func(ctx context.Context, tx *sql.Tx) error {
		if err := execAll(ctx, tx, db.erasureLock); err != nil {
			return err
		}
		return addErasures(ctx, tx, erased)
	})
}

// guestErasure returns the ID under which the erasure of a guest's name is listed. No account has this ID.
func guestErasure(name string) persist.AccountID {
	return persist.AccountOf(bridge.UserID("\x00guest " + foldName(name)))
}

// erasureTime returns when a user or, without one, a guest's name was erased. It is zero if there is no such erasure.
func erasureTime(erased persist.Erasures, user bridge.UserID, name string) time.Time {
	if user == "" {
		return erased[guestErasure(name)]
	}
	return erased[persist.AccountOf(user)]
}

func addErasures(ctx context.Context, tx *sql.Tx, ids []string) error {
	for _, id := range ids {
		if err := execQueued(ctx, tx, `INSERT INTO erasures (account, at) VALUES ($1, $2)
			ON CONFLICT (account) DO UPDATE SET at = excluded.at`, id, toMicros(time.Now())); err != nil {
			return err
		}
	}
	return nil
}

// awaitErasures returns the erasures for a transaction that writes personal data. A concurrent erasure is either
// among them, or waits for the transaction and sees its rows.
func (db *DB) awaitErasures(ctx context.Context, tx *sql.Tx) (persist.Erasures, error) {
	if err := execAll(ctx, tx, db.erasureWait); err != nil {
		return nil, err
	}
	return readErasures(ctx, tx)
}

// Erasures returns the times of the last day's erasures, and deletes the record of older ones.
func (db *DB) Erasures(ctx context.Context) (all map[persist.AccountID]time.Time, err error) {
	stale := false
	err = db.readTx(ctx, "erasure", func(ctx context.Context, tx *sql.Tx) error {
		all, err = readErasures(ctx, tx)
		for _, at := range all {
			stale = stale || time.Since(at) > erasureLife
		}
		return err
	})
	if err != nil || !stale {
		return all, err
	}
	return all, db.writeTx(ctx, "erasure", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM erasures WHERE at < $1`, toMicros(time.Now().Add(-erasureLife)))
		return err
	})
}

func readErasures(ctx context.Context, tx *sql.Tx) (persist.Erasures, error) {
	all := persist.Erasures{}
	_, err := collect(ctx, tx, func(r row) (at time.Time, err error) {
		var id persist.AccountID
		err = r.Scan(idScanner{&id}, timeScanner{&at})
		all[id] = at
		return at, err
	}, `SELECT account, at FROM erasures`)
	return all, err
}

// eraseByAccount returns an erasure that runs a query for each account ID. For each key that the query returns, it runs
// a statement with the account ID and the key.
func eraseByAccount(query, statement string) func(*DB, context.Context, *sql.Tx, *person) ([]step, error) {
	return func(_ *DB, ctx context.Context, tx *sql.Tx, p *person) (steps []step, err error) {
		for _, account := range p.accounts {
			keys, err := collect(ctx, tx, scanText, query, account)
			if err != nil {
				return nil, err
			}
			steps = append(steps, planSteps(keys, func(ctx context.Context, tx *sql.Tx, key string) (int64, error) {
				return 1, execQueued(ctx, tx, statement, account, key)
			})...)
		}
		return steps, nil
	}
}

// attrPeople is the meeting attribute in which asn stores further details of contacts: a JSON object whose keys are
// a lower-case address, a space and a name.
const attrPeople = "asn/people"

// splitContacts separates a person's contact details in a meeting's attributes from those of the others.
func (p *person) splitContacts(attrs map[string]string) (own []json.RawMessage, others map[string]json.RawMessage) {
	if json.Unmarshal([]byte(attrs[attrPeople]), &others) != nil {
		return nil, nil
	}
	for key, details := range others {
		if mail, _, _ := strings.Cut(key, " "); p.hasMail(mail) {
			own = append(own, details)
			delete(others, key)
		}
	}
	return own, others
}
