package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file states the rules of bridge/access/README.md. It imports no code of the server.

// The parties that create the room, and the rule that each sets.
const (
	operator    = "operator"    // a password
	application = "application" // an invitation
	user        = "user"        // an account
	stranger    = "stranger"    // none
)

// The kinds of credential.
const (
	name          = "name"
	password      = "password"
	link          = "link"
	moderatorLink = "moderator link"
	code          = "code"
	token         = "token"
	pin           = "PIN"
	streamKey     = "stream key"
)

type credential struct {
	kind             string
	issuedIn         string // the creator of the room at that time
	expired, revoked bool
}

type person struct {
	name         string // unique
	shownName    string
	address      byte
	account, key bool // the means by which the person can be recognized
	attendance
}

type attendance struct {
	attends, banned, muted, objects, inGroup bool

	displaced  int                         // connections that a failed node has ended while the room was locked
	privileges map[*credential]*privileges // the key is nil for the name and the password
}

type privileges struct {
	admitted, promoted bool
	exclusive          bool      // another connection of the person was removed since the last grant
	lockedOut          bool      // had been gone for 20 s when the room was last locked
	left               time.Time // when a connection last ended
}

// tab is one connection.
type tab struct {
	*person
	id                 string
	credential         *credential
	waiting, moderator bool
}

type model struct {
	creator                        string
	waitingRoom, locked, recording bool
	people                         []*person
	credentials                    []*credential
	tabs, ended                    []*tab
	joins                          int
	displacedAt                    time.Time // of the first displacement under this lock
}

func newModel() *model {
	return &model{
		people: []*person{
			{name: "ann", shownName: "Alex", address: 1, account: true},
			{name: "bob", shownName: "Alex", address: 1, key: true},
			{name: "cat", shownName: "Alex", address: 2},
			{name: "dan", shownName: "Alex", address: 1, key: true},
		},
		credentials: []*credential{{kind: name}, {kind: password}},
	}
}

func (m *model) createRoom(creator string, waitingRoom bool) {
	m.creator, m.waitingRoom, m.locked, m.recording, m.tabs = creator, waitingRoom, false, false, nil
	m.ended = nil
	for _, p := range m.people {
		p.attendance = attendance{privileges: map[*credential]*privileges{}}
	}
}

func (p *person) recognizable() bool { return p.account || p.key }

func (c *credential) revocable() *credential {
	if c.kind == name || c.kind == password {
		return nil
	}
	return c
}

func (c *credential) canRevoke() bool { return c.revocable() != nil && !c.revoked }

// opens reports whether a credential satisfies the rule of the room.
func (m *model) opens(c *credential, p *person) bool {
	switch c.kind {
	case name, password:
		return m.creator == stranger || m.creator == user && p.account || m.creator == operator && c.kind == password
	case token:
		return m.creator != stranger
	case code:
		return m.creator == application
	}
	return m.creator == c.issuedIn || m.creator == operator
}

// join returns the new connection, or nil if the room refuses it.
func (m *model) join(p *person, c *credential) *tab {
	had, returns := p.privileges[c.revocable()]
	if !returns {
		had = &privileges{}
	}
	moderator := c.kind == moderatorLink
	returns = returns && (had.admitted || !moderator || !p.account)
	passesLock := moderator || had.admitted && !had.lockedOut || p.displaced > 0
	if m.isBanned(p, moderator) || c.revoked || c.expired && !returns || !m.opens(c, p) || m.locked && !passesLock {
		return nil
	}
	m.joins++
	p.attends, had.lockedOut = true, false
	p.displaced, had.admitted = max(0, p.displaced-1), had.admitted || moderator || !m.waitingRoom
	if p.recognizable() {
		p.privileges[c.revocable()], p.displaced = had, 0
	}
	t := &tab{person: p, id: fmt.Sprint(p.name, m.joins), credential: c, waiting: !had.admitted, moderator: moderator || had.promoted}
	m.tabs = append(m.tabs, t)
	return t
}

// isBanned reports whether a ban refuses a person: its own, or another at its address.
func (m *model) isBanned(p *person, moderator bool) bool {
	if p.account || p.key && (p.attends || p.banned) {
		return p.banned
	}
	return !moderator && slices.ContainsFunc(m.people, func(o *person) bool { return o.banned && o.address == p.address })
}

func (m *model) remove(match func(*tab) bool) {
	for _, t := range m.tabs {
		if !match(t) {
			continue
		}
		m.ended = append(m.ended, t)
		if had := t.privileges[t.credential.revocable()]; had != nil {
			had.left = time.Now()
		}
	}
	m.tabs = slices.DeleteFunc(m.tabs, match)
}

// absences returns the admissions of some persons that no connection uses.
func (m *model) absences(people ...*person) (all []*privileges) {
	for _, p := range people {
		for c, had := range p.privileges {
			if had.admitted && !m.isConnected(p, c) {
				all = append(all, had)
			}
		}
	}
	return all
}

func (m *model) hasAbsence(atLeast time.Duration) bool {
	return slices.ContainsFunc(m.absences(m.people...), func(had *privileges) bool { return time.Since(had.left) >= atLeast })
}

// endAdmissions follows Leave, or two minutes of absence.
func (m *model) endAdmissions(people ...*person) {
	for _, had := range m.absences(people...) {
		had.admitted = false
	}
}

func (m *model) isConnected(p *person, c *credential) bool {
	return slices.ContainsFunc(m.tabs, func(t *tab) bool { return t.person == p && t.credential.revocable() == c })
}

// dropPrivileges follows a kick or a revocation. The person's remaining connections keep their privileges.
func (m *model) dropPrivileges(p *person) {
	p.attends = slices.ContainsFunc(m.tabs, func(t *tab) bool { return t.person == p })
	maps.DeleteFunc(p.privileges, func(c *credential, _ *privileges) bool { return !m.isConnected(p, c) })
	for _, had := range p.privileges {
		had.exclusive = true
	}
}

// needsExclusivePrivileges reports whether a join depends on privileges that only another connection has. The model has
// one set for all of a person's connections, so it cannot predict that join.
func (m *model) needsExclusivePrivileges(p *person, c *credential) bool {
	had := p.privileges[c.revocable()]
	if had == nil || !had.exclusive || !m.isConnected(p, c.revocable()) {
		return false
	}
	needsAdmission := c.kind != moderatorLink && had.admitted && (m.waitingRoom || m.locked)
	return had.promoted || c.expired || needsAdmission
}

// grant changes the privileges of a connection, and of those that provably belong with it.
func (m *model) grant(t *tab, change func(*tab, *privileges)) {
	had := t.privileges[t.credential.revocable()]
	if had == nil {
		had = &privileges{}
	}
	had.exclusive = false
	for _, o := range m.tabs {
		if o == t || o.person == t.person && t.recognizable() && o.credential.revocable() == t.credential.revocable() {
			change(o, had)
		}
	}
}

func (m *model) setLock(on bool) {
	m.locked, m.displacedAt = on, time.Time{}
	for _, p := range m.people {
		p.displaced = 0
	}
}

// disconnect removes the connections of a failed node.
func (m *model) disconnect(match func(*tab) bool) {
	for _, t := range m.tabs {
		if match(t) && m.locked && !t.waiting {
			t.displaced++
			m.displacedAt = cmp.Or(m.displacedAt, time.Now())
		}
	}
	m.remove(match)
}

// state is the part of a connection that is compared.
type state struct {
	Waiting, Moderator, InGroup, Recorded bool
	Hears                                 []string
}

func (m *model) states() map[string]state {
	all := map[string]state{}
	for _, t := range m.tabs {
		if t.waiting {
			all[t.id] = state{Waiting: true}
			continue
		}
		s := state{Moderator: t.moderator, InGroup: t.inGroup, Recorded: m.recording && !t.objects && !t.inGroup}
		for _, o := range m.tabs {
			if o != t && !o.waiting && !o.muted && o.inGroup == t.inGroup {
				s.Hears = append(s.Hears, o.id)
			}
		}
		slices.Sort(s.Hears)
		all[t.id] = s
	}
	return all
}
