package forward

import _ "embed" // for noCameraImage

// noCameraImage is a crossed-out eye on black, 320×180 pixels, encoded with "cwebp -q 70 -segments 1". A
// replacement must be lossy, have no alpha channel or metadata, and fit into one packet.
//
//go:embed nocamera.webp
var noCameraImage []byte

// NoCamera returns a VP8 key frame that shows a crossed-out eye. The caller must not modify it.
func NoCamera() []byte {
	const header = 20 // bytes before the key frame in a simple lossy WebP file (RFC 9649, 2.5)
	return noCameraImage[header:]
}
