package recording

import (
	"strings"

	"dragoman/bridge"
)

// JoinStreamURL returns the URL for a server's URL and a stream key, which streaming platforms show separately. A double
// slash marks the start of a key that has slashes itself.
func JoinStreamURL(server string, key bridge.Secret) bridge.Secret {
	server, name := strings.TrimRight(strings.TrimSpace(server), "/"), strings.TrimSpace(string(key))
	switch path, _, _ := strings.Cut(name, "?"); {
	case name == "":
		return bridge.Secret(server)
	case strings.Contains(path, "/") && strings.Count(server, "/") > 2:
		return bridge.Secret(server + "//" + name)
	}
	return bridge.Secret(server + "/" + name)
}
