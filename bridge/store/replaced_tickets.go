package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"regexp"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A ticket's name cannot be read, and its kind may be empty. So tickets are recognized by their values, and
// found by the stored names that the packages gate and access use.

// ticketForm is the meaning of a ticket for a restore.
type ticketForm int

const (
	formOther      ticketForm = iota
	formRevocation            // of a user, a grant or an issuer
	formQualifier             // an exemption from a revocation, or a user's earlier revocations
	formMark                  // the first password stamps, the generation of the revocations, or the deletion of a room
	formCheckpoint
)

const (
	// withdrawalLife is how long the evidence of a kept withdrawal is stored, for sessions and for later restores.
	withdrawalLife = 400 * 24 * time.Hour
)

var passwordStamps = regexp.MustCompile(`^([0-9a-f]{16})+$`)

// plainTicket is a decrypted ticket. It may have expired.
type plainTicket struct {
	form     ticketForm
	value    []byte
	expires  time.Time
	revoked  time.Time // of formRevocation; zero after it was undone
	reported bool      // RestoreReport.Kept names it
}

func (t *plainTicket) isPermanent() bool { return time.Until(t.expires) > noExpiry }

func (s snapshot) classifyTicket(hash string, t *plainTicket) ticketForm {
	revoked, isRevocation := parseRevocation(t.value)
	switch prefix, _, _ := strings.Cut(hash, " "); {
	case prefix == "room", prefix == "kept", prefix == "bans":
		return formCheckpoint
	case isRevocation:
		t.revoked = revoked
		return formRevocation
	case !t.isPermanent(), hash == s.crypt.hash(credentialsErased):
		return formOther
	case bytes.HasPrefix(t.value, []byte(`{"after":`)), bytes.HasPrefix(t.value, []byte(`{"superseded":`)):
		return formQualifier
	case len(t.value) == 0, passwordStamps.Match(t.value), hash == s.crypt.hash(generationTicket):
		return formMark
	}
	return formOther
}

// readAccessTickets returns the tickets that have a form, and counts those that it cannot decrypt.
func (s snapshot) readAccessTickets(ctx context.Context) (all map[string]*plainTicket, damaged int, err error) {
	all = map[string]*plainTicket{}
	err = s.visit(ctx, "tickets", `SELECT hash, value, expires FROM tickets WHERE LENGTH(value) <= $1 OR expires > $2 OR hash LIKE '% %'`, func(from row) error {
		var hash, encrypted string
		t := &plainTicket{}
		err := from.Scan(&hash, &encrypted, timeScanner{&t.expires})
		if err != nil {
			return err
		}
		t.value, err = s.crypt.decrypt("ticket "+hash, encrypted)
		if err != nil {
			damaged++
			return nil //nolint:nilerr // one value must not hide the others
		}
		t.form = s.classifyTicket(hash, t)
		if t.form != formOther {
			all[hash] = t
		}
		return nil
	}, maxRevocationSize, toMicros(time.Now().Add(noExpiry)))
	if err == nil { // the ticket of a room code is empty too
		err = s.visitGrants(ctx, func(c credential) { delete(all, c.ticket) })
	}
	return all, damaged, err
}

func (r *replacedStore) readTickets(ctx context.Context, s snapshot) (err error) {
	s.crypt.ring = r.ring
	r.tickets, r.report.Damaged, err = s.readAccessTickets(ctx)
	return err
}

func (m *accessMerge) readOwnTickets(ctx context.Context) (err error) {
	m.own, _, err = m.readAccessTickets(ctx)
	return err
}

func (m *accessMerge) hashName(prefix, name string) string {
	sum := sha256.Sum256([]byte(name))
	return m.crypt.hash(bridge.Secret(prefix + hex.EncodeToString(sum[:])))
}

func (m *accessMerge) loginHash(user bridge.UserID) string {
	return m.hashName("revocation/", string(user))
}

func (m *accessMerge) grantHash(name string) string { return m.hashName("revocation/grant/", name) }

func (m *accessMerge) deletionHash(room bridge.RoomID) string {
	return m.crypt.hash(bridge.Secret("room deleted " + room))
}

// findRevocation returns the replaced store's revocation of a grant or an issuer, or nil.
func (m *accessMerge) findRevocation(name string) *plainTicket {
	if t := m.old.tickets[m.grantHash(name)]; t != nil && !t.revoked.IsZero() {
		return t
	}
	return nil
}

// isRemoved decides on a grant of the backup whose credential the replaced store lacks.
func (m *accessMerge) isRemoved(g bridge.Grant, created time.Time, parentReturns bool) bool {
	t := m.findRevocation(string(g.ID))
	if t == nil || g.Issued.After(t.revoked) {
		return !parentReturns && m.ancestry.hasSeen(created)
	}
	return t.isPermanent() || !parentReturns || !m.returning[g.Room].keep // the deletion of a kept room retires its credentials
}

// spareGrant drops the temporary revocation of a grant that stays valid. It has only served to end sessions.
func (m *accessMerge) spareGrant(id bridge.GrantID) {
	if t := m.findRevocation(string(id)); t != nil && !t.isPermanent() {
		delete(m.old.tickets, m.grantHash(string(id)))
	}
}

// withdraw reports a withdrawal, and stores a revocation under its name. That ends the backup's tickets for the grant, and
// is evidence for a later restore.
func (m *accessMerge) withdraw(name string, room bridge.RoomID, what string) {
	m.reportKept(room, what)
	if t := m.findRevocation(name); t != nil && t.isPermanent() {
		t.reported = true
		return
	}
	expires := m.now.Add(withdrawalLife)
	value, _ := json.Marshal(revocationRecord{m.now, expires}) // the years are in range
	m.old.tickets[m.grantHash(name)] = &plainTicket{form: formRevocation, value: value, expires: expires, revoked: m.now, reported: true}
}

// changePrefix starts the name under which withdraw records a stricter value, such as a new password. No grant has it.
const changePrefix = "restored change "

// isLaterChange reports whether the replaced store's value for a name is known to be newer than the backup's.
func (m *accessMerge) isLaterChange(name string) bool {
	earlier := m.findRevocation(name)
	return m.ancestry.descends || earlier != nil && earlier.revoked.After(m.created)
}

// isNewRevocation reports whether the replaced store has a later revocation under a hash than the backup.
func (m *accessMerge) isNewRevocation(hash string) bool {
	t, own := m.old.tickets[hash], m.own[hash]
	return t != nil && !t.revoked.IsZero() && (own == nil || t.revoked.After(own.revoked))
}

// keepUsers names the backup's accounts that were revoked or erased later.
func (m *accessMerge) keepUsers(ctx context.Context) error {
	return m.visit(ctx, "accounts", `SELECT subject FROM accounts`, func(from row) error {
		var user bridge.UserID
		if err := from.Scan(&user); err != nil {
			return err
		}
		for hash, what := range map[string]string{m.loginHash(user): "logins of ", m.grantHash(bridge.AccountIssuer(user)): "links and PINs of "} {
			if m.isNewRevocation(hash) {
				m.old.tickets[hash].reported = true
				m.reportKept("", what+string(user))
			}
		}
		if m.isNewRevocation(m.loginHash(user)) && !m.old.accounts[idText(persist.AccountOf(user))] {
			m.report.Erased = append(m.report.Erased, user)
		}
		return nil
	})
}

// keepTickets writes the tickets that withdraw access. It must follow the steps that call withdraw or spareGrant.
func (m *accessMerge) keepTickets(ctx context.Context) error {
	for room := range m.returning {
		delete(m.old.tickets, m.deletionHash(room))
	}
	for hash, t := range m.old.tickets {
		if t.expires.After(m.now) {
			m.mergeTicket(hash, t)
		}
	}
	var hashes []any
	var rows [][]any
	for hash, t := range m.added {
		hashes, rows = append(hashes, hash), append(rows, []any{hash, m.crypt.encrypt("ticket "+hash, t.value), toMicros(t.expires)})
	}
	if err := execForKeys(ctx, m.tx, `DELETE FROM tickets WHERE hash IN (%s)`, hashes); err != nil {
		return err
	}
	return insert(ctx, m.tx, `INSERT INTO tickets (hash, value, expires) VALUES `, rows)
}

func (m *accessMerge) mergeTicket(hash string, t *plainTicket) {
	switch own := m.own[hash]; {
	case t.form == formCheckpoint:
		m.mergeCheckpoint(hash, t)
	case t.form == formRevocation && m.isNewRevocation(hash):
		if own != nil && own.expires.After(t.expires) {
			t.expires = own.expires
		}
		m.added[hash] = t
		if !t.reported {
			m.report.KeptOthers++
		}
	case t.form == formQualifier && (own == nil || t.expires.After(own.expires)), t.form == formMark && own == nil:
		m.added[hash] = t
	}
}
