package store

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// roomTransfer is one call of TransferRoom.
type roomTransfer struct {
	persist.Transfer
	db     *DB
	tx     *sql.Tx
	room   bridge.RoomID
	result persist.TransferredRoom
}

// TransferRoom implements persist.Owners.
func (s owners) TransferRoom(ctx context.Context, t persist.Transfer, room bridge.RoomID) (result persist.TransferredRoom, err error) {
	err = s.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		r := &roomTransfer{Transfer: t, db: s.DB, tx: tx, room: room}
		for _, step := range []func(context.Context) error{r.passRoom, r.passMeetings, r.passInvites, r.passPIN} {
			if err := step(ctx); err != nil {
				return err
			}
		}
		result = r.result
		return nil
	})
	return result, err
}

func (t *roomTransfer) passRoom(ctx context.Context) error {
	r, err := t.db.lockRoom(ctx, t.tx, t.room)
	if err != nil || r.Creator != t.From.Account() {
		return err
	}
	t.result.Changed = true
	r.Spec.Realm = r.Realm() // the running room, its checkpoint, the operator's links and stream keys are bound to it
	if err := t.db.updateRoom(ctx, t.tx, r); err != nil {
		return err
	}
	_, err = t.tx.ExecContext(ctx, `UPDATE rooms SET creator = $1 WHERE id = $2`, idText(t.To.Account()), string(t.room))
	return err
}

func (t *roomTransfer) passMeetings(ctx context.Context) error {
	organizer, err := t.findOrganizer(ctx)
	if err != nil {
		return err
	}
	ids, err := collect(ctx, t.tx, scanText, `SELECT id FROM meetings WHERE room = $1 ORDER BY created, id`, string(t.room))
	if err != nil {
		return err
	}
	locked, err := t.db.lockMeetings(ctx, t.tx, ids)
	for _, m := range locked {
		if err := t.passMeeting(ctx, m, organizer); err != nil {
			return err
		}
	}
	return err
}

// findOrganizer returns the new Meeting.Organizer. An address that both accounts have would let the old one own the
// meeting, so it is omitted if mails can take it from the new account.
func (t *roomTransfer) findOrganizer(ctx context.Context) (persist.Contact, error) {
	verified, err := count(ctx, t.tx, `SELECT COUNT(*) FROM accounts own WHERE id = $1 AND `+hasTrustedMail, idText(t.To.Account()))
	if verified > 0 && t.IsOnePerson() {
		return persist.Contact{Name: t.To.Name}, err
	}
	return t.To.Contact, err
}

func (t *roomTransfer) passMeeting(ctx context.Context, was persist.Meeting, organizer persist.Contact) error {
	organizes := t.From.HasMail(was.Organizer.Mail) && !t.IsOnePerson()
	if was.Creator != t.From.Account() && !organizes {
		return nil
	}
	m := was
	m.Creator, m.UpdatedBy, m.Updated, m.Organizer = t.To.Account(), t.To.Account(), time.Now(), organizer
	if !t.IsOnePerson() {
		m.Sequence++ // a new organizer is a new revision (RFC 5546, 3.2.2.4)
		if err := t.removePreviousOwner(&m); err != nil {
			return err
		}
	}
	if err := execQueued(ctx, t.tx, `UPDATE meetings SET creator = $1 WHERE id = $2`, idText(m.Creator), idText(m.ID)); err != nil {
		return err
	}
	if m.Series.IsZero() {
		t.result.Changed, t.result.Meetings = true, append(t.result.Meetings, m)
	}
	return writeMeeting(ctx, t.tx, &m, &was)
}

// removePreviousOwner removes the previous owner as an invitee, a co-host and a contact.
func (t *roomTransfer) removePreviousOwner(m *persist.Meeting) (err error) {
	var p person
	p.addUser(t.From.User)
	p.addMail(t.From.Mail)
	var remaining []persist.Attendee
	for _, a := range m.Attendees {
		if p.hasAccount(a.Account) || p.hasMail(a.Mail) {
			t.result.Retired = append(t.result.Retired, a.InvitationTo(*m).ID)
		} else {
			remaining = append(remaining, a)
		}
	}
	m.Attendees, m.Invited = remaining, len(remaining)
	if own, others := p.splitContacts(m.Attrs); len(own) > 0 {
		m.Attrs[attrPeople], err = encode(others)
	}
	return err
}

// passInvites also deactivates the new owner's revoked invites, which gate.Exemption would make valid again.
func (t *roomTransfer) passInvites(ctx context.Context) error {
	all, err := collect(ctx, t.tx, scanInvite, `SELECT `+inviteColumns+` FROM invites WHERE room = $1`, string(t.room))
	for _, i := range all {
		switch issued := i.Grant().Issued; {
		case err != nil:
		case i.Creator == t.To.Account() && t.result.Changed && !issued.After(t.To.Revoked):
			err = deactivateInvite(ctx, t.tx, i)
		case i.Creator != t.From.Account():
		case !i.Active || t.countGrant(issued):
			err = execQueued(ctx, t.tx, `UPDATE invites SET creator = $1, updated_by = $1 WHERE code = $2`, idText(t.To.Account()), idText(i.Code))
		}
	}
	return err
}

// countGrant counts a grant of the previous owner, and reports whether it passes.
func (t *roomTransfer) countGrant(issued time.Time) bool {
	if !issued.After(t.From.Revoked) {
		t.result.Revoked++
		return false
	}
	t.result.Passed++
	return true
}

func deactivateInvite(ctx context.Context, tx *sql.Tx, i persist.Invite) error {
	return execQueued(ctx, tx, `UPDATE invites SET active = $1 WHERE code = $2`, false, idText(i.Code))
}

// passPIN is passInvites for the PIN. It leaves the issue time, from which the personal PINs derive.
func (t *roomTransfer) passPIN(ctx context.Context) error {
	d, err := dialIns{t.db}.scan(t.tx.QueryRowContext(ctx, selectDialIn+`room = $1`, string(t.room)))
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
	case d.Issuer == t.To.Account() && t.result.Changed && !d.Issued.After(t.To.Revoked):
		_, err = t.tx.ExecContext(ctx, `DELETE FROM dial_ins WHERE id = $1`, d.ID)
	case d.Issuer == t.From.Account() && t.countGrant(d.Issued):
		_, err = t.tx.ExecContext(ctx, `UPDATE dial_ins SET issuer = $1 WHERE id = $2`, idText(t.To.Account()), d.ID)
	}
	return err
}

// TransferRecordings implements persist.Owners.
func (s owners) TransferRecordings(ctx context.Context, t persist.Transfer) (n int, created map[bridge.UUID]time.Time, err error) {
	from, to := idText(t.From.Account()), idText(t.To.Account())
	err = s.writeTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) error {
		created = map[bridge.UUID]time.Time{}
		err := readRecordingTimes(ctx, tx, from, created)
		n = len(created)
		if err == nil && t.Restores {
			err = readRecordingTimes(ctx, tx, to, created)
		}
		if err == nil {
			_, err = tx.ExecContext(ctx, `UPDATE recordings SET owner = $2 WHERE owner = $1`, from, to)
		}
		if err == nil {
			_, err = tx.ExecContext(ctx, `UPDATE recordings SET account = $2, user_id = $3, user_name = $4 WHERE account = $1`,
				from, to, string(t.To.User), t.To.Name)
		}
		return err
	})
	return n, created, err
}

func readRecordingTimes(ctx context.Context, tx *sql.Tx, account string, created map[bridge.UUID]time.Time) error {
	_, err := collect(ctx, tx, func(r row) (at time.Time, err error) {
		var id bridge.UUID
		err = r.Scan(idScanner{&id}, timeScanner{&at})
		created[id] = at
		return at, err
	}, `SELECT id, created FROM recordings WHERE phase <> 'deleted' AND (account = $1 OR owner = $1)`, account)
	return err
}

// TransferIdentity implements persist.Owners. If the old account kept the address, its revocation would end the person's
// mailed links, and its erasure would include the new account.
func (s owners) TransferIdentity(ctx context.Context, t persist.Transfer) error {
	from, to := idText(t.From.Account()), idText(t.To.Account())
	if err := s.passInvitations(ctx, t); err != nil {
		return err
	}
	return s.writeTx(ctx, "account", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `UPDATE favorites SET account = $2
			WHERE account = $1 AND meeting NOT IN (SELECT meeting FROM favorites WHERE account = $2)`, from, to)
		if err == nil {
			_, err = changeAccount(ctx, tx, s.forUpdate, t.From.Account(), func(a *persist.Account) error {
				a.Mail, a.MailVerified = "", false
				return nil
			})
		}
		if errors.Is(err, sql.ErrNoRows) { // the user has never signed in
			return nil
		}
		return err
	})
}

func (s owners) passInvitations(ctx context.Context, t persist.Transfer) error {
	var steps []step
	err := s.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) error {
		ids, err := collect(ctx, tx, scanText, `SELECT DISTINCT meeting FROM attendees WHERE account = $1`, idText(t.From.Account()))
		if err != nil {
			return err
		}
		steps, err = s.planMeetingSteps(ctx, tx, ids, func(ctx context.Context, tx *sql.Tx, locked []persist.Meeting) (int64, error) {
			for _, m := range locked {
				if err := passInvitation(ctx, tx, t, m); err != nil {
					return 0, err
				}
			}
			return int64(len(locked)), nil
		})
		return err
	})
	if err == nil {
		_, err = s.runSteps(ctx, noLock, steps)
	}
	return err
}

func passInvitation(ctx context.Context, tx *sql.Tx, t persist.Transfer, was persist.Meeting) error {
	m := was
	m.Attendees = slices.Clone(m.Attendees)
	for i, a := range m.Attendees {
		if a.Account == t.From.Account() {
			m.Attendees[i].Invitation, m.Attendees[i].Account = a.InvitationTo(m), t.To.Account()
		}
	}
	return writeMeeting(ctx, tx, &m, &was)
}
