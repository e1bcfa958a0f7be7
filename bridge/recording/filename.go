package recording

import (
	"strings"
	"unicode"

	"dragoman/bridge"
)

// MaxNameRunes limits the room's part of a file name.
const MaxNameRunes = 40

// ToFileName keeps the words of a room's name, in any script, and replaces each other character by an underscore.
func ToFileName(room string) string {
	name := []rune(room)
	for i, c := range name {
		if !isWordRune(c) && (!extendsLetter(c) || i == 0 || name[i-1] == '_') {
			name[i] = '_'
		}
	}
	end := min(len(name), MaxNameRunes)
	for end > 1 && end < len(name) && extendsLetter(name[end]) { // a letter without its marks is another letter
		end--
	}
	return string(name[:end])
}

// isWordRune includes the punctuation that a script uses within words, such as the Hebrew geresh and the Tibetan tsheg.
func isWordRune(c rune) bool {
	return unicode.In(c, unicode.Letter, unicode.Number) || strings.ContainsRune("-·・", c) || unicode.IsPunct(c) && !unicode.Is(unicode.Common, c)
}

// extendsLetter reports whether c is a combining mark, or a joiner as in Persian and Sinhala.
func extendsLetter(c rune) bool { return unicode.In(c, unicode.Mark, unicode.Join_Control) }

// DownloadName returns the name under which a user saves one of the recording's files. The title replaces a room's ID that
// is a UUID, as that of a scheduled meeting is.
func (r Recording) DownloadName(f File) string {
	var id bridge.UUID
	rest, namedAfterRoom := strings.CutPrefix(f.Name, r.RoomName())
	if r.Title == "" || !namedAfterRoom || id.UnmarshalText([]byte(r.RoomName())) != nil {
		return f.Name
	}
	return ToFileName(r.Title) + rest
}
