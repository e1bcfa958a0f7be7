package roomids

import (
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const thirdParty = "https://tokens.example.org"

// row is a way to create a room. A row without a reason must keep its ID secret.
type row struct {
	name string
	// create returns the room's ID. The client is Nora.
	create func(c *client, title string) string
	title  string // default: the name

	listed     string // the reason why lists show the ID
	titleOpens string // the reason why the title admits a member's Ahoy screen extension without a password

	asksPassword bool // the title admits that extension with the password
	refuses      bool // an account needs the password to enter

	id string
}

// The reasons of allowed cells.
const (
	chosen     = "its creator has chosen the name, and has not made the room unlisted"
	ofNkMEDIA  = "NkMEDIA's clients find their conferences in its lists, and the room requires an account"
	forScreens = "Ahoy's screen extension joins by the title, with the address and the name of a present member"
)

func rows() []*row {
	return slices.Concat(dialectRows(), asnRows(), lobbyRows(), operatorRows(), tokenRows())
}

func dialectRows() []*row {
	const conference = `"conferenceID":"([^"]+)"`
	ahoy := func(id string) func(*client, string) string {
		return func(c *client, title string) string {
			return c.capture(conference, c.callAhoy("CONFERENCE_CREATE", object{"conferenceID": id, "conferenceName": title}))
		}
	}
	nkmedia := func(data object) func(*client, string) string {
		return func(c *client, _ string) string {
			return c.capture(`"conf_id":"([^"]+)"`, c.connectNkMEDIA().callNkMEDIA("media/conf/create", data))
		}
	}
	return []*row{
		{name: "Ahoy, chosen", create: ahoy("ahoy-chosen"), listed: chosen, titleOpens: forScreens},
		{name: "Ahoy, generated", create: ahoy(""), titleOpens: forScreens},
		{name: "k3k event", create: func(c *client, title string) string {
			event := object{"title": title, "description": "", "is_time_independent": true}
			return c.capture(`"room":\{"id":"([^"]+)"`, c.withIDToken().request("POST", "/k3k/v1/events", event))
		}},
		{name: "k3k room", create: func(c *client, _ string) string {
			return c.capture(`\{"id":"([^"]+)"`, c.withIDToken().request("POST", "/k3k/v1/rooms", object{}))
		}},
		{name: "k3k guest", listed: chosen, create: func(c *client, _ string) string {
			c.request("POST", "/k3k/v1/names", object{"name": "k3k-chosen"})
			return "k3k-chosen"
		}},
		{name: "NkMEDIA, chosen", create: nkmedia(object{"class": "sfu", "conf_id": "nk-chosen"}), listed: chosen},
		{name: "NkMEDIA, generated", create: nkmedia(object{"class": "sfu"}), listed: ofNkMEDIA},
		{name: "Spreed, chosen", create: spreedRoom("spreed-chosen"), listed: chosen},
		{name: "Spreed, global", create: spreedRoom("reception")},
		{name: "Spreed, generated, and opened in the lobby", create: lobbyGuestRoom("xKq7mzPatwe")},
		{name: "lobby guest, a word of that length", create: lobbyGuestRoom("Engineering"), listed: chosen},
		{name: "lobby guest, that length with a digit", create: lobbyGuestRoom("q3marketing"), listed: chosen},
		{name: "Spreed, generated", create: func(c *client, title string) string {
			return spreedRoom(c.capture(`"name":\s*"(\w+)"`, c.request("POST", "/spreed/api/v1/rooms", nil)))(c, title)
		}},
	}
}

func spreedRoom(name string) func(*client, string) string {
	return func(c *client, _ string) string {
		c.joinSpreed(name, "")
		return name
	}
}

func scheduleByASN(c *client, title string) string {
	meeting := object{"u8sSubject": title, "stStart": inHours(0), "stEnd": inHours(1), "attendees": []int{}, "bNotify": false}
	return c.capture(`"u8sConferenceID":"([^"]+)"`, c.withBasic().request("POST", "/asn/rest/asnScheduleMeeting", meeting))
}

func inHours(n time.Duration) string { return time.Now().Add(n * time.Hour).UTC().Format(time.RFC3339) }

func asnRows() []*row {
	adhoc := func(id string) func(*client, string) string {
		return func(c *client, _ string) string {
			c.joinASN(id, c.requestASNToken())
			return id
		}
	}
	return []*row{
		{name: "asn, scheduled", create: scheduleByASN},
		{name: "asn, scheduled by an earlier release", create: func(c *client, title string) string {
			id := scheduleByASN(c, title)
			_, err := c.node.Internals().DB.Rooms().Change(c.Context(), bridge.RoomID(id), func(r *persist.StoredRoom) error {
				r.Spec.Attrs = nil
				return nil
			})
			c.must(err)
			return id
		}},
		{name: "asn, ad hoc and chosen", create: adhoc("asn-chosen"), listed: chosen},
		{name: "asn, ad hoc with a UUID", create: adhoc(bridge.NewUUID().String())},
		{name: "asn, allocated by the third party", create: func(c *client, _ string) string {
			c.joinASN("allocated-4711", c.sign(jwt.MapClaims{"iss": thirdParty, "conference": "allocated-4711"}))
			return "allocated-4711"
		}},
	}
}

func lobbyGuestRoom(name string) func(*client, string) string {
	return func(c *client, _ string) string {
		c.joinLobby(object{"room": name, "create": true})
		return name
	}
}

func scheduleInLobby(c *client, title string) string {
	form := object{"title": title, "starts": inHours(0), "ends": inHours(1), "zone": "Europe/Berlin"}
	return c.capture(`"room":"([^"]+)"`, c.withSession().request("POST", "/lobby/home/api/meetings", form))
}

func lobbyRows() []*row {
	return []*row{
		{name: "lobby meeting", create: scheduleInLobby},
		{name: "lobby room", create: func(c *client, title string) string {
			return c.capture(`"room":"([^"]+)"`, c.withSession().request("POST", "/lobby/home/api/rooms", object{"title": title}))
		}},
		{name: "lobby guest, chosen", create: lobbyGuestRoom("lobby-chosen"), listed: chosen},
		{name: "lobby guest, generated", create: lobbyGuestRoom("k7mq-2xwd-9fhp")},
		{name: "breakout room", create: func(c *client, title string) string {
			id := scheduleByASN(c.newClient("nora"), "Workshop")
			host := c.withSession().joinLobby(object{"room": id})
			guest := c.newClient("")
			guest.joinLobby(object{"room": id})
			members := []string{c.capture(`"self":\{"id":"([^"]+)"`, guest.text())}
			c.capture(`^(.*"result"[^e]*)$`, host.call(object{"type": "openBreakouts", "groups": []object{{"name": title, "members": members}}}, `"result"`))
			return id
		}},
	}
}

func operatorRows() []*row {
	configured := func(name string) func(*client, string) string { return func(*client, string) string { return name } }
	admin := func(spec object) func(*client, string) string {
		return func(c *client, title string) string {
			id := "admin-" + strings.ToLower(rand.Text()[:8])
			spec["id"], spec["title"] = id, title
			c.must(c.node.Operator().Do(c.Context(), "POST", "/api/v1/rooms", spec, nil))
			return id
		}
	}
	return []*row{
		{name: "configuration", title: "Open office", create: configured("conf-open"), listed: chosen},
		{name: "configuration, password", title: "Closed office", create: configured("conf-closed"), listed: chosen, asksPassword: true, refuses: true},
		{name: "configuration, speaker password", title: "Lecture hall", create: configured("conf-lecture"), listed: chosen, asksPassword: true},
		{name: "configuration, moderator password", title: "Chaired office", create: configured("conf-chaired"), listed: chosen},
		{name: "configuration, unlisted", title: "Unlisted office", create: configured("conf-unlisted")},
		{name: "admin API", create: admin(object{}), listed: chosen},
		{name: "admin API, kept with a password", create: admin(object{"keep": true, "password": password}), listed: chosen, asksPassword: true, refuses: true},
		{name: "admin API, unlisted", create: admin(object{"unlisted": true})},
		{name: "admin API, unlisted with a password", create: admin(object{"unlisted": true, "password": password})},
	}
}

// tokenRows includes the rooms that a federated server opens: it joins with a token, under the name of its own room.
// TestFederation uses a real one.
func tokenRows() []*row {
	join := func(name string) func(*client, string) string {
		return func(c *client, _ string) string {
			token := c.sign(jwt.MapClaims{"iss": "web", "video": object{"room": name, "roomJoin": true}})
			c.connect("/livekit/rtc?protocol=15&access_token=" + token)
			return name
		}
	}
	return []*row{
		{name: "LiveKit token", create: join("patient-4711")},
		{name: "LiveKit token, in open_rooms", create: join("team"), listed: chosen},
		{name: "LiveKit RoomService", create: func(c *client, _ string) string {
			c.header.Set("Authorization", "Bearer "+c.sign(jwt.MapClaims{"iss": "web", "video": object{"roomCreate": true}}))
			return c.capture(`"name":\s*"([^"]+)"`, c.request("POST", "/livekit/twirp/livekit.RoomService/CreateRoom", object{"name": "patient-4712"}))
		}},
		{name: "federation", create: join(bridge.NewUUID().String())},
		{name: "federation, in open_rooms", create: join("fede" + bridge.NewUUID().String()[4:])},
	}
}
