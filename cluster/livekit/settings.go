package livekit

import (
	"cmp"
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"dragoman/bridge"
)

// Settings configures one LiveKit server and the rooms that are federated with it.
type Settings struct {
	// Local name of the server, used in participant IDs and in the admin API. Letters, digits, "-" and "_".
	Name string
	// The server's client URL: wss://host, or ws://host on a trusted network.
	URL string
	// The server's API URL (https://host), if it differs from url.
	APIURL string `yaml:"api_url"`
	// The API key.
	Key bridge.Secret
	// The secret of the API key.
	Secret bridge.Secret
	// Template for the name of the LiveKit room; {room} is replaced by the local room's name.
	Room string
	// Rooms to federate whenever they have participants: names, prefixes (team-*), or * for all. A room's spec and
	// the admin API can also federate a room.
	Rooms []string
	// Rooms that are federated by the rules above even if a client has created them by name, so that any client can enter
	// the LiveKit room: names, prefixes (team-*), or * for all. In development mode all rooms are open.
	OpenRooms []string
	// Whether LiveKit participants appear in local rooms.
	Import bool
	// Which local participants appear in LiveKit. One of: all, publishers, none.
	Export string
	// LiveKit participant kind of exported participants. With standard, other federations cannot distinguish them from ordinary clients. One of: bridge, standard.
	PuppetKind string
	// Send media directly to the server instead of through its TURN server.
	DisableTURN bool
	// Maximum number of participants that this node exports to the server at a time.
	MaxPuppets int
	// Whether participants imported from other LiveKit servers are exported to this one.
	Transit bool
	// Whether mutes and kicks by LiveKit moderators also apply in the local room.
	Moderates bool
}

// DefaultSettings returns the default settings.
func DefaultSettings() Settings {
	return Settings{
		Room: "{room}", Import: true, Export: exportAll, PuppetKind: kindBridge,
		DisableTURN: true, MaxPuppets: 500, Moderates: true,
	}
}

// The values of Export and PuppetKind.
const (
	exportAll        = "all"
	exportPublishers = "publishers"
	exportNone       = "none"
	kindBridge       = "bridge"
	kindStandard     = "standard"
)

const (
	maxServerName = 64
	maxRemoteName = 256 // length of a LiveKit room name or identity, in bytes
	minSecret     = 16
	devSecret     = "secret" // of livekit-server --dev
	ourRoom       = "{room}" // placeholder in Settings.Room
)

// Check validates the settings without contacting the server. It returns the errors joined; each starts with the
// key that it concerns. In development mode, a server on loopback may have the secret of livekit-server --dev.
func (s Settings) Check(dev bool) error {
	isDevServer := dev && s.Secret == devSecret && isLoopback(s.URL) && isLoopback(s.apiURL())
	var errs []error
	for _, c := range []struct {
		bad       bool
		key, what string
	}{
		{!validName(s.Name), "name", "must be 1 to 64 letters, digits, - and _"},
		{s.URL == "", "url", "is missing; set the server's client URL, such as wss://livekit.example.org"},
		{s.URL != "" && !validURL(s.URL, "ws", "wss", "http", "https"), "url", "is invalid; expected a URL such as wss://livekit.example.org, or ws://127.0.0.1:7880 on a trusted network"},
		{s.APIURL != "" && !validURL(s.APIURL, "http", "https"), "api_url", "is invalid; expected a URL such as https://livekit.example.org, or omit it to use the host of url"},
		{s.Key == "", "key", "is missing; use an API key from the keys list in the LiveKit server's configuration"},
		{s.Secret == "", "secret", "is missing; set secret or secret_file to the API key's secret from the LiveKit server's configuration"},
		{s.Secret != "" && len(s.Secret) < minSecret && !isDevServer, "secret", "has fewer than 16 characters; use a longer API secret. That of livekit-server --dev needs development mode and a loopback URL"},
		{s.Room == "", "room", "is empty; set it to {room} to use the local room's name"},
		{len(s.Room) > maxRemoteName, "room", "is longer than 256 bytes"},
		{s.matchesManyRooms() && !strings.Contains(s.Room, ourRoom), "room", "must contain {room} because rooms names more than one room; otherwise all would share one LiveKit room"},
		{!slices.Contains([]string{exportAll, exportPublishers, exportNone}, s.Export), "export", "must be one of all, publishers, none"},
		{!s.Import && s.Export == exportNone, "export", "is none while import is off, so no participant would be federated"},
		{!slices.Contains([]string{kindBridge, kindStandard}, s.PuppetKind), "puppet_kind", "must be one of bridge, standard"},
		{s.MaxPuppets < 0, "max_puppets", "must not be negative"},
	} {
		if c.bad {
			errs = append(errs, bridge.Errorf(bridge.BadRequest, "%s: %s", c.key, c.what))
		}
	}
	return errors.Join(slices.Concat(errs, checkRules("rooms", s.Rooms), checkRules("open_rooms", s.OpenRooms))...)
}

func checkRules(key string, rules []string) (errs []error) {
	for i, rule := range rules {
		if at := strings.IndexByte(rule, '*'); rule == "" || at >= 0 && at < len(rule)-1 {
			errs = append(errs, bridge.Errorf(bridge.BadRequest, "%s[%d]: %q is invalid; expected a room name or a prefix followed by *, such as team-*", key, i, rule))
		}
	}
	return errs
}

// CheckCluster checks that a cluster name is valid as a prefix of LiveKit identities.
func CheckCluster(name string) error {
	if !validName(strings.ReplaceAll(name, ".", "-")) {
		return bridge.Errorf(bridge.BadRequest, "must be 1 to 64 letters, digits, dots, - and _ when LiveKit servers are configured, because it is part of the participants' LiveKit identities")
	}
	return nil
}

// matchesManyRooms reports whether the rules can match more than one room.
func (s Settings) matchesManyRooms() bool {
	return len(s.Rooms) > 1 || len(s.Rooms) == 1 && strings.HasSuffix(s.Rooms[0], "*")
}

func validName(s string) bool {
	return s != "" && len(s) <= maxServerName && !strings.ContainsFunc(s, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' && c != '_'
	})
}

func validURL(s string, schemes ...string) bool {
	u, err := url.Parse(s)
	return err == nil && u.Host != "" && u.User == nil && slices.Contains(schemes, u.Scheme)
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}

// matchesRoom reports whether a rule matches a room. Internal rooms never match.
func (s Settings) matchesRoom(room bridge.RoomID) bool { return matchesRules(s.Rooms, room) }

func matchesRules(rules []string, room bridge.RoomID) bool {
	return !room.Internal() && slices.ContainsFunc(rules, func(rule string) bool {
		begin, more := strings.CutSuffix(rule, "*")
		return rule == string(room) || more && strings.HasPrefix(string(room), begin)
	})
}

// remoteRoomName returns the LiveKit room name for a local room.
func (s Settings) remoteRoomName(room bridge.RoomID) string {
	return strings.ReplaceAll(s.Room, ourRoom, string(room))
}

// apiURL returns the URL of the server's API.
func (s Settings) apiURL() string { return cmp.Or(s.APIURL, s.URL) }
