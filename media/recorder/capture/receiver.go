package capture

import (
	"errors"
	"time"

	"dragoman/media/forward"
	"dragoman/media/frames"
)

const (
	forever       = frames.Forever
	frameDistance = frames.MinDistance

	// videoWait and audioWait are how long a missing packet may take to be retransmitted.
	videoWait = 800 * time.Millisecond
	audioWait = 400 * time.Millisecond
	// lateWindow is how long late packets are observed before they get their place.
	lateWindow = 2 * time.Second
	// frameWait is the silence after which the newest H.264 frame counts as complete. With it, the frame is still within delay.
	frameWait = 500 * time.Millisecond
	// keyInterval is the longest distance between key frames, which seeking needs.
	keyInterval = 20 * time.Second
)

// reception describes the packets of a track, for its watch.
type reception struct {
	delivered  uint64        // packets with a payload
	fault      error         // the first since the latest media
	outageFrom time.Duration // of packets that were lost for at least MinLoss; forever: none
}

func (r *reception) count(p frames.Packet) {
	if len(p.Payload) > 0 {
		r.delivered++
	}
	if outage := time.Duration(p.Missing) * audioFrame; outage >= MinLoss {
		r.outageFrom = min(r.outageFrom, p.At-outage)
		r.noteFault(p.Gap)
	}
}

// noteFault stores why the track yields no media. A nil error and late audio are no such reason.
func (r *reception) noteFault(err error) {
	if r.fault == nil && !errors.Is(err, errTooLate) {
		r.fault = err
	}
}

// videoTrack assembles the frames of one input.
type videoTrack struct {
	*frames.Video
	reception
}

func newVideoTrack(onGap frames.GapFunc) *videoTrack {
	v := &videoTrack{reception: reception{outageFrom: forever}}
	v.Video = frames.NewVideo(frames.VideoOptions{
		Options:     frames.Options{Wait: videoWait, LateWindow: lateWindow, ReportWait: forward.MaxReportWait},
		KeyInterval: keyInterval, FrameWait: frameWait, OnGap: onGap, OnFault: v.noteFault, OnPacket: v.count,
	})
	return v
}
