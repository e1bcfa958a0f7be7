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
func (d *generalizer) fillMessageStep(s *transcript.Step, server bool, v any) bool {
	p := d.client(s.Who)
	p.leaves = leaves(v)
	if transcript.HasReservedKey(v) {
		s.Text, s.Note = transcript.Value{Set: true, V: ""}, "message omitted: it has a key that the transcript format reserves"
		return true
	}
	if !server {
		if m, ok := v.(map[string]any); ok && d.quirks.Answers(m) {
			return false
		}
		s.Msg = transcript.Value{Set: true, V: d.clientTemplate(nil, v)}
		return true
	}
	fits := func(pattern any) bool { return len(transcript.MatchDryRun(pattern, v, transcript.Vars{}, d.at)) == 0 }
	if slices.ContainsFunc(d.quirks.Noise(), fits) {
		return false
	}
	if slices.ContainsFunc(d.quirks.Once(), fits) {
		kind := d.quirks.Frame(v).Kind
		if p.once[kind] {
			return false
		}
		p.once[kind], s.Free = true, true
	}
	own, announced := d.quirks.Roster(v)
	d.roster.add(own, announced, d.at)
	d.trackOwnID(p, v)
	d.trackSilence(v)
	made := d.serverPattern(nil, v)
	if reply := d.quirks.Reply(); reply != nil && fits(reply.To) {
		if m, ok := made.(map[string]any); ok {
			m[reply.Key] = transcript.MatcherOf("$any", true)
		}
	}
	s.Msg = transcript.Value{Set: true, V: made}
	return true
}

// trackOwnID stores the member IDs that the server assigns to a client.
func (d *generalizer) trackOwnID(p *clientState, v any) {
	if id := d.quirks.Self(v); id != "" && !slices.Contains(p.members, id) {
		p.members = append(p.members, id)
	}
}

// trackSilence adds a media step when the server reports that a participant went silent or resumed. Clients of
// some dialects mute without signalling, so the replayed microphone must do the same.
func (d *generalizer) trackSilence(v any) {
	id, silent, ok := d.quirks.Quiet(v)
	if !ok {
		return
	}
	for who, p := range d.clients {
		if !slices.Contains(p.members, id) || p.silent == silent {
			continue
		}
		p.silent = silent
		act := "microphone"
		if silent {
			act = "silence"
		}
		d.before = append(d.before, transcript.Step{Who: who, Do: "media", Publish: act})
	}
}

// recordTarget records a request's path and query, and the headers that the client application set.
func (d *generalizer) recordTarget(s *transcript.Step, req *http.Request) {
	s.Path = d.path(req.URL)
	for k, v := range req.URL.Query() {
		if s.Query == nil {
			s.Query = map[string]string{}
		}
		text, ok := d.joinRequestText(k, v[0])
		if !ok {
			text = d.clientText([]string{k}, v[0])
		}
		s.Query[k] = text
		for _, more := range v[1:] {
			sep := "?"
			if strings.Contains(s.Path, "?") {
				sep = "&"
			}
			text := url.QueryEscape(more)
			if d.quirks.Member(k) == quirks.Secret {
				text = d.secret([]string{k}, more)
			}
			s.Path += sep + url.QueryEscape(k) + "=" + text
		}
	}
	for k := range req.Header {
		if v := req.Header.Get(k); v != "" && !isBrowserHeader(k) {
			if s.Headers == nil {
				s.Headers = map[string]string{}
			}
			s.Headers[k] = d.header(k, v)
		}
	}
}

// path replaces known values in the segments of a URL path with placeholders.
func (d *generalizer) path(u *url.URL) string {
	if text, ok := d.whipPath(u.EscapedPath()); ok {
		return text
	}
	parts := strings.Split(u.EscapedPath(), "/")
	for i, part := range parts {
		text, err := url.PathUnescape(part)
		if err != nil || text == "" {
			continue
		}
		if i > 0 && strings.HasPrefix(parts[i-1], "invite") && transcript.LooksRandom(text) { // an invite code grants access to a room
			parts[i] = d.secret([]string{"invite_code"}, text)
			continue
		}
		if k, ok := d.known.get(transcript.KeyOf(text)); ok && !k.secret && (!k.plain || text != part) {
			parts[i] = "${path:" + k.name + "}"
			if text == part {
				parts[i] = "${" + k.name + "}"
			}
			continue
		}
		if text == part {
			parts[i] = d.replaceEmbedded(part, d.insertPlaceholders)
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
	return slices.Contains([]string{"Content-Type", "X-Ucsid", "X-No401", "X-Simple", "X-Requested-With", "Twirp-Version", "Access-Control-Request-Method", "Access-Control-Request-Headers"}, name)
}

// header replaces known values in a header with placeholders. Any header that is not known to be public is treated
// as a secret.
func (d *generalizer) header(name, value string) string {
	switch {
	case isPublicHeader(name):
		return d.insertPlaceholders(value)
	case name == "Cookie":
		return d.cookies(value)
	}
	if scheme, rest, ok := strings.Cut(value, " "); ok && quirks.IsSecret(name) && !strings.ContainsAny(scheme, "=,") {
		return scheme + " " + d.secret([]string{name}, rest)
	}
	return d.secret([]string{name}, value)
}

// secret returns the placeholder of a secret, and declares the secret if it is new.
func (d *generalizer) secret(path []string, value string) string {
	if value == "" {
		return ""
	}
	if k, ok := d.known.get(transcript.KeyOf(value)); ok {
		return "${" + k.name + "}"
	}
	return d.declareSecret(path, value)
}

func (d *generalizer) cookies(value string) string {
	parts := strings.Split(value, "; ")
	for i, part := range parts {
		name, v, _ := strings.Cut(part, "=")
		parts[i] = name + "=" + d.secret([]string{"cookie"}, v)
	}
	return strings.Join(parts, "; ")
}

// responseHeaderPattern converts a response header into a pattern. Cookie values are captured.
func (d *generalizer) responseHeaderPattern(name, value string) any {
	if name != "Set-Cookie" {
		if pattern, ok := d.whipLocationPattern(value); ok {
			return pattern
		}
		return d.text(value, true)
	}
	cookie, _, _ := strings.Cut(value, ";")
	key, v, _ := strings.Cut(cookie, "=")
	if v == "" {
		return transcript.MatcherOf("$any", true)
	}
	as := d.newVarName("cookie")
	d.known.put(transcript.KeyOf(v), variable{name: as, secret: true, plain: !transcript.LooksRandom(v)})
	return transcript.MatcherOf("$re", "(?s)"+regexp.QuoteMeta(key)+"=(?P<"+as+">[^;]*).*")
}

// subprotocol replaces a ticket in a WebSocket subprotocol with a placeholder. A ticket is a value that the server
// sent earlier, or one that looks random.
func (d *generalizer) subprotocol(p string) string {
	if text := d.insertPlaceholders(p); text != p {
		return text
	}
	for _, sep := range []string{"#", "."} {
		if at := strings.LastIndex(p, sep); at >= 0 && transcript.LooksRandom(p[at+1:]) {
			return p[:at+1] + d.secret([]string{"ticket"}, p[at+1:])
		}
	}
	if transcript.LooksRandom(p) && len(p) > 20 && !strings.Contains(p, "-json-") && !strings.Contains(p, "-protocol") {
		return d.secret([]string{"ticket"}, p)
	}
	return p
}
