package forward

import "testing"

// sizeSamples are the starts of key frames from x264, libvpx and libaom, with RTP payload headers.
var sizeSamples = []struct {
	name    string
	codec   Codec
	payload string
	w, h    uint16
}{
	{"H.264 baseline", H264, "6742c01ed900a02ff97011000003000100000300320f162e48", 640, 360},
	{"H.264 high in STAP-A", H264, "78 0002 0910 001b 67640028acd940780227e5c044000003000400000300c83c60c658 0002 68eb", 1920, 1080},
	{"H.264 4:4:4, interlaced", H264, "67f40015919b282a678f9b011000000300100000030321f1429960", 322, 182},
	{"H.264 cut", H264, "6742c01ed900a0", 0, 0},
	{"VP9", VP9, "88 8001 8249834200281016960038", 642, 362},
	{"VP9 profile 2", VP9, "88 8001 924983420009f8059b001c", 320, 180},
	{"VP9 scalability structure", VP9, "aa 8001 00 00 30 014000b4 02800168 82", 640, 360},
	{"VP9 structure without sizes", VP9, "aa 8001 00 00 08 01 04 01 8249834200281016960038", 642, 362},
	{"VP9 cut", VP9, "88 8001 824983420028", 0, 0},
	{"AV1", AV1, "28 0c 08 0000000cc5036936be4010 30 1000", 642, 362},
	{"AV1 with a decoder model and an OBU size", AV1, "18 0a1e040000000400000065780000000a530000035f915f90bc3cfeccdaf90040", 320, 180},
	{"AV1 cut", AV1, "18 08 0000000c", 0, 0},
}

func TestFrameSizes(t *testing.T) {
	for _, tt := range sizeSamples {
		b := unhex(t, tt.payload)
		if p := tt.codec.inspect(b); !p.begins || p.width != tt.w || p.height != tt.h {
			t.Errorf("%s: %+v", tt.name, p)
		}
		if n := testing.AllocsPerRun(1, func() { tt.codec.inspect(b) }); n > 0 {
			t.Errorf("%s: %v allocations", tt.name, n)
		}
	}
}

// FuzzFrameHeaders parses arbitrary H.264, VP9 and AV1 payloads, and rewrites their descriptors.
func FuzzFrameHeaders(f *testing.F) {
	for _, tt := range sizeSamples {
		f.Add(unhex(f, tt.payload))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, c := range []Codec{H264, VP9, AV1} {
			p := c.inspect(b)
			if (p.width == 0) != (p.height == 0) {
				t.Errorf("%x: %+v", b, p)
			}
			if d := p.desc; d.size > 0 {
				head := d.rewrite(make([]byte, maxDescriptor), b, shift{})
				again := c.inspect(append(head, b[d.size:]...))
				if len(head) > maxDescriptor || again.desc.pid != d.pid || again.width != p.width {
					t.Errorf("%x: %+v became %+v", b, p, again)
				}
			}
		}
	})
}
