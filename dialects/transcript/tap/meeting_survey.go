package tap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkproto"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/record"
)

type connKey struct {
	node int
	id   dialects.ConnID
}

// client is a connection of a meeting.
type client struct {
	record.Client
	earlier *client // the connection that this one resumes, or nil
	name    string
	header  http.Header
	open    bool
	chat    [2]lkproto.ChatReader // from and to the client

	firstPacket  [2]time.Duration // by bridge.Track; 0: none
	dark, silent bool             // the state of the replayed devices
}

// survey holds the facts that a transcript needs before the entries that show them.
type survey struct {
	options  record.MeetingOptions
	clients  map[connKey]*client
	members  map[string]*client // the latest connection of each participant, by ID
	screens  map[bridge.PublicationID]bool
	connects map[bridge.PeerID]bool // at any time
}

// isMixed reports whether no file of one dialect on this node has all clients.
func isMixed(entries []entry) bool {
	first := ""
	return slices.ContainsFunc(entries, func(e entry) bool {
		if e.Dial == nil {
			return false
		}
		first = cmp.Or(first, e.Dial.Dialect)
		return e.node != 0 || e.Dial.Dialect != first || first == quirks.Lobby
	})
}

func newSurvey(entries []entry) *survey {
	s := &survey{clients: map[connKey]*client{}, members: map[string]*client{}, screens: map[bridge.PublicationID]bool{}}
	s.connects = map[bridge.PeerID]bool{}
	s.options.Credentials = map[string]transcript.Credential{}
	var order []*client
	for _, e := range entries {
		switch c := s.clients[connKey{e.node, e.Conn}]; {
		case e.Dial != nil:
			c = &client{Client: record.Client{Dialect: e.Dial.Dialect, Companion: e.Dial.Companion}, header: e.Dial.Header}
			s.clients[connKey{e.node, e.Conn}], order = c, append(order, c)
		case e.Media != nil:
			s.addMedia(e.Media, e.At)
		case e.Room != nil:
			s.options.Existed = cmp.Or(s.options.Existed, describeRoom(*e.Room))
		case c == nil:
		case e.Person != nil && e.Person.Self:
			s.addSelf(c, e.Person, order)
		case e.Join != nil:
			s.addJoin(c, e.Join)
		}
	}
	count := map[string]int{}
	for _, c := range order {
		name := cmp.Or(transcript.ClientName(c.name), c.Dialect)
		count[name]++
		c.Who = strings.TrimSuffix(fmt.Sprintf("%s#%d", name, count[name]), "#1")
		s.options.Names = append(s.options.Names, c.name)
	}
	return s
}

func (s *survey) addSelf(c *client, p *personEntry, order []*client) {
	id := p.ID
	if c.Companion {
		id += dialects.CompanionPath
	}
	if earlier := s.members[id]; earlier != nil && slices.Index(order, earlier) < slices.Index(order, c) {
		c.earlier, c.Resumes = earlier, &earlier.Client
	}
	s.members[id], c.name = c, cmp.Or(c.name, p.Name)
}

func (s *survey) addMedia(e *mediaEntry, at time.Duration) {
	c := s.members[e.Owner.String()]
	cameraArrives := e.Fact == arriving && e.On && !s.screens[e.Pub]
	switch {
	case e.Fact == published:
		s.screens[e.Pub] = e.On
	case e.Fact == connected && e.On:
		s.connects[e.Peer] = true
	case c != nil && cameraArrives:
		c.firstPacket[e.Track] = cmp.Or(c.firstPacket[e.Track], at)
	}
}

func describeRoom(r roomEntry) *transcript.Room {
	r.Home = ""                             // a replay must not reach the federated server
	settings, _ := json.Marshal(r.Settings) // they have only plain fields
	return &transcript.Room{Name: r.ID, Settings: settings, Passwords: r.Secured, Requires: r.Requires, Hosted: r.Hosted, OpenAddress: r.OpenAddress}
}

func (s *survey) addJoin(c *client, j *joinEntry) {
	c.HasAccount, c.Account = c.HasAccount || j.HasAccount, cmp.Or(c.Account, j.Account)
	if kind := j.credentialKind(s.options.Existed); kind != "" {
		used := transcript.Credential{Kind: kind, Role: j.Role, UsedBy: record.DescribeClient(c.name, c.Dialect)}
		s.options.Credentials[j.Secret] = cmp.Or(s.options.Credentials[j.Secret], used)
	}
	for _, cookie := range (&http.Request{Header: c.header}).Cookies() {
		if j.HasAccount && c.Dialect == quirks.Lobby && strings.HasSuffix(cookie.Name, transcript.SessionCookie) {
			s.options.Credentials[cookie.Value] = transcript.Credential{Kind: transcript.LoginCredential, Role: j.Role, Account: j.Account, Owner: j.Owner}
		}
	}
}

// credentialKind returns the kind of the join's secret, or "" if a replay can choose it.
func (j *joinEntry) credentialKind(room *transcript.Room) string {
	switch {
	case j.Secret == "":
	case j.Grant == bridge.GrantLink:
		return transcript.LinkCredential
	case room != nil && room.Requires == "invitation" && !slices.Contains(room.Passwords, j.Role):
		return transcript.InvitationCredential
	case room != nil && len(room.Passwords) > 0:
		return transcript.PasswordCredential
	case j.Grant == bridge.GrantInvitation:
		return transcript.InvitationCredential
	}
	return ""
}
