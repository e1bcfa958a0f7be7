package forward

import "dragoman/media/h264"

// inspectH264 looks for a sequence parameter set or the start of an IDR slice.
func inspectH264(b []byte) (p picture) {
	if len(b) < 2 {
		return p
	}
	for u := range h264.Units(b) {
		if u.Type() == h264.TypeIDR || u.Type() == h264.TypeSPS {
			p.begins = true
			p.width, p.height = u.FrameSize()
			break
		}
	}
	return p
}
