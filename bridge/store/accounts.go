package store

import (
	"context"
	"database/sql"
	"maps"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// accounts implements persist.Accounts.
type accounts struct{ *DB }

// profile is the stored form of bridge.Profile. The two must have the same fields, and the JSON names must not
// change.
type profile struct {
	Mail         string   `json:"mail,omitempty"`
	MailVerified bool     `json:"mail_verified,omitempty"`
	First        string   `json:"first,omitempty"`
	Last         string   `json:"last,omitempty"`
	Nickname     string   `json:"nickname,omitempty"`
	FullName     string   `json:"full_name,omitempty"`
	Phone        string   `json:"phone,omitempty"`
	Tenant       string   `json:"tenant,omitempty"`
	Tariff       string   `json:"tariff,omitempty"`
	Groups       []string `json:"groups,omitempty"`
}

const accountColumns = `id, subject, name, profile, attrs, expires, created`

func scanAccount(r row) (a persist.Account, err error) {
	var p profile
	err = r.Scan(idScanner{&a.ID}, &a.User, &a.Name, jsonScanner{&p}, jsonScanner{&a.Attrs}, timeScanner{&a.Until}, timeScanner{&a.Created})
	a.Profile = bridge.Profile(p)
	return a, err
}

// accountRow returns the column values of an account's mutable fields.
func accountRow(a persist.Account) (args []any, err error) {
	if err := checkText(a.Name, a.Mail); err != nil {
		return nil, err
	}
	if err := checkAttrs(a.Attrs); err != nil {
		return nil, err
	}
	p, err := encode(profile(a.Profile))
	if err != nil {
		return nil, err
	}
	attrs, err := encode(a.Attrs)
	search := strings.ToLower(strings.Join([]string{a.Name, a.First, a.Last, a.Mail}, "\n"))
	return []any{a.Name, mailKey(a.Mail), search, p, attrs, toMicros(a.Until)}, err
}

// LogIn implements persist.Accounts.
func (s accounts) LogIn(ctx context.Context, a persist.Account) (persist.Account, error) {
	if a.User == "" || checkText(string(a.User)) != nil {
		return a, bridge.Errorf(bridge.BadRequest, "the account's user id is empty or invalid")
	}
	a.ID = persist.AccountOf(a.User)
	if a.Created.IsZero() {
		a.Created = time.Now()
	}
	args, err := accountRow(a)
	if err != nil {
		return a, s.wrapError("account", err)
	}
	args = append(args, idText(a.ID), string(a.User), toMicros(a.Created))
	login := a
	err = s.writeTx(ctx, "account", func(ctx context.Context, tx *sql.Tx) error {
		n, err := execCount(ctx, tx, `INSERT INTO accounts (name, mail, search, profile, attrs, expires, id, subject, created)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING`, args...)
		if err != nil {
			return err
		}
		a, err = changeAccount(ctx, tx, s.forUpdate, a.ID, func(there *persist.Account) error {
			if n == 0 && login.HasLoggedIn() {
				applyLogin(there, login)
			}
			return nil
		})
		if err != nil {
			return err
		}
		return s.claimPlaceholder(ctx, tx, a)
	})
	return a, err
}

func applyLogin(stored *persist.Account, login persist.Account) {
	if !stored.HasLoggedIn() && len(login.Attrs) > 0 {
		attrs := maps.Clone(login.Attrs)
		maps.Copy(attrs, stored.Attrs)
		stored.Attrs = attrs
	}
	stored.Profile, stored.Until = login.Profile, login.Until
}

// Get implements persist.Accounts.
func (s accounts) Get(ctx context.Context, id persist.AccountID) (a persist.Account, err error) {
	err = s.readOnce(ctx, "account", func(ctx context.Context, tx *sql.Tx) (err error) {
		a, err = scanAccount(tx.QueryRowContext(ctx, `SELECT `+accountColumns+` FROM accounts WHERE id = $1`, idText(id)))
		return err
	})
	return a, err
}

// Conditions on a row of accounts with the alias "own".
const (
	// hasVerifiedMail cannot match inside a string value, where the quotes would be escaped.
	hasVerifiedMail = `(own.profile LIKE '%"mail_verified":true%')`
	hasPassword     = `(own.subject LIKE 'file:%' OR own.subject LIKE 'callback:%')`
	// hasTrustedMail corresponds to persist.Account.TrustedMail.
	hasTrustedMail = `own.mail <> '' AND (` + hasVerifiedMail + ` OR ` + hasPassword + `)`
)

// ByMail implements persist.Accounts. Accounts with a password come last, because k3k's users cannot log in to them.
func (s accounts) ByMail(ctx context.Context, mail string) (a persist.Account, err error) {
	key := mailKey(mail)
	if key == "" || checkText(key) != nil {
		return a, bridge.Errorf(bridge.NotFound, "there is no such account")
	}
	err = s.readOnce(ctx, "account", func(ctx context.Context, tx *sql.Tx) (err error) {
		a, err = scanAccount(tx.QueryRowContext(ctx, `SELECT `+accountColumns+` FROM accounts own
			WHERE mail = $1 AND `+hasTrustedMail+` ORDER BY `+hasPassword+`, `+hasVerifiedMail+` DESC, created, id LIMIT 1`, key))
		return err
	})
	return a, err
}

// Change implements persist.Accounts.
func (s accounts) Change(ctx context.Context, id persist.AccountID, change func(*persist.Account) error) (a persist.Account, err error) {
	err = s.writeTx(ctx, "account", func(ctx context.Context, tx *sql.Tx) (err error) {
		a, err = changeAccount(ctx, tx, s.forUpdate, id, change)
		return err
	})
	return a, err
}

func changeAccount(ctx context.Context, tx *sql.Tx, forUpdate string, id persist.AccountID, change func(*persist.Account) error) (persist.Account, error) {
	a, err := scanAccount(tx.QueryRowContext(ctx, `SELECT `+accountColumns+` FROM accounts WHERE id = $1`+forUpdate, idText(id)))
	if err != nil {
		return a, err
	}
	was := a
	if err := change(&a); err != nil {
		return was, callerError{err}
	}
	a.ID, a.User, a.Created = was.ID, was.User, was.Created
	args, err := accountRow(a)
	if err != nil {
		return was, err
	}
	_, err = tx.ExecContext(ctx, `UPDATE accounts SET name = $1, mail = $2, search = $3, profile = $4, attrs = $5, expires = $6
		WHERE id = $7`, append(args, idText(id))...)
	return a, err
}

// Find implements persist.Accounts. It reads the lines of the search column as words, so that "first last" matches.
func (s accounts) Find(ctx context.Context, part string, limit int) (found []persist.Account, err error) {
	part = strings.ToLower(strings.TrimSpace(part))
	if err := checkText(part); err != nil {
		return nil, err
	}
	like := `%` + strings.NewReplacer(`\`, `\\`, `%`, `\%`, `_`, `\_`).Replace(part) + `%`
	err = s.readTx(ctx, "account", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, scanAccount, `SELECT `+accountColumns+` FROM accounts
			WHERE REPLACE(search, $3, ' ') LIKE $1 ESCAPE '\' ORDER BY search, id LIMIT $2`, like, clampLimit(limit, maxPage, maxPage), "\n")
		return err
	})
	return found, err
}
