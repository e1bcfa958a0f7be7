package bridge

import (
	"regexp"
	"strings"
)

// randomName matches the results of createRoomName in dialects/lobby/page/frontpage.js.
var randomName = regexp.MustCompile(`^[a-kmnp-z2-9]{4}(-[a-kmnp-z2-9]{4}){2}$`)

// AttrSecretName is the room attribute with which a dialect marks a name as a secret. Any value but "" counts.
const AttrSecretName = "secret-name"

// HasSecretName reports whether the room's name is a credential: the lobby has generated it, or the room has AttrSecretName.
// No client's list may show such a room. Unlike an unlisted room, it has webhooks, and k3k finds it by a code.
func (i Info) HasSecretName() bool {
	if i.Attrs[AttrSecretName] != "" {
		return true
	}
	name := string(i.ID)
	return i.Public && strings.ContainsAny(name, "23456789") && randomName.MatchString(name) // three words have no digit
}
