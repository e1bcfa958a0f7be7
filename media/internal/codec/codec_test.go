package codec

import (
	"testing"

	"dragoman/media/forward"
	"dragoman/media/sdp"
)

func TestNumber(t *testing.T) {
	tests := []struct {
		c    sdp.Codec
		want string // name and profile of the format; empty: unsupported
	}{
		{sdp.Codec{Name: "OPUS", Rate: 48000, Channels: 2}, "opus "},
		{sdp.Codec{Name: "VP8", Rate: 90000}, "VP8 "},
		{sdp.Codec{Name: "VP8", Rate: 8000}, ""},
		{sdp.Codec{Name: "VP9", Rate: 90000}, "VP9 0"},
		{sdp.Codec{Name: "VP9", Rate: 90000, Params: "profile-id=2"}, "VP9 2"},
		{sdp.Codec{Name: "VP9", Rate: 90000, Params: "profile-id=1"}, ""},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=42e01f; packetization-mode=1"}, "H264 42e0/1"},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=42C028;packetization-mode=1"}, "H264 42e0/1"},
		{sdp.Codec{Name: "h264", Rate: 90000, Params: "profile-level-id=42001f"}, "H264 4200/0"},
		{sdp.Codec{Name: "H264", Rate: 90000}, "H264 4200/0"},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=64"}, ""},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=4d4015"}, "H264 4d00/0"},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=4de01f"}, "H264 42e0/0"},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=58801f"}, "H264 4200/0"},
		{sdp.Codec{Name: "H264", Rate: 90000, Params: "profile-level-id=640028"}, "H264 6400/0"},
		{sdp.Codec{Name: "rtx", Rate: 90000, Params: "apt=96"}, ""},
		{sdp.Codec{Name: "red", Rate: 90000}, ""},
	}
	for _, tt := range tests {
		got := ""
		if n, ok := Index(tt.c); ok {
			got = Formats[n].Name + " " + Formats[n].profile
		}
		if got != tt.want {
			t.Errorf("%+v is %q, want %q", tt.c, got, tt.want)
		}
	}
}

// Index finds every supported format, and each has its own payload types.
func TestFormats(t *testing.T) {
	if len(Formats) > forward.MaxFormats {
		t.Fatalf("%d formats", len(Formats))
	}
	used := map[uint8]string{}
	for i := range Formats {
		f := &Formats[i]
		n, ok := Index(sdp.Codec{Name: f.Name, Rate: f.Rate, Channels: f.channels, Params: f.Params})
		if !ok || n != i {
			t.Errorf("%s %s is number %d, not %d", f.Name, f.Params, n, i)
		}
		for _, pt := range []uint8{f.PT, f.rtx} {
			if other := used[pt]; other != "" && pt != 0 {
				t.Errorf("payload type %d is %s and %s", pt, other, f.Name)
			}
			used[pt] = f.Name
		}
	}
}

func TestPayloadTypes(t *testing.T) {
	find := func(profile string) int {
		for i := range Formats {
			if Formats[i].profile == profile {
				return i
			}
		}
		t.Fatal(profile)
		return 0
	}
	got := PayloadTypes([]sdp.Codec{
		{Type: 120, Name: "VP8", Rate: 90000},
		{Type: 126, Name: "H264", Rate: 90000, Params: "profile-level-id=4d001f;packetization-mode=1"},
		{Type: 97, Name: "H264", Rate: 90000, Params: "profile-level-id=42e01f;packetization-mode=0"},
	})
	want := map[int]uint8{
		VP8: 120, find("4d00/1"): 126, find("4200/1"): 126, find("42e0/1"): 126,
		find("640c/1"): forward.NoFormat, find("42e0/0"): 97, find("4200/0"): 126, find("6400/0"): forward.NoFormat,
	}
	for n, pt := range want {
		if got[n] != pt {
			t.Errorf("%s %s: %d, want %d", Formats[n].Name, Formats[n].profile, got[n], pt)
		}
	}
}

func TestRTXTargetAmongOtherParameters(t *testing.T) {
	for _, params := range []string{"apt=96;rtx-time=3000", "rtx-time=200; apt=96"} {
		if pt, ok := RTXTarget(sdp.Codec{Name: "rtx", Params: params}); !ok || pt != 96 {
			t.Errorf("%s: %d, %v", params, pt, ok)
		}
	}
}

func TestH264WithoutParametersAcceptsEveryFormat(t *testing.T) {
	got := PayloadTypes([]sdp.Codec{{Type: 103, Name: "H264", Rate: 90000}})
	for i, f := range Formats {
		if (got[i] == 103) != (f.Name == "H264") {
			t.Errorf("%s %s has the payload type %d", f.Name, f.Params, got[i])
		}
	}
}

func TestRestrictVideoOverridesPreference(t *testing.T) {
	c := NewCatalog(nil)
	c.Prefer([]string{"VP9"})
	c.RestrictVideo("H264")
	if video, _ := c.Offer("video", 0, false); SetOf(video) != Named([]string{"H264"}) || !c.allowed.has(Opus) {
		t.Errorf("%+v", video)
	}
}
