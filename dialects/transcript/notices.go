package transcript

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"dragoman/bridge/catalog"
)

// Most dialects carry only the text of a notice, so its kind is looked up in this release's catalogue. The following
// patterns classify kinds.
var (
	// noticePart occurs only inside other notices.
	noticePart = regexp.MustCompile(`^notice\.(list|media|microphone|reason|unnamed|when|quoted|withDetail|agents\.named|federation\.duration)\b|` +
		`^notice\.recording\.(more|possiblyOthers|unnamed|unnotified)$|^command\.(moderator|poll\.choice|poll\.result|vote\.by)`)
	// variableNotice depends on the network, on codecs, on the site, on a clock or on a rate limit.
	variableNotice = regexp.MustCompile(`^notice\.(agents|audio|chat\.(gap|missed|privateLost|unconfirmed)|cutOff|federation|groups\.closing|privateCall|recorder|remote|restart|spreed\.reconnected|unplayable|poll\.unable)\b|` +
		`^notice\.(ahoy\.\w+Failed|(recording|stream)\.(omitted|noneOmitted)|spreed\.(call\.|openRoom|relayed|restarting))|^command\.(captions|recording|vote\.uncertain)\b`)
)

// laterSentences removes the sentences that some files lack in a request for consent. The transcript of a single connection
// has a notice's text and not its kind.
var laterSentences = strings.NewReplacer(
	" A recording can contain your name, audio, video, shared screen, public chat messages and captions.", "",
	" Eine Aufzeichnung kann Ihren Namen, Ihren Ton, Ihr Bild, Ihre Bildschirmfreigabe, Ihre öffentlichen Chatnachrichten und Ihre Untertitel enthalten.", "",
)

// revisedKinds lists the notices that depend on the state of the user's device.
var revisedKinds = []string{"notice.muted", "notice.microphones.enabled", "notice.spreed.microphone.allowed", "notice.spreed.camera.allowed"}

// RecordedKind returns the argument of "$notice" for a kind. A suffix distinguishes a revised kind from the notice that
// some files expect regardless of the device's state.
func RecordedKind(kind string) string {
	if slices.Contains(revisedKinds, kind) {
		return kind + "/2"
	}
	return kind
}

// matchesText reports whether a received value is the expected text, apart from laterSentences.
func matchesText(want string, got any) bool {
	text, ok := got.(string)
	return ok && (text == want || len(text) > len(want) && laterSentences.Replace(text) == want)
}

// A wording is one text of a kind of notice.
type wording struct {
	kind    string
	pattern *regexp.Regexp
	literal int // bytes outside the placeholders
}

// wordings lists the texts of all languages, the most specific first.
var wordings = sync.OnceValue(func() (all []wording) {
	var builtIn *catalog.Catalog
	for _, l := range builtIn.All() {
		messages := l.Messages("notice.")
		maps.Copy(messages, l.Messages("command."))
		for kind, forms := range messages {
			for _, text := range forms {
				if !noticePart.MatchString(kind) {
					all = append(all, newWording(kind, laterSentences.Replace(text)))
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b wording) int { return cmp.Or(b.literal-a.literal, strings.Compare(a.kind, b.kind)) })
	return all
})

var placeholder = regexp.MustCompile(`\{\{\.\w+\}\}(\.$)?`) // a label may be truncated before its full stop

func newWording(kind, text string) wording {
	parts := placeholder.Split(text, -1)
	w, end := wording{kind: kind}, `\]?$`
	for i, part := range parts {
		w.literal += len(part)
		parts[i] = regexp.QuoteMeta(part)
	}
	if strings.HasSuffix(text, ".") { // further sentences may follow
		end = ""
	}
	w.pattern = regexp.MustCompile(`(?s)^(\* |\[)?` + strings.Join(parts, ".*") + end) // Spreed and Ahoy mark their notes
	return w
}

// NoticeKind returns the kind of a notice's first sentence, or "" if the text is not in the catalogue.
func NoticeKind(text string) string {
	for _, w := range wordings() {
		if w.pattern.MatchString(text) {
			return w.kind
		}
	}
	return ""
}

// IsFixedNotice reports whether a text is one of the catalogue's that has no arguments.
func IsFixedNotice(text string) bool {
	text = strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(text, "* "), "["), "]")
	return slices.ContainsFunc(wordings(), func(w wording) bool { return w.literal == len(text) && w.pattern.MatchString(text) })
}

// IsCheckedNotice reports whether a kind of notice results from the users' actions alone, so that a replay requires it.
func IsCheckedNotice(kind string) bool { return kind != "" && !variableNotice.MatchString(kind) }

// IsStateLabel reports whether a synthetic participant shows a notice for as long as a state lasts. A replay then also
// requires its removal. Other labels disappear after a fixed time.
func IsStateLabel(kind string) bool {
	return IsCheckedNotice(kind) && strings.HasSuffix(kind, ".label")
}

// notice accepts an unknown text, because another release may have reworded the notice.
func (m *matching) notice(path string, arg, got any) {
	text, _ := got.(string)
	if kind := NoticeKind(text); text == "" || kind != "" && arg != kind && arg != RecordedKind(kind) {
		m.differ(path, "the notice "+Stringify(arg), got)
	}
}

// votesInText matches the count that follows a quoted choice.
var votesInText = regexp.MustCompile(`["\p{Pi}\p{Pf}]\pZ?: (\d+)`)

func (m *matching) votes(path string, arg, got any) {
	if text, ok := got.(string); ok && (NoticeKind(text) == "" || !votesInText.MatchString(text)) {
		return // another release's wording
	}
	if strconv.Itoa(sumVotes(got)) != Stringify(arg) {
		m.differ(path, "a result with "+Stringify(arg)+" votes", got)
	}
}

// sumVotes adds up a poll's result in the form of the meeting view, of k3k, or of a notice.
func sumVotes(result any) (sum int) {
	switch result := result.(type) {
	case json.Number:
		sum, _ = strconv.Atoi(result.String()) // 0 for an invalid count
	case map[string]any:
		sum = sumVotes(result["count"])
	case []any:
		for _, item := range result {
			sum += sumVotes(item)
		}
	case string:
		for _, found := range votesInText.FindAllStringSubmatch(result, -1) {
			sum += sumVotes(json.Number(found[1]))
		}
	}
	return sum
}
