// Package outputtest provides frames and RTMP destinations for the tests of streams. Frames and Server need only Go and
// run in virtual time. The long tier adds nginx-rtmp, mediamtx and FFmpeg.
package outputtest

import (
	"bytes"
	"time"

	"dragoman/media/live"
)

// Format is that of a picture with video and audio.
var Format = live.Format{Video: true, SampleRate: 48000}

// The timing of the frames.
const (
	FrameInterval = 40 * time.Millisecond
	KeyInterval   = 2 * time.Second
)

var (
	sps = []byte{0x67, 0x42, 0xc0, 0x28, 0xd9, 0x00, 0x78, 0x02, 0x27, 0xe5, 0x84, 0x00, 0x00, 0x03, 0x00, 0x04, 0x00, 0x00, 0x03, 0x00, 0xf0, 0x3c, 0x60, 0xc9, 0x20}
	pps = []byte{0x68, 0xce, 0x3c, 0x80}
	// The payloads have a valid first byte, and cannot be decoded.
	keySlice   = append([]byte{0x65}, bytes.Repeat([]byte{0xaa}, 999)...)
	deltaSlice = append([]byte{0x41}, bytes.Repeat([]byte{0xaa}, 199)...)
	aac        = bytes.Repeat([]byte{0x21}, 50)
)

// VideoFrame returns a frame that containers accept, and decoders do not.
func VideoFrame(t time.Duration, isKey bool) live.Frame {
	if isKey {
		return live.Frame{Time: t, NALUs: [][]byte{sps, pps, keySlice}, Key: true}
	}
	return live.Frame{Time: t, NALUs: [][]byte{deltaSlice}}
}

// Frames returns such frames with times in [from, to), ordered by time. Key frames are on multiples of KeyInterval.
func Frames(format live.Format, from, to time.Duration) []live.Frame {
	var video, audio []live.Frame
	for t := from.Truncate(FrameInterval); format.Video && t < to; t += FrameInterval {
		if t >= from {
			video = append(video, VideoFrame(t, t%KeyInterval == 0))
		}
	}
	for i := int(from.Seconds()) * format.SampleRate / 1024; format.SampleRate > 0 && toAudioTime(i, format) < to; i++ {
		if t := toAudioTime(i, format); t >= from {
			audio = append(audio, live.Frame{Time: t, AAC: aac})
		}
	}
	return interleave(video, audio)
}

func toAudioTime(frame int, format live.Format) time.Duration {
	return time.Duration(float64(frame) * 1024 / float64(format.SampleRate) * float64(time.Second))
}

func interleave(video, audio []live.Frame) (all []live.Frame) {
	for len(video) > 0 && len(audio) > 0 {
		if video[0].Time <= audio[0].Time {
			all, video = append(all, video[0]), video[1:]
		} else {
			all, audio = append(all, audio[0]), audio[1:]
		}
	}
	return append(append(all, video...), audio...)
}

// Play passes frames to write at the pace of their times. The first one is due immediately.
func Play(frames []live.Frame, write func(live.Frame)) {
	start := time.Now()
	for _, f := range frames {
		<-time.After(time.Until(start.Add(f.Time - frames[0].Time))) // the frames' pace, usually in virtual time
		write(f)
	}
}
