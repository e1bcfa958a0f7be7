package bridge

import (
	"maps"
	"regexp"
	"strings"
)

// A NameKind declares whether clients may find a room's name in lists; see Spec.WithName. It is stored as a room
// attribute, for which any value but "" counts.
type NameKind string

// The kinds of names.
const (
	// SecretName is a name that admits to the room, and that only its participants pass on.
	SecretName NameKind = AttrSecretName
	// ListedName is a name that clients may list, even if it looks random.
	ListedName NameKind = "listed-name"
)

// AttrSecretName is the room attribute of SecretName.
const AttrSecretName = "secret-name"

// The forms of generated names.
var (
	randomName = regexp.MustCompile(`^[a-kmnp-z2-9]{4}(-[a-kmnp-z2-9]{4}){2}$`) // createRoomName in dialects/lobby/page/frontpage.js
	randomText = regexp.MustCompile(`^[a-z2-7]{26}$`)                           // rand.Text in lower case
)

// WithName returns the spec with a declaration of its name's kind. A dialect that generates a name must declare it.
func (s Spec) WithName(kind NameKind) Spec {
	attrs := map[string]string{string(kind): "1"} // other specs may share s.Attrs
	maps.Copy(attrs, s.Attrs)
	s.Attrs = attrs
	return s
}

// IsListedForClients reports whether a client that does not know the room's name may learn it from a list or an event.
// The lists of the operator and of applications, webhooks and k3k's codes depend only on Unlisted.
func (i Info) IsListedForClients() bool { return !i.Unlisted && !i.Invited && !i.HasSecretName() }

// HasSecretName reports whether the room's name is a credential. Without a declaration, the realm and the name's form
// decide, because pages and federated servers also generate names, and a stored room may lack the declaration.
func (i Info) HasSecretName() bool {
	switch {
	case i.Attrs[string(SecretName)] != "", i.Realm.IsAccount():
		return true
	case i.Attrs[string(ListedName)] != "":
		return false
	}
	isUUID := new(UUID).UnmarshalText([]byte(i.ID)) == nil
	return i.HasLobbyName() || i.Public && (isUUID || i.nameMatches(randomText))
}

// HasLobbyName reports whether the lobby's page has generated the name for a guest's room.
func (i Info) HasLobbyName() bool { return i.Public && i.nameMatches(randomName) }

func (i Info) nameMatches(form *regexp.Regexp) bool {
	return strings.ContainsAny(string(i.ID), "23456789") && form.MatchString(string(i.ID)) // words have no digit
}
