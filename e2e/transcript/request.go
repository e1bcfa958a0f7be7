package transcript

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dragoman/e2e/transcript/habits"
)

// message makes a step of a JSON message. It returns false where there is none: for what
// clients answer by themselves, and for what comes as often as it pleases.
func (d *distiller) message(s *Step, server bool, v any) bool {
	p := d.person(s.Who)
	p.leaves = leaves(v)
	if reserved(v) {
		s.Text, s.Note = Value{true, ""}, "a message is left out: it has a member that transcripts reserve"
		return true
	}
	if !server {
		if m, ok := v.(map[string]any); ok && d.habits.Answers(m) {
			return false
		}
		s.Msg = Value{true, d.sent(nil, v)}
		return true
	}
	fits := func(pattern any) bool { return len(suits(pattern, v, vars{}, d.at)) == 0 }
	if slices.ContainsFunc(d.habits.Noise(), fits) {
		return false
	}
	if slices.ContainsFunc(d.habits.Once(), fits) {
		kind := d.habits.Frame(v).Kind
		if p.once[kind] {
			return false
		}
		p.once[kind], s.Free = true, true
	}
	d.owner(p, v)
	d.hush(v)
	made := d.heard(nil, v)
	if reply := d.habits.Reply(); reply != nil && fits(reply.To) {
		if m, ok := made.(map[string]any); ok {
			m[reply.Key] = matcherOf("$any", true)
		}
	}
	s.Msg = Value{true, made}
	return true
}

// reserved reports whether a message would be read as a matcher, so that one client could make
// the whole file unreadable.
func reserved(v any) (found bool) {
	each(v, func(m map[string]any) {
		for k := range m {
			if strings.HasPrefix(k, "$") {
				found = found || k == "$rest" || makers()[k] != nil || slices.Contains(matcherNames(), k)
			}
		}
	})
	return found
}

// owner remembers which ids a client was told to be its own.
func (d *distiller) owner(p *person, v any) {
	if id := d.habits.Self(v); id != "" && !slices.Contains(p.members, id) {
		p.members = append(p.members, id)
	}
}

// hush notices that somebody has fallen silent, which clients of some dialects do without a
// word: the microphone has to do so, too, when the script is played.
func (d *distiller) hush(v any) {
	id, silent, ok := d.habits.Quiet(v)
	if !ok {
		return
	}
	for who, p := range d.people {
		if !slices.Contains(p.members, id) || p.silent == silent {
			continue
		}
		p.silent = silent
		act := "microphone"
		if silent {
			act = "silence"
		}
		d.before = append(d.before, Step{Who: who, Do: "media", Publish: act})
	}
}

// address records where a request goes, and the headers that the client has chosen.
func (d *distiller) address(s *Step, req *http.Request) {
	s.Path = d.path(req.URL)
	for k, v := range req.URL.Query() {
		if s.Query == nil {
			s.Query = map[string]string{}
		}
		s.Query[k] = d.sentText([]string{k}, v[0])
		for _, more := range v[1:] {
			sep := "?"
			if strings.Contains(s.Path, "?") {
				sep = "&"
			}
			text := url.QueryEscape(more)
			if d.habits.Member(k) == habits.Secret {
				text = d.secret([]string{k}, more)
			}
			s.Path += sep + url.QueryEscape(k) + "=" + text
		}
	}
	for k := range req.Header {
		if v := req.Header.Get(k); v != "" && !browsers(k) {
			if s.Headers == nil {
				s.Headers = map[string]string{}
			}
			s.Headers[k] = d.header(k, v)
		}
	}
}

// path puts names into the parts of a path.
func (d *distiller) path(u *url.URL) string {
	parts := strings.Split(u.EscapedPath(), "/")
	for i, part := range parts {
		text, err := url.PathUnescape(part)
		if err != nil || text == "" {
			continue
		}
		if i > 0 && strings.HasPrefix(parts[i-1], "invite") && random(text) { // the code opens a room
			parts[i] = d.secret([]string{"invite_code"}, text)
			continue
		}
		if k, ok := d.known.get(keyOf(text)); ok && !k.secret && (!k.plain || text != part) {
			parts[i] = "${path:" + k.name + "}"
			if text == part {
				parts[i] = "${" + k.name + "}"
			}
			continue
		}
		if text == part {
			parts[i] = d.replaceEmbedded(part, d.insert)
		}
	}
	return strings.Join(parts, "/")
}

// browsers reports whether a header says how a browser or a proxy works, and nothing of the
// protocol.
func browsers(name string) bool {
	if slices.Contains(hop(), name) {
		return true
	}
	for _, begin := range []string{"Accept", "Sec-", "If-", "X-Forwarded", "X-Real", "Cf-", "Cache-", "Upgrade"} {
		if strings.HasPrefix(name, begin) {
			return true
		}
	}
	return slices.Contains([]string{
		"User-Agent", "Origin", "Referer", "Host", "Content-Length", "Dnt", "Pragma", "Priority", "Via", "Forwarded", "Date", "Save-Data",
	}, name)
}

// harmless are headers whose values are no secrets.
func harmless(name string) bool {
	return slices.Contains([]string{"Content-Type", "X-Ucsid", "X-No401", "X-Simple", "X-Requested-With", "Access-Control-Request-Method", "Access-Control-Request-Headers"}, name)
}

// header puts names into the value of a header. What is not known to be harmless is a secret.
func (d *distiller) header(name, value string) string {
	switch {
	case harmless(name):
		return d.insert(value)
	case name == "Cookie":
		return d.cookies(value)
	}
	if scheme, rest, ok := strings.Cut(value, " "); ok && habits.IsSecret(name) && !strings.ContainsAny(scheme, "=,") {
		return scheme + " " + d.secret([]string{name}, rest)
	}
	return d.secret([]string{name}, value)
}

// secret returns the name of a secret, which may be known already.
func (d *distiller) secret(path []string, value string) string {
	if value == "" {
		return ""
	}
	if k, ok := d.known.get(keyOf(value)); ok {
		return "${" + k.name + "}"
	}
	return d.hide(path, value)
}

func (d *distiller) cookies(value string) string {
	parts := strings.Split(value, "; ")
	for i, part := range parts {
		name, v, _ := strings.Cut(part, "=")
		parts[i] = name + "=" + d.secret([]string{"cookie"}, v)
	}
	return strings.Join(parts, "; ")
}

// answerHeader makes a pattern of a header of the server's. Cookies are remembered.
func (d *distiller) answerHeader(name, value string) any {
	if name != "Set-Cookie" {
		return d.text(value, true)
	}
	cookie, _, _ := strings.Cut(value, ";")
	key, v, _ := strings.Cut(cookie, "=")
	if v == "" {
		return matcherOf("$any", true)
	}
	as := d.name("cookie")
	d.known.put(keyOf(v), known{name: as, secret: true, plain: !random(v)})
	return matcherOf("$re", "(?s)"+regexp.QuoteMeta(key)+"=(?P<"+as+">[^;]*).*")
}

// subprotocol hides a ticket: what has come from the server, and what a machine has drawn.
func (d *distiller) subprotocol(p string) string {
	if text := d.insert(p); text != p {
		return text
	}
	for _, sep := range []string{"#", "."} {
		if at := strings.LastIndex(p, sep); at >= 0 && random(p[at+1:]) {
			return p[:at+1] + d.secret([]string{"ticket"}, p[at+1:])
		}
	}
	if random(p) && len(p) > 20 && !strings.Contains(p, "-json-") && !strings.Contains(p, "-protocol") {
		return d.secret([]string{"ticket"}, p)
	}
	return p
}
