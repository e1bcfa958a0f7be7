package record

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/dialects/transcript"
)

// KeepChat makes the transcript store chat texts instead of placeholders. Call it before anything is recorded.
func (r *Transcriber) KeepChat() { r.d.chat = nil }

// chatTexts assigns placeholders to the texts that clients send. Equal texts get equal placeholders, which is all that a
// replay needs.
type chatTexts struct {
	sent      *cache[string]   // the replacement of each text, by hashText
	pollWords *cache[struct{}] // the words of polls' choices and notices, by hashText
	count     int
}

// hiddenText is the pattern that replaces a server's text.
type hiddenText struct{ pattern any }

func hashText(text string) string {
	sum := sha256.Sum256([]byte(strings.TrimSpace(text))) // servers and views may trim a text
	return string(sum[:])
}

// replace returns the replacement of a client's text. A command keeps its word, and the arguments that the server knows.
func (c *chatTexts) replace(text string) string {
	if strings.TrimSpace(text) == "" {
		return text
	}
	if c.isPlainVote(text) { // even if the same text was no vote before its poll
		c.sent.put(hashText(text), strings.TrimSpace(text))
	}
	if known, ok := c.sent.get(hashText(text)); ok {
		return known
	}
	var replacement string
	switch word, args := bridge.SplitChatCommand(text); {
	case word != "" && isCommandArgument(args):
		replacement = strings.TrimSpace(text)
	case bridge.IsVote(text):
		replacement = "/vote " + c.newPlaceholder(0)
	case word != "":
		replacement = word + " " + c.newPlaceholder(len(args))
	default:
		replacement = c.newPlaceholder(len(text))
	}
	c.sent.put(hashText(text), replacement)
	return replacement
}

// newPlaceholder keeps the size of a text that is long enough for a server to refuse it.
func (c *chatTexts) newPlaceholder(size int) string {
	c.count++
	text := fmt.Sprintf("(chat text %d)", c.count)
	if size > bridge.MaxBreakoutMessage {
		text += strings.Repeat(".", size-len(text))
	}
	return text
}

var (
	wordPattern = regexp.MustCompile(`\pL+`)
	voteCommand = regexp.MustCompile(`^\PL*(vote|\pL{1,7})`) // the word may be mistyped
)

func (c *chatTexts) addPollWords(text string) {
	for _, word := range wordPattern.FindAllString(strings.ToLower(text), -1) {
		c.pollWords.put(hashText(word), struct{}{})
	}
}

// isPlainVote reports whether a text is a vote that has no words other than a poll's. The server understands no other
// vote, so a placeholder gets the same reply.
func (c *chatTexts) isPlainVote(text string) bool {
	if !bridge.IsVote(text) {
		return false
	}
	args := voteCommand.ReplaceAllString(strings.ToLower(text), "")
	return !slices.ContainsFunc(wordPattern.FindAllString(args, -1), func(word string) bool {
		_, known := c.pollWords.get(hashText(word))
		return !known && word != "and"
	})
}

func isCommandArgument(args string) bool {
	return slices.Contains(commandArguments(), strings.ToLower(strings.TrimRight(args, ".,:;! ")))
}

var commandArguments = sync.OnceValue(func() []string {
	words := []string{"", "on", "off", "stop"}
	var builtIn *catalog.Catalog
	for _, l := range builtIn.All() {
		words = append(words, strings.ToLower(l.Text("word.yes")), strings.ToLower(l.Text("word.no")))
	}
	return words
})

// expect returns the replacement of a server's text. One that no recorded client has sent is a notice, a caption, stored
// chat, or the chat of a client outside the transcript.
func (c *chatTexts) expect(text string) any {
	if known, ok := c.sent.get(hashText(text)); ok {
		return known
	}
	if strings.TrimSpace(text) == "" || transcript.IsFixedNotice(text) {
		return text
	}
	kind := transcript.NoticeKind(text)
	if kind == "" || quotesChat().MatchString(text) && !slices.Contains(quotingKinds, kind) { // the quotation may resemble a notice
		return hiddenText{transcript.MatcherOf("$any", true)}
	}
	if strings.Contains(text, "/vote") { // a poll's notice, which lists the choices
		c.addPollWords(text)
	}
	return hiddenText{transcript.MatcherOf("$notice", transcript.RecordedKind(kind))}
}

// quotingKinds lists the notices that quote a user's message.
var quotingKinds = []string{"command.broadcast.message", "command.waiting.message", string(bridge.NoticeUnconfirmed)}

// quotesChat matches the words that precede the quotation in those notices. Some dialects show them as a participant's name.
var quotesChat = sync.OnceValue(func() *regexp.Regexp {
	const quotation = "QUOTATION"
	var builtIn *catalog.Catalog
	var patterns []string
	for _, l := range builtIn.All() {
		for _, kind := range quotingKinds {
			before, _, _ := strings.Cut(l.Text(bridge.NoticeKind(kind), "name", "", "text", quotation), quotation)
			patterns = append(patterns, regexp.QuoteMeta(before))
		}
	}
	return regexp.MustCompile(strings.Join(patterns, "|"))
})

// hideChat returns a copy of a message without chat texts. In a server's message, a replacement may be a hiddenText.
func (g *generalizer) hideChat(msg any, server bool) any {
	if g.chat == nil {
		return msg
	}
	return chatHider{g, server}.hide(nil, msg, false)
}

type chatHider struct {
	*generalizer
	server bool
}

func (h chatHider) hide(path []string, v any, isChat bool) any {
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = h.hide(path, item, isChat)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, key := range slices.Sorted(maps.Keys(v)) { // the placeholders are numbered in a fixed order
			field := below(path, key)
			out[key] = h.hide(field, v[key], isChat || h.quirks.HasChat(field, v))
		}
		return out
	case json.Number:
		if isChat { // such as a shared location
			return json.Number("0")
		}
	case string:
		return h.hideString(path, v, isChat)
	}
	return v
}

func (h chatHider) hideString(path []string, text string, isChat bool) any {
	if slices.Contains(path, "choices") {
		h.chat.addPollWords(text)
	}
	switch {
	case isChat && h.quirks.WrapsChat(path):
		return h.hideWrapped(text)
	case isChat, h.server && quotesChat().MatchString(text):
		return h.hideText(text)
	case !h.server && text != "" && h.quirks.IsPayload(path):
		return base64.StdEncoding.EncodeToString([]byte(h.chat.newPlaceholder(base64.StdEncoding.DecodedLen(len(text)))))
	}
	return text
}

func (h chatHider) hideText(text string) any {
	if h.server {
		return h.chat.expect(text)
	}
	return h.chat.replace(text)
}

// hideWrapped is hideText for a text that may be JSON; see quirks.Dialect.WrapsChat.
func (h chatHider) hideWrapped(text string) any {
	if known, ok := h.chat.sent.get(hashText(text)); ok && h.server {
		return known
	}
	v, err := transcript.DecodeJSON([]byte(text))
	object, isObject := v.(map[string]any)
	words, hasChat := object["chat"].(string)
	_, isList := v.([]any)
	if err != nil || !isObject && !isList {
		return h.hideText(text)
	}
	if !hasChat {
		h.chat.sent.put(hashText(text), text) // a meeting's view reports it as chat
		return text
	}
	object["chat"] = h.hideText(words)
	if hidden, ok := object["chat"].(hiddenText); ok {
		return hiddenText{transcript.MatcherOf("$json", map[string]any{"chat": hidden.pattern, "$rest": true})}
	}
	return transcript.Stringify(object)
}
