package spreed

import (
	"crypto/rand"
	"regexp"
	"strings"

	"dragoman/bridge"
)

const randomNameSize = 11

// randomName matches the names that api/v1/rooms generates, here and on the original server. It also matches words of
// that length, because a generated name may have only small letters.
var randomName = regexp.MustCompile(`^[a-zA-Z0-9]{11}$`)

// ownName marks the names that this server generates: three digits precede a letter each. It survives case folding.
var ownName = regexp.MustCompile(`([0-9][a-zA-Z].*){3}`)

// newRoomName returns a name for which isOwnName holds. About an eighth of the candidates do, which leaves 52 bits.
func newRoomName() string {
	for {
		if name := strings.ToLower(rand.Text()[:randomNameSize]); isOwnName(bridge.RoomID(name)) {
			return name
		}
	}
}

func isOwnName(id bridge.RoomID) bool {
	return randomName.MatchString(string(id)) && ownName.MatchString(string(id))
}

// Nearly all names of the original server match both innerCapital and notWord, and have few matches of word.
var (
	innerCapital = regexp.MustCompile(`.[A-Z]`)
	notWord      = regexp.MustCompile(`[0-9][a-zA-Z]|[a-z][A-Z].*[a-z][A-Z]|[a-z][A-Z]{2}`)
	word         = regexp.MustCompile(`(?:^[a-z]|S[cpt]|[A-Z])[hlr]?[aeiouy][a-z]*|[AEIOU][a-z]{2,}`)
)

// minWordLetters is how many letters of a chosen name continue a word, as the six after the P of ProjectXYZ1 do.
const minWordLetters = 6

// looksGenerated guesses whether the original server has generated a name. It spares names that consist of words.
func looksGenerated(id bridge.RoomID) bool {
	name := string(id)
	if !randomName.MatchString(name) || !innerCapital.MatchString(name) || !notWord.MatchString(name) {
		return false
	}
	letters := 0
	for _, w := range word.FindAllString(name, -1) {
		letters += len(w) - 1
	}
	return letters < minWordLetters
}

// hasRandomName reports whether a room that any dialect creates has one of Spreed's random names. A declaration of the
// creating dialect overrides only the guess.
func hasRandomName(spec bridge.Spec) bool {
	return isOwnName(spec.ID) || spec.Public() && spec.Attrs[string(bridge.ListedName)] == "" && looksGenerated(spec.ID)
}
