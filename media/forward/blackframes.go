package forward

import (
	"encoding/hex"
	"strings"
)

// The RTP payloads of black key frames of 320×180 pixels, without the descriptors of VP8 and VP9. The constants are
// the output of "ffmpeg -f lavfi -i color=black:320x180:r=5" with libx264 (baseline), libvpx-vp9 and libaom-av1.
var (
	blackVP8 = [][]byte{Black(320, 180)}
	blackVP9 = [][]byte{fromHex("824983420013f00b360038241c184a00005061f6300000671a9a849ddc5a9baedf4d10")}
	// An aggregation header, the sequence header with its length, and the frame.
	blackAV1 = [][]byte{fromHex("28" + "0c08000000043cfeccfff98040" + "30100090000000a000008001c5785067b3eff5d4cd9d40")}

	blackSPS, blackPPS = fromHex("6742c00bdc1419f9f0110000030001000003000a0f142b80"), fromHex("68ce044b20")
	// Consecutive IDR pictures must differ in idr_pic_id (H.264, 7.4.3).
	blackH264 = [2][][]byte{
		{blackSPS, blackPPS, fromHex("6588843f262800086fc9c9c9c9c9c9c9c9c9c9c9c9c9c9c9c9c9c9c9" + strings.Repeat("d75", 110) + "e0")},
		{blackSPS, blackPPS, fromHex("6588820fc98a00021bf272727272727272727272727272727272727275" + strings.Repeat("d75", 109) + "d78")},
	}
)

func fromHex(s string) []byte {
	b, _ := hex.DecodeString(s) // only constants are decoded
	return b
}

// blackFrame returns the payloads of a stream's nth black frame, or nil for audio.
func blackFrame(c Codec, n uint64) [][]byte {
	switch c {
	case VP8:
		return blackVP8
	case VP9:
		return blackVP9
	case AV1:
		return blackAV1
	case H264:
		return blackH264[n%2]
	}
	return nil
}
