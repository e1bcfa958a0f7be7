package output

import (
	"cmp"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dragoman/bridge"
)

const maxURLLength = 2048

// Destination is a parsed RTMP URL. Two destinations are equal if they name the same stream with the same credentials.
// It prints as its Address.
type Destination struct {
	scheme         string
	authority      string // the host, and the port if the URL has one
	host           string // in lower case, without brackets
	port           uint16
	app            bridge.Secret // may have a query
	key            bridge.Secret
	user, password bridge.Secret
}

// ParseURL parses rtmp[s]://[USER:PASSWORD@]HOST[:PORT]/APPLICATION[/KEY]. The key is sent as it is written, also with
// "?", "#" or "%". The errors are BadRequest, and quote no part of the URL.
func ParseURL(secret bridge.Secret) (Destination, error) {
	raw := strings.TrimSuffix(strings.TrimSpace(string(secret)), " live=1") // an option of librtmp, which LiveKit accepts
	if len(raw) > maxURLLength || !utf8.ValidString(raw) || strings.ContainsFunc(raw, unicode.IsControl) {
		return Destination{}, newURLError("it is too long or has control characters")
	}
	scheme, rest, _ := strings.Cut(raw, "://")
	d := Destination{scheme: strings.ToLower(scheme)}
	if d.scheme != "rtmp" && d.scheme != "rtmps" {
		return Destination{}, newURLError("it must start with rtmp:// or rtmps://")
	}
	authority, path, _ := strings.Cut(rest, "/")
	if !d.setAuthority(authority) {
		return Destination{}, newURLError("its host or port is invalid")
	}
	app, key := splitPath(strings.TrimLeft(path, "/"))
	app, key = strings.TrimSpace(app), strings.TrimSpace(strings.TrimLeft(key, "/"))
	switch {
	case app == "" || app[0] == '?':
		return Destination{}, newURLError("it has no path")
	case strings.ContainsFunc(app, unicode.IsSpace):
		return Destination{}, newURLError("it has a space before the stream key")
	}
	d.app, d.key = bridge.Secret(app), bridge.Secret(key)
	return d, nil
}

func newURLError(why string) error {
	return bridge.Errorf(bridge.BadRequest, "invalid stream URL: %s; expected rtmp://HOST/APPLICATION/KEY", why)
}

func (d *Destination) setAuthority(authority string) bool {
	if at := strings.LastIndex(authority, "@"); at >= 0 {
		user, password, _ := strings.Cut(authority[:at], ":")
		d.user, d.password, authority = unescape(user), unescape(password), authority[at+1:]
	}
	u, err := url.Parse("//" + authority)
	if err != nil || u.Host != authority {
		return false
	}
	d.authority, d.host = strings.ToLower(authority), normalizeHost(u.Hostname())
	port, err := strconv.ParseUint(cmp.Or(u.Port(), map[string]string{"rtmp": "1935", "rtmps": "443"}[d.scheme]), 10, 16)
	d.port = uint16(port)
	return err == nil && port != 0 && isHost(d.host)
}

// unescape decodes percent-encoding. A text that is not validly encoded is meant literally.
func unescape(s string) bridge.Secret {
	if plain, err := url.PathUnescape(s); err == nil {
		return bridge.Secret(plain)
	}
	return bridge.Secret(s)
}

// splitPath separates the application from the key: at a double slash, or else at the last slash before a query. If the
// query follows the first element, as in YouTube's "live2?backup=1/KEY", it belongs to the application.
func splitPath(path string) (app, key string) {
	end := strings.IndexAny(path+"?", "?#")
	at := strings.Index(path[:end], "//")
	if at < 0 {
		at = strings.LastIndex(path[:end], "/")
	}
	if at < 0 {
		at = strings.IndexAny(path, "/#") // mediamtx writes APPLICATION#KEY
	}
	if at < 0 {
		return path, ""
	}
	if at == len(path)-1 && strings.Contains(path[:min(at, end)], "/") { // a slash after the key
		return splitPath(path[:at])
	}
	return path[:at], path[at+1:]
}

// Address returns the URL without its secrets. As in LiveKit, the key is reduced to at most three characters at each end.
func (d Destination) Address() string {
	app, query, hasQuery := strings.Cut(string(d.app), "?")
	if d.key == "" { // the application is the only secret
		app = redact(app)
	}
	if hasQuery && query != "" {
		app += "?{...}"
	}
	address := d.scheme + "://" + d.authority + "/" + app
	if d.key != "" {
		address += "/" + redact(string(d.key))
	}
	return address
}

// String returns Address.
func (d Destination) String() string { return d.Address() }

// GoString hides the secrets from %#v.
func (d Destination) GoString() string { return d.Address() }

// LogValue returns only the scheme and the host, because Address has a part of the key.
func (d Destination) LogValue() slog.Value { return slog.StringValue(d.scheme + "://" + d.authority) }

func redact(secret string) string {
	r := []rune(secret)
	n := min(3, len(r)/3)
	return "{" + string(r[:n]) + "..." + string(r[len(r)-n:]) + "}"
}
