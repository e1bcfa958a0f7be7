package k3k

import (
	"net/http"
	"net/mail"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// listEvents handles GET events (PROTOCOL.md 4.4).
func (d *server) listEvents(r *request) (reply, error) {
	q, err := parseEventQuery(r)
	if err != nil {
		return reply{}, err
	}
	page, err := d.env.Store.Meetings().List(r.ctx(), q)
	if err != nil {
		return reply{}, err
	}
	all := []eventDoc{}
	for _, e := range page.Entries {
		doc, err := d.eventDoc(r, e, q.Attendees)
		if err != nil {
			return reply{}, err
		}
		all = append(all, doc)
	}
	a := reply{body: all}
	if page.Next != "" {
		a.header = http.Header{"Link": {link(r, "after", page.Next, "after")}}
	}
	return a, nil
}

// parseEventQuery parses the query parameters of GET events.
func parseEventQuery(r *request) (q persist.Query, err error) {
	get := r.URL.Query().Get
	q = persist.Query{Viewer: r.me.ID, After: get("after")}
	if r.me.MailVerified {
		q.Mail = r.me.Mail
	}
	if q.Attendees, err = queryInt(r, "invitees_max", 0, 0, 1<<20); err != nil {
		return q, err
	}
	if q.Limit, err = queryInt(r, "per_page", 30, 1, 100); err != nil {
		return q, err
	}
	for key, to := range map[string]*time.Time{"time_min": &q.From, "time_max": &q.To} {
		if text := get(key); text != "" {
			if *to, err = time.Parse(time.RFC3339Nano, text); err != nil {
				return q, &invalidField{key, "invalid_value", "expected an RFC 3339 time"}
			}
		}
	}
	for key, set := range map[string]func(bool){
		"favorites":        func(on bool) { q.Favorites = on },
		"adhoc":            func(on bool) { q.Adhoc = &on },
		"time_independent": func(on bool) { q.Timeless = &on },
	} {
		if text := get(key); text != "" {
			on, err := strconv.ParseBool(text)
			if err != nil {
				return q, &invalidField{key, "invalid_value", "expected true or false"}
			}
			set(on)
		}
	}
	for name := range strings.SplitSeq(get("invite_status"), ",") {
		if name == "" {
			continue
		}
		answer, ok := answerOf(name)
		if !ok {
			return q, &invalidField{"invite_status", "invalid_value", "unknown invite status"}
		}
		q.Answers = append(q.Answers, answer)
	}
	return q, nil
}

func answerOf(name string) (persist.Answer, bool) {
	for a, n := range statuses {
		if n == name {
			return a, true
		}
	}
	return 0, false
}

func (d *server) favor(r *request) (reply, error)    { return d.setFavorite(r, true) }
func (d *server) disfavor(r *request) (reply, error) { return d.setFavorite(r, false) }

func (d *server) setFavorite(r *request, on bool) (reply, error) {
	e, err := d.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	changed, err := d.env.Store.Meetings().Favor(r.ctx(), r.me.ID, e.ID, on)
	if err == nil && changed && on {
		return reply{status: http.StatusCreated}, nil
	}
	return noContent(), err
}

func (d *server) listInvitees(r *request) (reply, error) {
	e, err := d.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	all, err := d.invitees(r.ctx(), e.Attendees)
	return reply{body: all}, err
}

// invite handles POST events/{id}/invites. The invitee is given as an account ID or a mail address.
func (d *server) invite(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Invitee *persist.AccountID `json:"invitee"`
		Mail    *string            `json:"email"`
	}](r)
	if err == nil {
		err = required((q.Invitee == nil) != (q.Mail == nil))
	}
	if err != nil {
		return reply{}, err
	}
	e, err := d.loadEvent(r, true)
	if err != nil {
		return reply{}, err
	}
	var who persist.Attendee
	if q.Invitee != nil {
		if _, err := d.env.Store.Accounts().Get(r.ctx(), *q.Invitee); err != nil {
			return reply{}, err
		}
		who.Account = *q.Invitee
	} else if who, err = d.attendeeByMail(r, *q.Mail); err != nil {
		return reply{}, err
	}
	added := false
	_, err = d.env.Store.Meetings().Change(r.ctx(), e.ID, func(m *persist.Meeting) error {
		added = who.Account != m.Creator && !slices.ContainsFunc(m.Attendees, func(a persist.Attendee) bool {
			return a.Account == who.Account && strings.EqualFold(a.Mail, who.Mail)
		})
		if added {
			m.Attendees = append(slices.Clone(m.Attendees), who)
		}
		return nil
	})
	if err == nil && added {
		return reply{status: http.StatusCreated}, nil
	}
	return noContent(), err
}

// maxMailAddress is the maximum length of a mail address, in bytes (RFC 5321, 4.5.3.1.3).
const maxMailAddress = 254

// attendeeByMail returns the attendee for a mail address: its account if there is one, otherwise only the address.
func (d *server) attendeeByMail(r *request, address string) (who persist.Attendee, err error) {
	if a, err := mail.ParseAddress(address); err != nil || a.Address != address || len(address) > maxMailAddress {
		return who, &invalidField{"email", "invalid_email", "invalid mail address"}
	}
	a, err := d.env.Store.Accounts().ByMail(r.ctx(), address)
	switch bridge.CodeOf(err) {
	case 0:
		who.Account = a.ID
	case bridge.NotFound:
		who.Mail, err = address, nil
	}
	return who, err
}

func (d *server) uninvite(r *request) (reply, error) {
	e, err := d.loadEvent(r, true)
	if err != nil {
		return reply{}, err
	}
	var id persist.AccountID
	if id.UnmarshalText([]byte(r.PathValue("user"))) != nil || id.IsZero() {
		return reply{}, bridge.Errorf(bridge.NotFound, "there is no such user")
	}
	_, err = d.env.Store.Meetings().Change(r.ctx(), e.ID, func(m *persist.Meeting) error {
		n := len(m.Attendees)
		m.Attendees = slices.DeleteFunc(slices.Clone(m.Attendees), func(a persist.Attendee) bool { return a.Account == id })
		if len(m.Attendees) == n {
			return bridge.Errorf(bridge.NotFound, "that user is not invited")
		}
		return nil
	})
	return noContent(), err
}

func (d *server) acceptEvent(r *request) (reply, error) {
	return d.answerInvitation(r, persist.Accepted)
}

func (d *server) declineEvent(r *request) (reply, error) {
	return d.answerInvitation(r, persist.Declined)
}

// answerInvitation records the response to an invitation. An attendee who was invited by mail address is linked to
// the account from then on.
func (d *server) answerInvitation(r *request, answer persist.Answer) (reply, error) {
	e, err := d.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	_, err = d.env.Store.Meetings().Change(r.ctx(), e.ID, func(m *persist.Meeting) error {
		m.Attendees = slices.Clone(m.Attendees)
		for i, a := range m.Attendees {
			byMail := a.Account.IsZero() && r.me.MailVerified && strings.EqualFold(a.Mail, r.me.Mail)
			if a.Account == r.me.ID || byMail {
				m.Attendees[i].Account, m.Attendees[i].Contact, m.Attendees[i].Answer = r.me.ID, persist.Contact{}, answer
				return nil
			}
		}
		return bridge.Errorf(bridge.NotFound, "you are not invited")
	})
	return noContent(), err
}
