// Package live composes and encodes the live picture of a meeting.
package live

import "time"

// Frame is an encoded video or audio frame. Its data is shared by all outputs, and is never modified or reused.
type Frame struct {
	// Time is the presentation time since the picture's start. Audio and video share it, and it increases for each of
	// them, also across a restart of an encoder. There are no B-frames.
	Time time.Duration
	// NALUs is an H.264 access unit, without start codes. That of a key frame starts with the SPS and the PPS.
	NALUs [][]byte
	// VP8 replaces NALUs in a Rendition with that codec.
	VP8 []byte
	Key bool
	// AAC is a raw AAC-LC frame of 1024 samples, if the frame has no video.
	AAC []byte
}

// Format describes the frames of a picture.
type Format struct {
	Video      bool
	SampleRate int // of the mono audio; 0: no audio
}
