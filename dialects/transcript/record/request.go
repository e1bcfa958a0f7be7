package record

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// fillMessageStep converts a JSON message into a step. It returns false for messages that are not recorded:
// automatic client replies, and server messages that arrive an unpredictable number of times.
func (g *generalizer) fillMessageStep(s *transcript.Step, server bool, v any) bool {
	c := g.client(s.Who)
	c.leaves = leaves(v)
	if transcript.HasReservedKey(v) {
		s.Text, s.Note = transcript.Value{Set: true, V: ""}, "message omitted: it has a key that the transcript format reserves"
		return true
	}
	if !server {
		if m, ok := v.(map[string]any); ok && g.quirks.Answers(m) {
			return false
		}
		s.Msg = transcript.Value{Set: true, V: g.clientTemplate(nil, g.hideChat(v, false))}
		return true
	}
	return g.fillServerStep(s, c, v)
}

// fillServerStep is fillMessageStep for a server's message.
func (g *generalizer) fillServerStep(s *transcript.Step, c *clientState, v any) bool {
	fits := func(pattern any) bool { return len(transcript.MatchDryRun(pattern, v, transcript.Vars{}, g.at)) == 0 }
	if slices.ContainsFunc(g.quirks.Noise(), fits) {
		return false
	}
	if slices.ContainsFunc(g.quirks.Once(), fits) {
		kind := g.quirks.Frame(v).Kind
		if c.once[kind] {
			return false
		}
		c.once[kind], s.Free = true, true
	}
	own, announced := g.quirks.Roster(v)
	g.roster.add(own, announced, g.at)
	g.trackOwnID(c, v)
	g.trackSilence(v)
	made := g.serverPattern(nil, g.hideChat(v, true))
	if reply := g.quirks.Reply(); reply != nil && fits(reply.To) {
		if m, ok := made.(map[string]any); ok {
			m[reply.Key] = transcript.MatcherOf("$any", true)
		}
	}
	s.Msg = transcript.Value{Set: true, V: made}
	return true
}

// trackOwnID stores the member IDs that the server assigns to a client.
func (g *generalizer) trackOwnID(c *clientState, v any) {
	id := g.quirks.Self(v)
	isNew := id != "" && !slices.Contains(c.members, id)
	if isNew && g.meeting == nil {
		c.members = append(c.members, id)
	}
}

// trackSilence adds a media step when the server reports that a participant went silent or resumed. Clients of
// some dialects mute without signalling, so the replayed microphone must do the same.
func (g *generalizer) trackSilence(v any) {
	id, silent, ok := g.quirks.Quiet(v)
	if !ok {
		return
	}
	for who, c := range g.clients {
		if !slices.Contains(c.members, id) || c.silent == silent {
			continue
		}
		c.silent = silent
		act := "microphone"
		if silent {
			act = "silence"
		}
		g.before = append(g.before, transcript.Step{Who: who, Do: "media", Publish: act})
	}
}

// recordTarget records a request's path and query, and the headers that the client application set.
func (g *generalizer) recordTarget(s *transcript.Step, req *http.Request) {
	s.Path = g.path(req.URL)
	for k, v := range req.URL.Query() {
		if s.Query == nil {
			s.Query = map[string]string{}
		}
		text, ok := g.joinRequestText(k, v[0])
		if !ok {
			text = g.clientText([]string{k}, v[0])
		}
		s.Query[k] = text
		for _, more := range v[1:] {
			sep := "?"
			if strings.Contains(s.Path, "?") {
				sep = "&"
			}
			text := url.QueryEscape(more)
			if g.quirks.Member(k) == quirks.Secret {
				text = g.secret([]string{k}, more)
			}
			s.Path += sep + url.QueryEscape(k) + "=" + text
		}
	}
	for k := range req.Header {
		selectsLanguage := k == "Accept-Language" && req.Header.Get("Upgrade") != "" // of the connection's notices
		if v := req.Header.Get(k); v != "" && (selectsLanguage || !isBrowserHeader(k)) {
			if s.Headers == nil {
				s.Headers = map[string]string{}
			}
			s.Headers[k] = g.header(k, v)
		}
	}
}

// path replaces known values in the segments of a URL path with placeholders.
func (g *generalizer) path(u *url.URL) string {
	if text, ok := g.whipPath(u.EscapedPath()); ok {
		return text
	}
	parts := strings.Split(u.EscapedPath(), "/")
	for i, part := range parts {
		text, err := url.PathUnescape(part)
		if err != nil || text == "" {
			continue
		}
		if i > 0 && strings.HasPrefix(parts[i-1], "invite") && transcript.LooksRandom(text) { // an invite code grants access to a room
			parts[i] = g.secret([]string{"invite_code"}, text)
			continue
		}
		k, ok := g.known.get(transcript.KeyOf(text))
		isPublicValue := ok && !k.secret
		if isPublicValue && (!k.plain || text != part) {
			parts[i] = "${path:" + k.name + "}"
			if text == part {
				parts[i] = "${" + k.name + "}"
			}
			continue
		}
		if text == part {
			parts[i] = g.replaceEmbedded(part, g.insertPlaceholders)
		}
	}
	return strings.Join(parts, "/")
}

// isBrowserHeader reports whether a header is set by a browser or proxy and is not part of the protocol.
func isBrowserHeader(name string) bool {
	if slices.Contains(hopByHopHeaders(), name) {
		return true
	}
	for _, begin := range []string{"Accept", "Sec-", "If-", "X-Forwarded", "X-Real", "Cf-", "Cache-", "Upgrade", "X-Livekit-Request-Id"} {
		if strings.HasPrefix(name, begin) {
			return true
		}
	}
	return slices.Contains([]string{
		"User-Agent", "Origin", "Referer", "Host", "Content-Length", "Dnt", "Pragma", "Priority", "Via", "Forwarded", "Date", "Save-Data",
	}, name)
}

// isPublicHeader reports whether a header's value is known not to be secret.
func isPublicHeader(name string) bool {
	return slices.Contains([]string{
		"Accept-Language", "Content-Type", "X-Ucsid", "X-No401", "X-Simple", "X-Requested-With", "Twirp-Version",
		"Access-Control-Request-Method", "Access-Control-Request-Headers",
	}, name)
}

// header replaces known values in a header with placeholders. Any header that is not known to be public is treated
// as a secret.
func (g *generalizer) header(name, value string) string {
	switch {
	case isPublicHeader(name):
		return g.insertPlaceholders(value)
	case name == "Cookie":
		return g.cookies(value)
	}
	if scheme, rest, ok := strings.Cut(value, " "); ok && quirks.IsSecret(name) && !strings.ContainsAny(scheme, "=,") {
		return scheme + " " + g.secret([]string{name}, rest)
	}
	return g.secret([]string{name}, value)
}

// secret returns the placeholder of a secret, and declares the secret if it is new.
func (g *generalizer) secret(path []string, value string) string {
	if value == "" {
		return ""
	}
	if k, ok := g.known.get(transcript.KeyOf(value)); ok {
		return "${" + k.name + "}"
	}
	return g.declareSecret(path, value)
}

func (g *generalizer) cookies(value string) string {
	parts := strings.Split(value, "; ")
	for i, part := range parts {
		name, v, _ := strings.Cut(part, "=")
		parts[i] = name + "=" + g.secret([]string{"cookie"}, v)
	}
	return strings.Join(parts, "; ")
}

// responseHeaderPattern converts a response header into a pattern. Cookie values are captured.
func (g *generalizer) responseHeaderPattern(name, value string) any {
	if name != "Set-Cookie" {
		if pattern, ok := g.whipLocationPattern(value); ok {
			return pattern
		}
		return g.text(value, true)
	}
	cookie, _, _ := strings.Cut(value, ";")
	key, v, _ := strings.Cut(cookie, "=")
	if v == "" {
		return transcript.MatcherOf("$any", true)
	}
	as := g.newVarName("cookie")
	g.known.put(transcript.KeyOf(v), variable{name: as, secret: true, plain: !transcript.LooksRandom(v)})
	return transcript.MatcherOf("$re", "(?s)"+regexp.QuoteMeta(key)+"=(?P<"+as+">[^;]*).*")
}

// subprotocol replaces a ticket in a WebSocket subprotocol with a placeholder. A ticket is a value that the server
// sent earlier, or one that looks random.
func (g *generalizer) subprotocol(p string) string {
	if text := g.insertPlaceholders(p); text != p {
		return text
	}
	for _, sep := range []string{"#", "."} {
		if at := strings.LastIndex(p, sep); at >= 0 && transcript.LooksRandom(p[at+1:]) {
			return p[:at+1] + g.secret([]string{"ticket"}, p[at+1:])
		}
	}
	namesProtocol := strings.Contains(p, "-json-") || strings.Contains(p, "-protocol")
	if transcript.LooksRandom(p) && len(p) > 20 && !namesProtocol {
		return g.secret([]string{"ticket"}, p)
	}
	return p
}
