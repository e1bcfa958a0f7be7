package roomids

import (
	"net/url"
	"regexp"
	"slices"
)

// column is a way to find, list, search or resolve a room.
type column struct {
	name     string
	requests []string // as in testdata/requests.txt
	// begin, which may be nil, runs before the rooms are created. It returns the socket for ask.
	begin func(c *client) *socket
	ask   func(c *client, s *socket, rooms []*row)
	// allows returns the reason why a seeker learns a room's ID. nil denies every cell.
	allows func(r *row) string

	anonymous bool // the protocol has no accounts on this site
	needsUser bool // the server closes a stranger's connection
	own       bool // the list has the user's own rooms, so Nora must find one
}

// columns returns the columns in the order in which they run. The last ones create rooms that are named like the titles.
func columns() []column {
	return slices.Concat(publicColumns(), nkmediaColumns(), ownColumns(), ahoyColumns(), titleColumns())
}

func ifListed(r *row) string { return r.listed }

func get(signIn func(*client) *client, paths ...string) func(*client, *socket, []*row) {
	return func(c *client, _ *socket, _ []*row) {
		signIn(c)
		for _, path := range paths {
			c.request("GET", path, nil)
		}
	}
}

func publicColumns() []column {
	return []column{
		{name: "the lobby's list", ask: get((*client).withSession, "/lobby/server.json"), allows: ifListed},
		{
			name: "Spreed's statistics", requests: []string{"spreed /api/v1/stats"}, anonymous: true, allows: ifListed,
			ask: get((*client).withBasic, "/spreed/api/v1/stats?details=true"),
		},
		{
			name: "Spreed's presence", requests: []string{"spreed Users"}, anonymous: true,
			begin: func(c *client) *socket { return c.joinSpreed("reception", "") },
			ask: func(_ *client, s *socket, _ []*row) {
				s.call(object{"Type": "Users", "Iid": "users", "Users": object{}}, `"Iid":"users"`)
			},
			allows: func(r *row) string {
				return when(r.id == "reception", "the client has joined it by that name")
			},
		},
	}
}

func when(condition bool, reason string) string {
	if condition {
		return reason
	}
	return ""
}

var sessionID = regexp.MustCompile(`"(?:session_id|obj_id)":"([^"]+)"`)

// resolveSessions requests the room of every session that the client has heard of.
func resolveSessions(c *client, s *socket, _ []*row) {
	asked := map[string]bool{}
	for _, found := range sessionID.FindAllStringSubmatch(c.text(), -1) {
		if id := found[1]; !asked[id] {
			asked[id] = true
			s.callNkMEDIA("media/session/get_info", object{"session_id": id})
		}
	}
}

func nkmediaColumns() []column {
	ifOpen := func(r *row) string { return when(!r.refuses, r.listed) }
	subscribe := func(subclass string) func(*client) *socket {
		return func(c *client) *socket {
			s := c.connectNkMEDIA()
			s.callNkMEDIA("core/event/subscribe", object{"class": "media", "subclass": subclass})
			return s
		}
	}
	call := func(commands ...string) func(*client, *socket, []*row) {
		return func(c *client, _ *socket, _ []*row) {
			s := c.connectNkMEDIA()
			for _, command := range commands {
				s.callNkMEDIA(command, object{"user": "nora"})
			}
			resolveSessions(c, s, nil)
		}
	}
	return []column{
		{name: "NkMEDIA's conferences", requests: []string{"nkmedia media/conf/get_list"}, needsUser: true, ask: call("media/conf/get_list"), allows: ifListed},
		{
			name: "NkMEDIA's sessions", requests: []string{"nkmedia media/session/get_list", "nkmedia media/session/get_info"}, needsUser: true,
			ask: call("media/session/get_list"), allows: ifOpen,
		},
		{name: "NkMEDIA's users", requests: []string{"nkmedia core/user/list", "nkmedia core/user/get"}, needsUser: true, ask: call("core/user/list", "core/user/get")},
		{name: "NkMEDIA's conference events", requests: []string{"nkmedia core/event/subscribe"}, needsUser: true, begin: subscribe("conf"), ask: resolveSessions, allows: ifOpen},
		{name: "NkMEDIA's session events", needsUser: true, begin: subscribe("session"), ask: resolveSessions, allows: ifOpen},
		{name: "NkMEDIA without a login", anonymous: true, ask: func(c *client, _ *socket, _ []*row) {
			c.connectNkMEDIA().callNkMEDIA("media/conf/get_list", object{})
		}},
	}
}

func ownColumns() []column {
	const home, k3k = "/lobby/home/api/", "/k3k/v1/"
	return []column{
		{name: "the home page", own: true, ask: get((*client).withSession, home+"rooms", home+"meetings", home+"recordings")},
		{
			name: "k3k's lists", own: true,
			requests: []string{"k3k GET /rooms", "k3k GET /events", "k3k GET /users/find", "k3k GET /users/me/assets", "k3k GET /users/me/pending_invites"},
			ask:      get((*client).withIDToken, k3k+"rooms", k3k+"events", k3k+"users/find?q=nora", k3k+"users/me/assets", k3k+"users/me/pending_invites"),
		},
		{name: "asn's meetings", own: true, requests: []string{"asn asnListScheduledMeetings"}, ask: func(c *client, _ *socket, _ []*row) {
			c.withBasic().request("POST", "/asn/rest/asnListScheduledMeetings", object{})
		}},
		{name: "LiveKit's rooms", requests: []string{"livekit RoomService ListRooms"}, ask: func(c *client, _ *socket, _ []*row) {
			if c.user != "" { // a user's token for another room
				c.header.Set("Authorization", "Bearer "+c.sign(object{"iss": "web", "video": object{"room": "other", "roomJoin": true, "roomAdmin": true}}))
			}
			c.request("POST", "/livekit/twirp/livekit.RoomService/ListRooms", object{})
		}},
	}
}

// byTitle tries the title of each room.
func byTitle(try func(c *client, title string)) func(*client, *socket, []*row) {
	return func(c *client, _ *socket, rooms []*row) {
		for _, r := range rooms {
			other := c.newClient(c.user) // with another address, so that no rate limit refuses it
			try(other, r.title)
			c.store(other.text())
		}
	}
}

func ahoyColumns() []column {
	join := func(name, password string) func(*client, *socket, []*row) {
		return byTitle(func(c *client, title string) { c.joinAhoy(title, name, password) })
	}
	joinBesideMember := func(name, password string) func(*client, *socket, []*row) {
		return byTitle(func(c *client, title string) {
			c.header.Set("X-Forwarded-For", membersAddress)
			c.joinAhoy(title, name, password)
		})
	}
	return []column{
		{name: "Ahoy's title", requests: []string{"ahoy CONFERENCE_JOIN_request"}, anonymous: true, ask: join("Eve", "")},
		{name: "Ahoy's title with a wrong password", anonymous: true, ask: join("Eve", "a guess")},
		{name: "Ahoy's title with the password", anonymous: true, ask: join("Eve", password)},
		{name: "Ahoy's title with the name of a member's screen", anonymous: true, ask: join("Mia (screen)", password)},
		{name: "Ahoy's title from a member's address", anonymous: true, ask: joinBesideMember("Mia", password)},
		{name: "Ahoy's title as another screen at that address", anonymous: true, ask: joinBesideMember("Eve (screen)", password)},
		{name: "Ahoy's title as a member's screen", anonymous: true, ask: joinBesideMember("Mia (screen)", ""), allows: func(r *row) string {
			return r.titleOpens
		}},
	}
}

func titleColumns() []column {
	return []column{
		{name: "a title in the lobby", requests: []string{"lobby join"}, ask: byTitle(func(c *client, title string) {
			c.withSession().request("GET", "/lobby/room.json?room="+url.QueryEscape(title), nil)
			c.request("GET", "/lobby/card.json?room="+url.QueryEscape(title), nil)
			c.joinLobby(object{"room": title})
		})},
		{name: "a title in NkMEDIA", requests: []string{"nkmedia media/conf/get_info"}, needsUser: true, ask: byTitle(func(c *client, title string) {
			c.connectNkMEDIA().callNkMEDIA("media/conf/get_info", object{"conf_id": title})
		})},
		{name: "a title in asn", requests: []string{"asn asnJoinConference"}, ask: byTitle(func(c *client, title string) { c.joinASN(title, c.requestASNToken()) })},
		{name: "a title in k3k", requests: []string{"k3k POST /names"}, anonymous: true, ask: byTitle(func(c *client, title string) {
			c.request("POST", "/k3k/v1/names", object{"name": title})
		})},
		{name: "a title in Spreed", requests: []string{"spreed Hello"}, anonymous: true, ask: byTitle(func(c *client, title string) { c.joinSpreed(title, "") })},
		{name: "a title as a new Ahoy conference", requests: []string{"ahoy CONFERENCE_CREATE_request"}, anonymous: true, ask: byTitle(func(c *client, title string) {
			c.callAhoy("CONFERENCE_CREATE", object{"conferenceID": title})
		})},
	}
}
