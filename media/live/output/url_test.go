package output_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
)

func TestPastedURLs(t *testing.T) {
	join := func(server string, key bridge.Secret) string { return string(recording.JoinStreamURL(server, key)) }
	for _, c := range []struct{ url, port, app, key, address string }{
		{"rtmp://a.rtmp.youtube.com/live2/abcd-efgh-ijkl", "1935", "live2", "abcd-efgh-ijkl", "rtmp://a.rtmp.youtube.com/live2/{abc...jkl}"},
		{"rtmp://b.rtmp.youtube.com/live2?backup=1/abcd-efgh", "1935", "live2?backup=1", "abcd-efgh", "rtmp://b.rtmp.youtube.com/live2?{...}/{abc...fgh}"},
		{"rtmp://live.twitch.tv/app/live_1_ab?bandwidthtest=true", "1935", "app", "live_1_ab?bandwidthtest=true", "rtmp://live.twitch.tv/app/{liv...rue}"},
		{"rtmp://live-api-s.facebook.com:443/rtmp//FB-1?s_bl=1&a=A//b", "443", "rtmp", "FB-1?s_bl=1&a=A//b", "rtmp://live-api-s.facebook.com:443/rtmp/{FB-...//b}"},
		{" RTMP://Tube.example.org:1936/live/ a#b%2 \n", "1936", "live", "a#b%2", "rtmp://tube.example.org:1936/live/{a...2}"},
		{"rtmp://example.org/live/key/ live=1", "1935", "live", "key", "rtmp://example.org/live/{k...y}"},
		{"rtmp://example.org/app/instance/schlüssel", "1935", "app/instance", "schlüssel", "rtmp://example.org/app/instance/{sch...sel}"},
		{"rtmp://example.org/mystream?user=a&pass=b", "1935", "mystream?user=a&pass=b", "", "rtmp://example.org/{my...am}?{...}"},
		{"rtmp://example.org/live#secret", "1935", "live", "secret", "rtmp://example.org/live/{se...et}"},
		{"rtmp://jo:p@ss@[2001:db8::1]/live/ab", "1935", "live", "ab", "rtmp://[2001:db8::1]/live/{...}"},
		{join(" rtmp://example.org/live/ ", " a/b/c "), "1935", "live", "a/b/c", "rtmp://example.org/live/{a...c}"},
		{join("rtmp://example.org/live/", "k?a=b/"), "1935", "live", "k?a=b/", "rtmp://example.org/live/{k?...b/}"},
		{join("rtmp://example.org", "live/key"), "1935", "live", "key", "rtmp://example.org/live/{k...y}"},
		{join("rtmp://example.org/live/key", ""), "1935", "live", "key", "rtmp://example.org/live/{k...y}"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDestination(t)
			d.policy = parsePolicy(t, "*", "2001:db8::/32")
			d.start(c.url, output.Options{})
			if s := d.Streams(); len(s) != 1 || s[0].App != c.app || s[0].Key != c.key || !strings.HasSuffix(d.Dialed()[0], ":"+c.port) {
				t.Errorf("%q: dialed %v, and published %+v", c.url, d.Dialed(), s)
			}
			if parsed := parseURL(t, c.url); fmt.Sprintf("%v %+v %#v", parsed, parsed, parsed) != c.address+" "+c.address+" "+c.address {
				t.Errorf("%q prints as %v, want %s", c.url, parsed, c.address)
			}
		})
	}
}

func TestInvalidURLs(t *testing.T) {
	for _, url := range []bridge.Secret{
		"", "planted", "https://example.org/live/planted", "srt://example.org/planted", "rtmp://", "rtmp:///live/planted", "rtmp://planted",
		"rtmp://example.org/?planted", "rtmp://example.org:0/live/planted", "rtmp://example.org:99999/live/planted", "rtmp://jo:planted/x@example.org/live/k",
		"rtmp://exa mple.org/live/planted", "rtmp://example.org/live planted", "rtmp://example.org/live/plan\nted", "rtmp://[fe80::1%25eth0]/live/planted",
		"rtmp://example.org?planted/live/key", "rtmp://example.org/live/\xff", bridge.Secret("rtmp://example.org/live/" + strings.Repeat("planted", 300)),
	} {
		if _, err := output.ParseURL(url); bridge.CodeOf(err) != bridge.BadRequest || strings.Contains(err.Error(), "planted") {
			t.Errorf("%q: %v", string(url), err)
		}
	}
}
