package hosts

import (
	"slices"

	"dragoman/bridge/gate/oidctest"
	"dragoman/e2e/node"
)

// plan is the state of a meeting that a test expects. The meeting lasts from 09:00 to 10:00 UTC.
type plan struct {
	id, room   string
	title, day string
	invitees   []string // addresses
}

func (p plan) starts() string { return p.day + "T09:00:00Z" }
func (p plan) ends() string   { return p.day + "T10:00:00Z" }

// scheduler is Ann's client of one API.
type scheduler interface {
	create(p plan)
	change(was, p plan)
	cancel(p plan)
	list() string
}

// connectAPIs signs Ann in to the three APIs.
func (s *site) connectAPIs(n *node.Node, issuer *oidctest.Issuer) (pageAPI, k3kAPI, asnAPI) {
	tokens, err := issuer.Client(oidctest.Frontend).Code(s.Context(), "ann", oidctest.Ann().Password)
	s.check(err)
	return pageAPI{s.signInAsAnn(n)}, k3kAPI{s.newClient(n).with("Authorization", "Bearer "+tokens.Access)}, asnAPI{s.newClient(n), tokens.ID}
}

type pageAPI struct{ client }

func (pageAPI) form(p plan) object {
	return object{"title": p.title, "starts": p.starts(), "ends": p.ends(), "zone": "Europe/Berlin", "invitees": p.invitees}
}

func (c pageAPI) create(p plan)    { c.do(200, "POST", "meetings", c.form(p)) }
func (c pageAPI) change(_, p plan) { c.edit(200, p.id, c.form(p)) }
func (c pageAPI) cancel(p plan)    { c.do(200, "DELETE", "meetings/"+p.id, nil) }

func (c pageAPI) list() (text string) {
	for _, m := range c.do(200, "GET", upcoming, nil).Items {
		text += c.do(200, "GET", "meetings/"+m.ID, nil).text
	}
	return text
}

const events = "/k3k/v1/events"

type k3kAPI struct{ client }

func (k3kAPI) form(p plan) object {
	return object{
		"title": p.title, "description": "", "is_time_independent": false, "is_all_day": false,
		"starts_at": object{"datetime": p.starts(), "timezone": "Europe/Berlin"}, "ends_at": object{"datetime": p.ends(), "timezone": "Europe/Berlin"},
	}
}

func (c k3kAPI) create(p plan) {
	p.id = c.do(200, "POST", events, c.form(p)).ID
	c.change(plan{title: p.title, day: p.day}, p)
}

func (c k3kAPI) change(was, p plan) {
	event := events + "/" + p.id
	if p.day != was.day {
		c.do(200, "PATCH", event, c.form(p))
	} else if p.title != was.title {
		c.do(200, "PATCH", event, object{"title": p.title})
	}
	for _, address := range without(p.invitees, was.invitees) {
		c.do(201, "POST", event+"/invites", object{"email": address})
	}
	for _, address := range without(was.invitees, p.invitees) {
		c.do(204, "DELETE", event+"/invites/email", object{"email": address})
	}
}

func (c k3kAPI) cancel(p plan) { c.do(204, "DELETE", events+"/"+p.id, nil) }
func (c k3kAPI) list() string  { return c.do(200, "GET", events+"?invitees_max=9", nil).text }

func without(list, other []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(other, s) })
}

type asnAPI struct {
	client
	token string
}

func (c asnAPI) call(operation string, argument object) string {
	argument["u8sToken"] = c.token
	return c.do(200, "POST", "/asn/rest/"+operation, argument).text
}

func (asnAPI) form(p plan) object {
	attendees := []object{}
	for _, address := range p.invitees {
		attendees = append(attendees, object{"contact": object{"u8sDisplayName": "Guest", "u8sEMail": address}, "eRole": 0})
	}
	return object{"u8sConferenceID": p.room, "u8sSubject": p.title, "stStart": p.starts(), "stEnd": p.ends(), "attendees": attendees, "bNotify": true}
}

func (c asnAPI) create(p plan)    { c.call("asnScheduleMeeting", c.form(p)) }
func (c asnAPI) change(_, p plan) { c.call("asnUpdateMeeting", c.form(p)) }
func (c asnAPI) cancel(p plan)    { c.call("asnCancelMeeting", c.form(p)) }
func (c asnAPI) list() string     { return c.call("asnListScheduledMeetings", object{}) }
