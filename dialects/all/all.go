// Package all lists the dialects that the server mounts. A new dialect needs an entry in List.
package all

import (
	"net/netip"
	"net/url"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/ahoy"
	"dragoman/dialects/asn"
	"dragoman/dialects/k3k"
	"dragoman/dialects/livekit"
	"dragoman/dialects/nkmedia"
	"dragoman/dialects/spreed"
)

// Entry describes a dialect for the code that assembles the server.
type Entry struct {
	New    func() dialects.Dialect
	Title  string // display name
	Listen string // address of its own listener in development mode
	Config any    // default values of its configuration section
	// Card returns how to reach a room, given the http or https URL of the dialect's root.
	Card func(root *url.URL, room Room) Address
	// Label is the DNS label that clients prepend to the configured server name. It may be empty.
	Label string
}

// Room is the room that a card describes. If the room does not exist, only its ID is set.
type Room struct {
	bridge.Info
	Invite string // a valid stored invitation code, or empty
}

// requiredCode returns the invitation code that clients enter as the password, or "" if the room needs none.
func (r Room) requiredCode() string {
	if !r.Invited {
		return ""
	}
	return r.Invite
}

// Address describes how the clients of one dialect reach a room.
type Address struct {
	URL  string // to open or connect to; empty if the clients cannot reach the room
	Room string // to enter in the client; empty if the URL contains it
	Code string // the invitation code, or empty
}

// List returns all dialects in display order.
func List() []Entry {
	return []Entry{
		{func() dialects.Dialect { return ahoy.New() }, "Ahoy!", "127.0.0.1:8082", ahoy.DefaultConfig(), ahoyCard, ""},
		{func() dialects.Dialect { return k3k.New() }, "k3k", "127.0.0.1:8083", k3k.DefaultConfig(), k3kCard, controller},
		{func() dialects.Dialect { return spreed.New() }, "Spreed", "127.0.0.1:8084", spreed.DefaultConfig(), spreedCard, ""},
		{func() dialects.Dialect { return nkmedia.New() }, "NkMEDIA", "127.0.0.1:8085", nkmedia.DefaultConfig(), nkmediaCard, ""},
		{func() dialects.Dialect { return asn.New() }, "asn", "127.0.0.1:8081", asn.DefaultConfig(), asnCard, ""},
		{func() dialects.Dialect { return livekit.New() }, "LiveKit", "127.0.0.1:8086", livekit.DefaultConfig(), livekitCard, ""},
	}
}

// asnCard returns the conference instance's address, which clients have configured or get with a token, and the
// conference name.
func asnCard(root *url.URL, room Room) Address {
	u := socket(root)
	u.Path += "ws"
	return Address{u.String(), string(room.ID), room.requiredCode()}
}

// ahoyCard returns the WebSocket URL and the conference name. Clients may connect to any path.
func ahoyCard(root *url.URL, room Room) Address {
	return Address{socket(root).String(), string(room.ID), room.requiredCode()}
}

// spreedCard returns the page URL, whose path is the room.
func spreedCard(root *url.URL, room Room) Address {
	u := *root
	if room.ID != spreed.FrontPageRoom {
		u.Path += string(room.ID) // slashes are kept; other special characters are escaped
	}
	return Address{URL: u.String(), Code: room.requiredCode()}
}

// controller is the DNS label of k3k's servers, below the name that users know.
const controller = "controller"

// k3kCard returns an invitation link or an address, the room's ID and its code. Some clients are given a link,
// https://NAME/invite/CODE, and connect to controller.NAME. Others are configured with the address and the code.
func k3kCard(root *url.URL, room Room) Address {
	id, code := k3k.RoomUUID(room.ID), room.Invite
	switch {
	case code != "":
	case !room.Unlisted: // the server finds only listed rooms by a value that is derived from the name
		code = k3k.InviteUUID(room.ID)
	case id != string(room.ID):
		return Address{}
	}
	u := *root
	if u.Path == "/" && code != "" {
		u.Host = strings.TrimPrefix(u.Host, controller+".")
		if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsLoopback() {
			u.Host = strings.TrimSuffix("localhost:"+u.Port(), ":") // a label cannot be prepended to an IP address
		}
		u.Path += "invite/" + code
	}
	return Address{u.String(), id, code}
}

// nkmediaCard returns the WebSocket URL and the conference ID, which the client's page shows as the room name.
// Clients may connect to any path.
func nkmediaCard(root *url.URL, room Room) Address {
	return Address{socket(root).String(), string(room.ID), room.requiredCode()}
}

// livekitCard returns the WebSocket URL and the room name. An application gives clients the URL and a token that
// names the room. The token replaces an invitation.
func livekitCard(root *url.URL, room Room) Address {
	return Address{URL: socket(root).String(), Room: string(room.ID)}
}

func socket(root *url.URL) *url.URL {
	u := *root
	u.Scheme = map[string]string{"http": "ws", "https": "wss"}[root.Scheme]
	return &u
}
