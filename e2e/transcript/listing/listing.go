// Package listing presents a transcript to a reader: as text, or as an HTML page with a sequence diagram and the
// differences of a replay. It describes each step in words, with the participants' names in place of IDs. It connects
// to no server, and accepts every transcript that can be read, even one that cannot be played.
package listing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dragoman/config/textfile"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// A Listing describes the steps of a transcript.
type Listing struct {
	file       string
	script     *transcript.Script
	isRecorded bool
	clients    []*client // in the order of their first steps
	conns      map[string]*conn
	dialects   map[string]*quirks.Dialect
	values     variableTable // of the declared variables
	names      variableTable // the values, and the names for IDs
	entries    []entry
}

// A client is a lane of the diagram. In a meeting, it has all connections of one participant.
type client struct {
	id      string // as in the file
	name    string
	dialect string
}

// A conn is what one "who" has received in the steps described so far.
type conn struct {
	client  *client
	dialect string
	quirks  *quirks.Dialect
	view    *quirks.View          // has received the frames, unless the transcript is a meeting
	states  map[[2]string][]field // by kind and ID
	media   string                // the text of the last check
}

// An entry describes one step.
type entry struct {
	step    *transcript.Step
	client  *client // nil if the step has none
	text    string  // a sentence without the client's name
	role    role
	routine bool // hidden by default
}

// A role determines how a step is drawn.
type role string

const (
	request role = "request" // from the client to the server
	event   role = "event"   // from the server to the client
	action  role = "action"  // of the client or the replay, without a frame
	check   role = "check"   // of the client's state
)

// New describes a transcript that was read from a file.
func New(file string, script *transcript.Script) *Listing {
	l := &Listing{
		file: file, script: script, conns: map[string]*conn{}, dialects: map[string]*quirks.Dialect{}, values: variableTable{},
		isRecorded: slices.ContainsFunc(script.Steps, func(s transcript.Step) bool { return s.T != 0 }),
	}
	l.findClients()
	l.findNames()
	l.entries = make([]entry, len(script.Steps))
	for i := range script.Steps {
		l.entries[i] = l.describe(&script.Steps[i])
	}
	return l
}

func (l *Listing) isMeeting() bool { return l.script.Dialect == transcript.Meeting }

func (l *Listing) findClients() {
	byID := map[string]*client{}
	l.conns[""] = l.newConn(nil, l.script.Dialect)
	for i := range l.script.Steps {
		s := &l.script.Steps[i]
		if l.conns[s.Who] != nil {
			continue
		}
		id, dialect := s.Who, l.script.Dialect
		if l.isMeeting() {
			id, dialect = transcript.ParticipantOf(s.Who), s.Dialect
		}
		c := byID[id]
		if c == nil {
			c = &client{id: id, name: id}
			byID[id], l.clients = c, append(l.clients, c)
		}
		if c.dialect == "" {
			c.dialect = dialect
		}
		l.conns[s.Who] = l.newConn(c, dialect)
	}
}

func (l *Listing) newConn(c *client, dialect string) *conn {
	if l.dialects[dialect] == nil {
		l.dialects[dialect] = quirks.Of(dialect)
		if l.isMeeting() {
			l.dialects[dialect] = quirks.ForMeeting(dialect)
		}
	}
	created := &conn{client: c, dialect: dialect, quirks: l.dialects[dialect]}
	created.reset()
	return created
}

// connOf returns the connection of the next step. A dial step starts a new one under the same name.
func (l *Listing) connOf(s *transcript.Step) *conn {
	if c := l.conns[s.Who]; s.Do == "dial" {
		l.conns[s.Who] = l.newConn(c.client, cmp.Or(s.Dialect, c.dialect))
	}
	return l.conns[s.Who]
}

// reset returns to the start of the transcript.
func (c *conn) reset() {
	c.view, c.states = quirks.ForMeeting(c.dialect).NewView(), map[[2]string][]field{}
}

// LimitTo removes the steps of all clients but one, and the HTTP requests that name no client. name is the client's
// name in the file or in the listing.
func (l *Listing) LimitTo(name string) error {
	i := slices.IndexFunc(l.clients, func(c *client) bool { return c.id == name })
	if i < 0 {
		i = slices.IndexFunc(l.clients, func(c *client) bool { return c.name == name || name != "" && c == l.clientOf(name) })
	}
	if i < 0 {
		names := make([]string, len(l.clients))
		for i, c := range l.clients {
			names[i] = c.name
		}
		return fmt.Errorf("unknown client %q (clients: %s)%s", name, transcript.Shorten(strings.Join(names, ", ")), textfile.DidYouMean(name, names))
	}
	l.clients = l.clients[i : i+1]
	l.entries = slices.DeleteFunc(l.entries, func(e entry) bool {
		return e.client != l.clients[0] && (e.client != nil || e.step.Do == "http")
	})
	return nil
}

// clientOf returns the client of a "who", or nil.
func (l *Listing) clientOf(who string) *client {
	if c := l.conns[who]; c != nil {
		return c.client
	}
	return nil
}

// detail returns what identifies a client besides its name, or "".
func (l *Listing) detail(c *client) string {
	switch {
	case l.isMeeting():
		return c.dialect
	case c.name != c.id:
		return c.id
	}
	return ""
}
