package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file has the export and erase functions that tables lists. An erase function only reads, and returns the steps
// that change the records.

// record is an exported record.
type record map[string]any

func (p *person) exportAccounts(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		a, err := scanAccount(r)
		return record{"id": a.ID, "user": a.User, "name": a.Name, "profile": profile(a.Profile), "settings": a.Attrs, "created": a.Created}, err
	}, `SELECT `+accountColumns+` FROM accounts WHERE id = $1`, p.accounts)
}

type sentMessage struct {
	Room string    `json:"room"`
	ID   string    `json:"id"`
	At   time.Time `json:"at"`
	message
}

func findMessages(ctx context.Context, tx *sql.Tx, p *person) ([]sentMessage, error) {
	return collectIf(ctx, tx, func(r row) (m sentMessage, err error) {
		return m, r.Scan(&m.Room, &m.ID, timeScanner{&m.At}, jsonScanner{&m.message})
	}, func(m sentMessage) bool { return slices.Contains(p.Users, m.User) },
		`SELECT room, id, at, body FROM messages WHERE body LIKE '%"user":%' ORDER BY room, number`)
}

func (p *person) exportMessages(ctx context.Context, tx *sql.Tx) (any, error) {
	found, err := findMessages(ctx, tx, p)
	for i, m := range found {
		found[i].Room = strings.TrimPrefix(m.Room, bridge.MeetingChat)
	}
	return found, err
}

func (*DB) eraseMessages(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findMessages(ctx, tx, p)
	return planSteps(found, func(ctx context.Context, tx *sql.Tx, m sentMessage) (int64, error) {
		return 1, execQueued(ctx, tx, `DELETE FROM messages WHERE room = $1 AND id = $2`, m.Room, m.ID)
	}), err
}

func (p *person) exportFavorites(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, scanText, `SELECT meeting FROM favorites WHERE account = $1 ORDER BY meeting`, p.accounts)
}

// ownMeeting is a meeting that a person has created, organizes or has changed last.
type ownMeeting struct {
	ID        persist.MeetingID `json:"id"`
	Room      string            `json:"room"`
	IsCreator bool              `json:"is_creator"`
	Created   time.Time         `json:"created"`
	Contacts  []json.RawMessage `json:"contact_details,omitempty"`
	body
}

func findMeetings(ctx context.Context, tx *sql.Tx, p *person) ([]ownMeeting, error) {
	return collectIf(ctx, tx, func(r row) (m ownMeeting, err error) {
		var creator persist.AccountID
		err = r.Scan(idScanner{&m.ID}, &m.Room, idScanner{&creator}, timeScanner{&m.Created}, jsonScanner{&m.body})
		m.IsCreator = p.hasAccount(creator)
		m.Contacts, _ = p.splitContacts(m.Attrs)
		delete(m.Attrs, attrPeople)
		return m, err
	}, func(m ownMeeting) bool {
		return m.IsCreator || p.hasMail(m.Organizer.Mail) || p.hasAccount(m.UpdatedBy)
	},
		`SELECT id, room, creator, created, body FROM meetings ORDER BY created, id`)
}

func (p *person) exportMeetings(ctx context.Context, tx *sql.Tx) (any, error) {
	return findMeetings(ctx, tx, p)
}

// eraseMeetings deletes the meetings that the person has created, and removes the person from the others.
func (db *DB) eraseMeetings(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findMeetings(ctx, tx, p)
	if err != nil {
		return nil, err
	}
	var ids, created []string
	for _, m := range found {
		ids = append(ids, idText(m.ID))
		if m.IsCreator {
			created = append(created, idText(m.ID))
		}
	}
	// The exceptions of a series come first. They would otherwise be deleted with it, and be missing from the count.
	exceptions, err := collectIn(ctx, tx, scanText, `SELECT id FROM meetings WHERE series IN (%s)`, created)
	if err != nil {
		return nil, err
	}
	slices.Sort(exceptions)
	ids = slices.DeleteFunc(ids, func(id string) bool {
		_, isException := slices.BinarySearch(exceptions, id)
		return isException
	})
	first, err := db.planMeetingErasure(ctx, tx, p, exceptions)
	if err != nil {
		return nil, err
	}
	rest, err := db.planMeetingErasure(ctx, tx, p, ids)
	return append(first, rest...), err
}

func (db *DB) planMeetingErasure(ctx context.Context, tx *sql.Tx, p *person, ids []string) ([]step, error) {
	return db.planMeetingSteps(ctx, tx, ids, func(ctx context.Context, tx *sql.Tx, locked []persist.Meeting) (int64, error) {
		var own []persist.Meeting
		for _, m := range locked {
			if p.hasAccount(m.Creator) {
				own = append(own, m)
			} else if err := p.removeFromMeeting(ctx, tx, m); err != nil {
				return 0, err
			}
		}
		return int64(len(locked)), db.deleteMeetings(ctx, tx, own)
	})
}

func (p *person) isAttendee(a persist.Attendee) bool {
	return p.hasAccount(a.Account) || p.hasMail(a.Mail)
}

// removeFromMeeting removes the person from a locked meeting.
func (p *person) removeFromMeeting(ctx context.Context, tx *sql.Tx, was persist.Meeting) (err error) {
	m := was
	m.Attendees = slices.DeleteFunc(slices.Clone(m.Attendees), p.isAttendee)
	m.Invited = len(m.Attendees)
	if p.hasMail(m.Organizer.Mail) {
		m.Organizer = persist.Contact{}
	}
	if p.hasAccount(m.UpdatedBy) {
		m.UpdatedBy = m.Creator // dialects look up this account
	}
	if own, others := p.splitContacts(m.Attrs); len(own) > 0 {
		if m.Attrs[attrPeople], err = encode(others); err != nil {
			return err
		}
	}
	return writeMeeting(ctx, tx, &m, &was)
}

// attendance is a person's entry in the attendee list of a meeting.
type attendance struct {
	Meeting  persist.MeetingID `json:"meeting"`
	Title    string            `json:"title"`
	Starts   zoned             `json:"starts,omitzero"`
	Name     string            `json:"name,omitempty"`
	Mail     string            `json:"mail,omitempty"`
	Answer   string            `json:"answer"`
	Contacts []json.RawMessage `json:"contact_details,omitempty"`

	account persist.AccountID
}

func findAttendance(ctx context.Context, tx *sql.Tx, p *person) ([]attendance, error) {
	answers := map[persist.Answer]string{persist.Unanswered: "none", persist.Accepted: "accepted", persist.Tentative: "tentative", persist.Declined: "declined"}
	found, err := collectIf(ctx, tx, func(r row) (a attendance, err error) {
		var answer persist.Answer
		err = r.Scan(idScanner{&a.Meeting}, idScanner{&a.account}, &a.Name, &a.Mail, &answer)
		a.Answer = answers[answer]
		return a, err
	}, func(a attendance) bool { return p.hasAccount(a.account) || p.hasMail(a.Mail) },
		`SELECT meeting, account, name, mail, answer FROM attendees ORDER BY meeting, position`)
	return found, err
}

func listMeetingIDs(found []attendance) (ids []string) {
	for _, a := range found {
		ids = append(ids, idText(a.Meeting))
	}
	return ids
}

func (p *person) exportAttendance(ctx context.Context, tx *sql.Tx) (any, error) {
	found, err := findAttendance(ctx, tx, p)
	if err != nil {
		return nil, err
	}
	bodies, err := collectIn(ctx, tx, scanMeetingBody, `SELECT id, body FROM meetings WHERE id IN (%s)`, listMeetingIDs(found))
	byID := map[persist.MeetingID]body{}
	for _, m := range bodies {
		byID[m.id] = m.body
	}
	for i := range found {
		a, m := &found[i], byID[found[i].Meeting]
		a.Title, a.Starts = m.Title, m.Starts
		a.Contacts, _ = p.splitContacts(m.Attrs)
	}
	return found, err
}

func (db *DB) eraseAttendance(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findAttendance(ctx, tx, p)
	if err != nil {
		return nil, err
	}
	return db.planMeetingSteps(ctx, tx, listMeetingIDs(found), func(ctx context.Context, tx *sql.Tx, locked []persist.Meeting) (entries int64, _ error) {
		for _, m := range locked {
			for _, a := range m.Attendees {
				if p.isAttendee(a) {
					entries++
				}
			}
			if err := p.removeFromMeeting(ctx, tx, m); err != nil {
				return 0, err
			}
		}
		return entries, nil
	})
}

func (p *person) exportRooms(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		var scan roomScan
		err := r.Scan(scan.columns()...)
		return record{"id": scan.Spec.ID, "created": scan.Created, "updated": scan.Updated, "settings": scan.Spec}, err
	}, `SELECT `+roomColumns+` FROM rooms WHERE creator = $1 ORDER BY created, id`, p.accounts)
}

func (db *DB) eraseRooms(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := collectFor(ctx, tx, scanText, `SELECT id FROM rooms WHERE creator = $1`, p.accounts)
	return planGroups(found, func(ctx context.Context, tx *sql.Tx, ids []string) (int64, error) {
		var own []string
		_, err := collectIn(ctx, tx, func(r row) (id string, err error) {
			var creator string
			err = r.Scan(&id, &creator)
			if slices.Contains(p.accounts, creator) {
				own = append(own, id)
			}
			return id, err
		}, `SELECT id, creator FROM rooms WHERE id IN (%s) ORDER BY id`+db.forUpdate, ids)
		if err != nil {
			return 0, err
		}
		return int64(len(own)), db.deleteRooms(ctx, tx, own)
	}), err
}

func (p *person) exportInvites(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		i, err := scanInvite(r)
		return record{"room": i.Room, "created": i.Created, "updated": i.Updated, "active": i.Active}, err
	}, `SELECT `+inviteColumns+` FROM invites WHERE creator = $1 OR updated_by = $1 ORDER BY created, code`, p.accounts)
}

// letter is a queued mail from or to a person. Its text is not exported, because it contains passwords and codes.
type letter struct {
	To      string    `json:"to"`
	Subject string    `json:"subject"`
	Written time.Time `json:"written"`

	id      string
	sender  persist.AccountID
	replyTo string // the organizer of an invitation
}

func findLetters(ctx context.Context, tx *sql.Tx, p *person) ([]letter, error) {
	return collectIf(ctx, tx, func(r row) (l letter, err error) {
		var b mailBody
		err = r.Scan(&l.id, idScanner{&l.sender}, &l.To, timeScanner{&l.Written}, jsonScanner{&b})
		l.Subject, l.replyTo = b.Subject, b.ReplyTo.Mail
		return l, err
	}, func(l letter) bool { return p.hasAccount(l.sender) || p.hasMail(l.To) || p.hasMail(l.replyTo) },
		`SELECT letters.id, sender, address, written, body FROM letters JOIN mails ON mails.id = letters.mail ORDER BY written, letters.id`)
}

func (p *person) exportLetters(ctx context.Context, tx *sql.Tx) (any, error) {
	return findLetters(ctx, tx, p)
}

func (*DB) eraseLetters(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findLetters(ctx, tx, p)
	steps := planSteps(found, func(ctx context.Context, tx *sql.Tx, l letter) (int64, error) {
		return 1, execQueued(ctx, tx, `DELETE FROM letters WHERE id = $1`, l.id)
	})
	return append(steps, func(ctx context.Context, tx *sql.Tx) (int64, error) { return 0, dropUnusedBodies(ctx, tx) }), err
}

// attendeeLine matches an ATTENDEE property with its folded lines (RFC 5545, 3.1).
var attendeeLine = regexp.MustCompile(`(?m)^ATTENDEE[;:].*\n(?: .*\n)*`)

// removeFromCalendar returns a calendar object without the person as an attendee.
func (p *person) removeFromCalendar(calendar string) string {
	return attendeeLine.ReplaceAllStringFunc(calendar, func(line string) string {
		unfolded := mailKey(strings.ReplaceAll(line, "\r\n ", ""))
		if slices.ContainsFunc(p.Mails, func(mail string) bool { return strings.HasSuffix(unfolded, ":mailto:"+mail) }) {
			return ""
		}
		return line
	})
}

// queuedInvitation is a queued mail whose calendar object lists a person.
type queuedInvitation struct {
	Subject string `json:"subject"`

	id        string
	hasPerson bool
}

func findInvitations(ctx context.Context, tx *sql.Tx, p *person) ([]queuedInvitation, error) {
	return collectIf(ctx, tx, func(r row) (m queuedInvitation, err error) {
		var b mailBody
		err = r.Scan(&m.id, jsonScanner{&b})
		m.Subject, m.hasPerson = b.Subject, p.removeFromCalendar(b.Calendar) != b.Calendar
		return m, err
	}, func(m queuedInvitation) bool { return m.hasPerson }, `SELECT id, body FROM mails ORDER BY id`)
}

func (p *person) exportMails(ctx context.Context, tx *sql.Tx) (any, error) {
	return findInvitations(ctx, tx, p)
}

// eraseMails removes the person from the invitations that are queued for the other attendees.
func (db *DB) eraseMails(ctx context.Context, tx *sql.Tx, p *person) ([]step, error) {
	found, err := findInvitations(ctx, tx, p)
	var ids []string
	for _, m := range found {
		ids = append(ids, m.id)
	}
	type mail struct {
		id string
		mailBody
	}
	return planGroups(ids, func(ctx context.Context, tx *sql.Tx, ids []string) (int64, error) {
		locked, err := collectIn(ctx, tx, func(r row) (m mail, err error) {
			err = r.Scan(&m.id, jsonScanner{&m.mailBody})
			return m, err
		}, `SELECT id, body FROM mails WHERE id IN (%s) ORDER BY id`+db.forUpdate, ids)
		for _, m := range locked {
			m.Calendar = p.removeFromCalendar(m.Calendar)
			text, err := encode(m.mailBody)
			if err == nil {
				err = execQueued(ctx, tx, `UPDATE mails SET body = $1 WHERE id = $2`, text, m.id)
			}
			if err != nil {
				return 0, err
			}
		}
		return int64(len(locked)), err
	}), err
}
