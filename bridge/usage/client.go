package usage

import (
	"regexp"
	"slices"
	"strings"
)

// Client is a program and its coarse version.
type Client struct {
	Name    string `json:"client"`
	Version string `json:"version"` // the major version of a browser, otherwise major.minor; may be empty
}

// Names that no client can choose.
const (
	Other   = "(other)"   // the sum of the rows beyond a limit
	Unknown = "(unknown)" // the client has sent no user agent, or one without a product
	Test    = "(test)"    // the user agent contains TestMark
	Lobby   = "(lobby)"   // see ViaLobby
)

// TestMark is the product that Dragoman's own test clients append to their user agent. They are not counted.
const TestMark = "dragoman-test"

const (
	maxUserAgent = 512 // bytes that are parsed
	maxName      = 32
	maxDigits    = 4 // of each part of a version
)

// browsers has the products that identify a browser. Most also name the later ones, for compatibility.
var browsers = []struct{ product, name string }{
	{"Edg", "Edge"},
	{"EdgA", "Edge"},
	{"EdgiOS", "Edge"},
	{"Edge", "Edge"},
	{"OPR", "Opera"},
	{"Vivaldi", "Vivaldi"},
	{"SamsungBrowser", "Samsung-Internet"},
	{"YaBrowser", "Yandex"},
	{"Electron", "Electron"},
	{"Firefox", "Firefox"},
	{"FxiOS", "Firefox-iOS"},
	{"CriOS", "Chrome-iOS"},
	{"HeadlessChrome", "HeadlessChrome"},
	{"Chromium", "Chromium"},
	{"Chrome", "Chrome"},
	{"Version", "Safari"},
	{"AppleWebKit", "WebKit"},
}

// monitors has the names of health checks, in lower case.
var monitors = []string{"kube-probe", "elb-healthchecker", "googlehc", "blackbox", "blackbox-exporter", "prometheus", "consul", "check_http", "zabbix", "uptime-kuma"}

// Identify returns the client of a user agent: a browser, or else the first product (RFC 9110, 10.1.5). Comments and
// further products are dropped, because they may name a device or a person.
func Identify(userAgent string) Client {
	if strings.Contains(userAgent, TestMark) {
		return Client{Name: Test}
	}
	userAgent = strings.TrimSpace(userAgent[:min(len(userAgent), maxUserAgent)])
	if !strings.HasPrefix(userAgent, "Mozilla/") {
		return identifyProduct(userAgent)
	}
	for _, b := range browsers {
		if _, version, ok := strings.Cut(userAgent, " "+b.product+"/"); ok {
			major, _, _ := strings.Cut(parseVersion(version), ".")
			return Client{b.name, major}
		}
	}
	return Client{Name: Unknown}
}

// identifyProduct accepts "NAME/VERSION", and the "NAME MODEL VERSION" of telephones.
func identifyProduct(userAgent string) Client {
	name, rest := userAgent, ""
	if i := strings.IndexAny(userAgent, "/ "); i >= 0 {
		name, rest = userAgent[:i], userAgent[i+1:]
	}
	if name == "" || len(name) > maxName || !isLetter(rune(name[0])) || strings.ContainsFunc(name, isInvalidInName) || countDigits(name) > maxDigits {
		return Client{Name: Unknown}
	}
	c := Client{Name: strings.Clone(name)}
	rest, _, _ = strings.Cut(rest, "(")
	for word := range strings.FieldsSeq(rest) {
		if c.Version = parseVersion(word); c.Version != "" || userAgent[len(name)] == '/' {
			break
		}
	}
	return c
}

func isLetter(r rune) bool { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' }
func isDigit(r rune) bool  { return r >= '0' && r <= '9' }

func isInvalidInName(r rune) bool {
	return !isLetter(r) && !isDigit(r) && !strings.ContainsRune("-_.", r)
}

// countDigits serves to recognize serial numbers and IDs.
func countDigits(text string) (n int) {
	for _, r := range text {
		if isDigit(r) {
			n++
		}
	}
	return n
}

// parseVersion returns the first two numbers with which a text starts.
func parseVersion(text string) string {
	number := func(text string) (digits, rest string) {
		rest = strings.TrimLeftFunc(text, isDigit)
		if digits = text[:len(text)-len(rest)]; len(digits) > maxDigits {
			return "", ""
		}
		return digits, rest
	}
	major, rest := number(strings.TrimPrefix(text, "v"))
	if rest, ok := strings.CutPrefix(rest, "."); ok && major != "" {
		if minor, _ := number(rest); minor != "" {
			return major + "." + minor
		}
	}
	return strings.Clone(major)
}

func (c Client) isCounted() bool {
	return c.Name != Test && !slices.ContainsFunc(monitors, func(name string) bool { return strings.EqualFold(name, c.Name) })
}

var requestName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_ ./*-]{0,79}$`)

// cleanRequest returns the name of an unsupported request, unless it could be other text than a request's type.
func cleanRequest(name string) string {
	const maxRequestDigits = 6
	if !requestName.MatchString(name) || countDigits(name) > maxRequestDigits {
		return Other
	}
	return strings.Clone(name)
}
