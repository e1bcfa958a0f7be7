package live

import (
	"slices"
	"testing"
)

func TestFindUndecodable(t *testing.T) {
	const list = "Decoders:\n V..... = Video\n VFS..D h264   H.264 / AVC\n V....D libvpx   libvpx VP8 (codec vp8)\n V....D av1   Alliance for Open Media AV1\n"
	if got := findUndecodable(list); !slices.Equal(got, []string{"VP9", "AV1"}) {
		t.Errorf("got %v", got)
	}
}
