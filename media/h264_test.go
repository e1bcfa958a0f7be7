package media

import (
	"bytes"
	"encoding/base64"
	"slices"
	"testing"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/h264"
	"dragoman/media/internal/codec"
	"dragoman/media/sdp"
)

// The start of a stream of libx264, in the constrained baseline profile.
var (
	testSPS = []byte{0x67, 0x42, 0xc0, 0x0b, 0xdc, 0x14, 0x19, 0xf9, 0xf0, 0x11}
	testPPS = []byte{0x68, 0xce, 0x04, 0x4b, 0x20}
	testIDR = []byte{0x65, 0x88, 0x84, 0x3f}

	testSprop = base64.StdEncoding.EncodeToString(testSPS) + "," + base64.StdEncoding.EncodeToString(testPPS)
)

func TestOutletGetsTheSetsOfTheSDP(t *testing.T) {
	sound, _ := newHops(t)
	e := sound.in.in.engine
	for name, c := range map[string]struct {
		id   bridge.PublicationID
		mode string
		want [][]byte
	}{
		"mode 0":    {bridge.NewPublicationID(), "0", [][]byte{testSPS, testPPS, testIDR}},
		"mode 1":    {bridge.NewPublicationID(), "1", append(h264.Packetize([][]byte{testSPS, testPPS}, 100), testIDR)},
		"encrypted": {bridge.NewEncryptedPublicationID(), "1", [][]byte{testIDR}},
	} {
		t.Run(name, func(t *testing.T) {
			in, err := newInlet(e, c.id, func(string) {}, func(*Inlet) {})
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			in.start()
			in.SetAvailability(Availability{Open: [2]bool{true, true}})
			s, err := in.AddStream(bridge.Video, "", "H264;packetization-mode="+c.mode+";sprop-parameter-sets="+testSprop)
			if err != nil {
				t.Fatal(err)
			}
			var got [][]byte
			out, err := newOutlet(e, OutletConfig{Publication: c.id, Track: bridge.Video, Write: func(_ *rtp.Header, b []byte, _ uint8, _ bool) error {
				got = append(got, bytes.Clone(b))
				return nil
			}}, func(*Outlet) {})
			if err != nil {
				t.Fatal(err)
			}
			(&hop{in: s, buf: slices.Concat([]byte{0x80}, make([]byte, 11), testIDR)}).push(t, 3000)
			out.Close()
			if !slices.EqualFunc(got, c.want, bytes.Equal) {
				t.Errorf("got %x, want %x", got, c.want)
			}
		})
	}
}

func TestRouteHasThePublishersSets(t *testing.T) {
	ours := sdp.Codec{Type: 96, Name: "H264", Rate: 90000, Params: "packetization-mode=1"}
	theirs := ours
	theirs.Params += "; Sprop-Parameter-Sets=" + testSprop
	line := negotiatedLine{in: &receiver{}, local: sdp.Media{Codecs: []sdp.Codec{ours}}, remote: sdp.Media{Codecs: []sdp.Codec{theirs}}}
	r := makeRoutes([]negotiatedLine{line}, false).types[96]
	if got := r.sprop[r.payloads[96].format]; got != testSprop {
		t.Errorf("got %q, want %q", got, testSprop)
	}
}

func TestSPSSelectsTheViewersFormat(t *testing.T) {
	for _, c := range []struct {
		publisher string
		sps       [2]byte
		viewer    string
		want      bool
	}{
		{"42000d;packetization-mode=1", [2]byte{0x42, 0xc0}, "42e01f;packetization-mode=1", true},
		{"42000d;packetization-mode=1", [2]byte{0x42, 0x80}, "42e01f;packetization-mode=1", false},
		{"42000d;packetization-mode=1", [2]byte{0x42, 0xc0}, "42e01f;packetization-mode=0", false},
		{"64001f;packetization-mode=0", [2]byte{0x4d, 0x40}, "4d001f;packetization-mode=0", true},
		{"64001f;packetization-mode=0", [2]byte{0x64, 0x0c}, "640c1f;packetization-mode=1", true},
		{"64001f;packetization-mode=1", [2]byte{0x6e, 0x00}, "640c1f;packetization-mode=1", false},
	} {
		declared, err := codec.ByName(video, "H264;profile-level-id="+c.publisher)
		if err != nil {
			t.Fatal(err)
		}
		types := codec.PayloadTypes([]sdp.Codec{{Type: 96, Name: "H264", Rate: 90000, Params: "profile-level-id=" + c.viewer}})
		format, ok := codec.Formats[declared].H264Spec("").FormatOf(c.sps[0], c.sps[1])
		if got := ok && types[format] == 96; got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
