package bridge

import (
	"maps"
	"strings"
	"unicode"
	"unicode/utf8"
)

// checkName validates a participant's name.
func checkName(name string) error {
	if len(name) > MaxName {
		return Errorf(BadRequest, "the name is longer than %d bytes", MaxName).WithReason("refusal.nameLength")
	}
	if !utf8.ValidString(name) {
		return Errorf(BadRequest, "the name is not UTF-8")
	}
	return nil
}

// checkAttrs validates attributes and limits their total size to most bytes.
func checkAttrs(attrs map[string]string, most int) error {
	size := 0
	for k, v := range attrs {
		size += len(k) + len(v)
		if k == "" || !utf8.ValidString(k) || !utf8.ValidString(v) {
			return Errorf(BadRequest, "an attribute has no name or is not UTF-8")
		}
	}
	if size > most {
		return Errorf(BadRequest, "the attributes are longer than %d bytes", most)
	}
	return nil
}

// MaxMetadata is the maximum size of AttrMetadata, in bytes.
const MaxMetadata = 512 << 10

// checkParticipantAttrs validates the attributes of a participant.
func checkParticipantAttrs(attrs map[string]string) error {
	size := len(attrs[AttrMetadata])
	if size > MaxMetadata {
		return Errorf(BadRequest, "the metadata is longer than %d bytes", MaxMetadata)
	}
	if size > 0 {
		if !utf8.ValidString(attrs[AttrMetadata]) {
			return Errorf(BadRequest, "the metadata is not UTF-8")
		}
		attrs = maps.Clone(attrs)
		delete(attrs, AttrMetadata)
	}
	return checkAttrs(attrs, MaxAttrs)
}

// SingleLine converts a name or a title to one line, and removes the control characters that a terminal or a web
// page would interpret. Rooms apply it automatically.
func SingleLine(name string) string {
	line := strings.Map(func(c rune) rune {
		switch {
		case c == '\t' || c == '\n' || c == '\r' || c == '\u0085' || c == '\u2028' || c == '\u2029':
			return ' '
		case unicode.IsControl(c), c >= '\u202a' && c <= '\u202e', c >= '\u2066' && c <= '\u2069': // bidirectional text controls
			return -1
		}
		return c
	}, name)
	if len(line) < len(name) {
		return strings.Clone(line) // the buffer of Map has the size of the input
	}
	return line
}

// Size limits of a room's texts.
const (
	MaxTitle  = 1024     // bytes
	MaxAbout  = 64 << 10 // bytes; but see Spec.LongAbout
	maxSecret = 1024     // bytes
)

// checkSecrets validates secrets and returns a copy without the empty ones.
func checkSecrets(secrets map[Role]Secret) (map[Role]Secret, error) {
	set := make(map[Role]Secret, len(secrets))
	for role, s := range secrets {
		switch {
		case role == NoRole || role > Moderator:
			return nil, Errorf(BadRequest, "there is no such role")
		case len(s) > maxSecret:
			return nil, Errorf(BadRequest, "a password is longer than %d bytes", maxSecret)
		case s != "":
			set[role] = s
		}
	}
	return set, nil
}

func checkTexts(title, about string, longAbout bool) error {
	most := MaxAbout
	if longAbout {
		most = MaxMetadata
	}
	switch {
	case len(title) > MaxTitle || len(about) > most:
		return Errorf(BadRequest, "the title is longer than %d bytes or the description is longer than %d", MaxTitle, most)
	case !utf8.ValidString(title) || !utf8.ValidString(about):
		return Errorf(BadRequest, "the title or the description is not UTF-8")
	}
	return nil
}

// Limits of chat and documents.
const (
	MaxKeepChat  = 1000    // messages that a room stores
	maxChatBytes = 4 << 20 // total bytes of the stored messages
	maxScope     = 256     // bytes of a topic, a group name or a document key
	maxDocs      = 1024    // documents per room
)

// Truncate shortens s to at most limit bytes, at a character boundary. A shortened result is a copy, so that it
// does not keep s alive.
func Truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return strings.Clone(s[:limit])
}
