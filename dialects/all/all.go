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
	// Card returns how to reach a room, given the http or https URL of the dialect's root: the address to open or
	// connect to, and the text to enter there, if any.
	Card func(root *url.URL, room string) (address, enter string)
	// Label is the DNS label that clients prepend to the configured server name. It may be empty.
	Label string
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
func asnCard(root *url.URL, room string) (address, enter string) {
	u := socket(root)
	u.Path += "ws"
	return u.String(), room
}

// ahoyCard returns the WebSocket URL and the conference name. Clients may connect to any path.
func ahoyCard(root *url.URL, room string) (address, enter string) {
	return socket(root).String(), room
}

// spreedCard returns the page URL, whose path is the room.
func spreedCard(root *url.URL, room string) (address, enter string) {
	u := *root
	u.Path += room // slashes are kept; other special characters are escaped
	return u.String(), ""
}

// controller is the DNS label of k3k's servers, below the name that users know.
const controller = "controller"

// k3kCard returns an invitation link or an address, and the room code. Some clients are given a link,
// https://NAME/invite/CODE, and connect to controller.NAME. Others are configured with the address and the code.
func k3kCard(root *url.URL, room string) (address, enter string) {
	u := *root
	if u.Path == "/" {
		u.Host = strings.TrimPrefix(u.Host, controller+".")
		if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsLoopback() {
			u.Host = strings.TrimSuffix("localhost:"+u.Port(), ":") // a label cannot be prepended to an IP address
		}
		u.Path += "invite/" + k3k.InviteUUID(bridge.RoomID(room))
	}
	return u.String(), k3k.RoomUUID(bridge.RoomID(room))
}

// nkmediaCard returns the WebSocket URL and the conference ID, which the client's page shows as the room name.
// Clients may connect to any path.
func nkmediaCard(root *url.URL, room string) (address, enter string) {
	return socket(root).String(), room
}

// livekitCard returns the WebSocket URL and the room name. An application gives clients the URL and a token that
// names the room.
func livekitCard(root *url.URL, room string) (address, enter string) {
	return socket(root).String(), room
}

func socket(root *url.URL) *url.URL {
	u := *root
	u.Scheme = map[string]string{"http": "ws", "https": "wss"}[root.Scheme]
	return &u
}
