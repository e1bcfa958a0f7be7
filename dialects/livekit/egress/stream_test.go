package egress

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/livekit/protocol/livekit"
	"github.com/livekit/protocol/utils"
)

func TestRedactURLAgreesWithLiveKit(t *testing.T) {
	for _, url := range []string{
		"rtmp://a.test/live2/abcd-efgh-ijkl", "rtmps://a.test:443/x/app/abcdef live=1", "rtmp://a.test/app/ab", "rtmp://[::1]/rtmp/1234?s=abcdefg",
	} {
		if want, _ := utils.RedactStreamKey(url); redactURL(url) != want {
			t.Errorf("%s: got %s, want %s", url, redactURL(url), want)
		}
	}
}

func TestRedactURLHidesMoreThanLiveKit(t *testing.T) {
	for _, url := range []string{
		"rtmp://ann:planted@a.test/app/key", "rtmp://a.test/planted", "rtmp://a.test/app?token=planted/key", "rtmp://a.test/app#planted/key",
		"rtmp://a.test/app//planted/key", "rtmp://a.test/app/planted/", "rtmp://a.test/app/planted/ ", "rtmp://a.test/app/planted//", "rtmp://a.test//planted",
		"rtmp://a.test?planted", "planted", "planted://a.test/app/key", "rtmp://a.test/app/ää planted ää",
	} {
		if got := redactURL(url); strings.Contains(got, "planted") || !utf8.ValidString(got) {
			t.Errorf("%s: got %q", url, got)
		}
	}
}

func TestNameSegments(t *testing.T) {
	for names, want := range map[[3]string]string{ // prefix, playlist and live playlist
		{"", "", ""}:                         "new new.m3u8 ",
		{"a/seg", "", "live"}:                "a/seg a/seg.m3u8 a/live.m3u8",
		{"a/", "", ""}:                       "a/new a/new.m3u8 ",
		{"", "/a/all.m3u8", "a/live.m3u8"}:   "a/all a/all.m3u8 a/live.m3u8",
		{"a/seg", "a/all", ""}:               "a/seg a/all.m3u8 ",
		{"a/seg", "all.m3u8", "a/live.m3u8"}: "a/seg a/all.m3u8 a/live.m3u8",
		{"ts/seg", "a/all", ""}:              "a/ts/seg a/all.m3u8 ",
	} {
		hls, err := nameSegments(&livekit.SegmentedFileOutput{FilenamePrefix: names[0], PlaylistName: names[1], LivePlaylistName: names[2]}, "new")
		if got := hls.Prefix + " " + hls.Playlist + " " + hls.LivePlaylist; err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", names, got, err, want)
		}
	}
}
