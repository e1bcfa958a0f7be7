package forward

import (
	"bytes"
	"testing"

	"golang.org/x/image/vp8"
)

func TestNoCamera(t *testing.T) {
	frame := NoCamera()
	if p := VP8.inspect(append([]byte{0x10}, frame...)); len(frame) > 1100 || !p.begins || p.width != 320 || p.height != 180 {
		t.Fatalf("%d bytes, %+v; want a key frame that fits into one packet", len(frame), p)
	}
	d := vp8.NewDecoder()
	d.Init(bytes.NewReader(frame), len(frame))
	if _, err := d.DecodeFrameHeader(); err != nil {
		t.Fatal(err)
	}
	img, err := d.DecodeFrame()
	if err != nil {
		t.Fatal(err)
	}
	if corner, pupil := img.YCbCrAt(5, 5).Y, img.YCbCrAt(156, 86).Y; corner > 24 || pupil < 100 {
		t.Errorf("luma is %d in the corner and %d in the pupil, want a gray eye on black", corner, pupil)
	}
}
