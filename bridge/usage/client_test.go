package usage

import (
	"regexp"
	"strings"
	"testing"
)

func TestIdentify(t *testing.T) {
	const webKit = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) "
	for _, c := range [][2]string{
		{webKit + "Chrome/140.0.7339.80 Safari/537.36", "Chrome 140"},
		{webKit + "Chrome/140.0.0.0 Safari/537.36 Edg/139.0.1", "Edge 139"},
		{webKit + "Mustang/1.2.0 Chrome/120.0.0.0 Electron/28.1.0 Safari/537.36", "Electron 28"},
		{webKit + "Version/17.4 Mobile/15E148 Safari/604.1", "Safari 17"},
		{webKit + "Version/4.0 Chrome/99.0.1 Mobile Safari/537.36", "Chrome 99"},
		{"Mozilla/5.0 (X11; rv:115.0) Gecko/20100101 Firefox/115.0", "Firefox 115"},
		{"livekit-js/2.15.7 " + webKit + "Chrome/140.0.0.0", "livekit-js 2.15"},
		{"livekit-go/ Go-http-client/1.1", "livekit-go "},
		{"AhoyKit/1.4 (Jane's iPhone; 10.0.0.7) CFNetwork/1490", "AhoyKit 1.4"},
		{"Yealink SIP-T46S 66.86.0.15 805ec0aabbcc", "Yealink 66.86"},
		{"Phone (serial 12)", "Phone "},
		{"node", "node "},
		{"app/12345678", "app "},
		{"", "(unknown) "},
		{"jane@example.org/1", "(unknown) "},
		{"SEP805ec0aa1234/9", "(unknown) "},
		{"(other)", "(unknown) "},
		{"<b>/1", "(unknown) "},
		{strings.Repeat("a", 33), "(unknown) "},
		{webKit + "Chrome/140 " + TestMark, "(test) "},
	} {
		if got := Identify(c[0]); got.Name+" "+got.Version != c[1] {
			t.Errorf("%q is %v, want %s", c[0], got, c[1])
		}
	}
}

func FuzzIdentify(f *testing.F) {
	valid := regexp.MustCompile(`^(\(unknown\)|\(test\)|[A-Za-z][\w.-]{0,31}) (\d{1,4}(\.\d{1,4})?)?$`)
	for _, seed := range []string{"a/1.2.3", "Mozilla/5.0 Firefox/\x00", "a b 1.99999", "a/", "\xff/1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, userAgent string) {
		if c := Identify(userAgent); !valid.MatchString(c.Name + " " + c.Version) {
			t.Errorf("%q is %q", userAgent, c)
		}
	})
}

func TestCleanRequest(t *testing.T) {
	for _, name := range []string{"PUT /v1/rooms/*/x", "media/session/create with sdp_type rtp", "operation 1706"} {
		if got := cleanRequest(name); got != name {
			t.Errorf("%q became %q", name, got)
		}
	}
	for _, name := range []string{"jane@example.org", "a\x00", "call 0301234567", strings.Repeat("a", 81)} {
		if got := cleanRequest(name); got != Other {
			t.Errorf("%q became %q", name, got)
		}
	}
}
