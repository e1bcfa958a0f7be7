package capture

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	codec "github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"dragoman/media"
	"dragoman/media/h264"
)

const (
	// frameWait is the silence after which the newest H.264 frame counts as complete. With it, the frame is still within delay.
	frameWait = 500 * time.Millisecond
	// groupWait replaces frameWait for the frameGroup of a stream that has had B-frames, which may be seconds apart.
	groupWait = 5 * time.Second
)

// frameGroup holds a frame and the following frames that are displayed before it. Their decoding times are known only
// when the group is complete. Until then, their field at is the time of their display.
type frameGroup struct {
	frames    []frame
	displayed time.Duration // the latest display time of a released frame
	reorders  bool          // a group has had several frames
}

// hasParameterSets reports whether a packet has an H.264 parameter set, or a fragment of one.
func hasParameterSets(p *media.TimedPacket) bool {
	if p.Codec != codecH264 {
		return false
	}
	for u := range h264.Units(p.Payload) {
		if u.Type() == h264.TypeSPS || u.Type() == h264.TypePPS {
			return true
		}
	}
	return h264.IsSetFragment(p.Payload)
}

// receive reads the input, and releases the frames that wait for a successor if the sender is silent.
func (v *videoTrack) receive(now time.Duration) {
	v.receiver.receive(now)
	silence := now - v.latest.arrived
	if silence < frameWait || len(v.order.held) > 0 || len(v.clock.held) > 0 {
		return
	}
	v.h264.Flush()
	if !v.group.reorders || silence >= groupWait {
		v.releaseGroup()
	}
}

// setInput replaces the input, after releasing all frames of the previous one.
func (v *videoTrack) setInput(next *input) {
	previous := v.in
	v.receiver.setInput(next)
	if previous != next {
		v.endH264()
	}
}

func (v *videoTrack) pushH264(p packet) {
	v.latest = p
	v.h264.Push(h264.Packet{Payload: p.payload, Timestamp: p.ts, Marker: p.marker, At: p.at, SetsOnly: p.setsOnly})
	if _, _, isRest := h264.Continuation(p.payload); isRest && p.gap != nil && !p.setsOnly { // the assembler reports no frame for it
		v.requestKeyFrame(p.arrived, keyRetry)
	}
}

// endH264 releases the last frames of an H.264 stream.
func (v *videoTrack) endH264() {
	v.h264.Flush()
	v.h264.Interrupt()
	v.releaseGroup()
}

// addH264 takes a result of the assembler.
func (v *videoTrack) addH264(from h264.Frame, err error) {
	var f frame
	if err == nil {
		f, err = convertH264(&from)
	}
	if errors.Is(err, h264.ErrNoKeyFrame) {
		v.decodable, err = false, nil
	} else if err != nil {
		err = fmt.Errorf("unusable H264 frame: %w", err)
	}
	f.at, f.resumes = from.At, f.recoveryPoint && !v.decodable
	if from.Reordered && len(v.group.frames) > 0 { // corrections of the clock must not change the order within a group
		first := &v.group.frames[0]
		lead := rtpDuration(first.timestamp-from.Timestamp, videoRate)
		if f.reordered = lead > 0; f.reordered { // some senders stamp frames in the order of their decoding
			f.at = first.at - lead
		}
	}
	v.acceptFrame(f, err, &v.latest)
}

// convertH264 returns a frame in the form of MP4. Parameter sets stay in the frames, so that they may change within a file.
func convertH264(from *h264.Frame) (f frame, err error) {
	format := &from.Format
	if err := checkSize(format.Width, format.Height); err != nil {
		return f, err
	}
	f = frame{
		codec: codecH264, key: from.Key, recoveryPoint: from.Key && !from.IDR, timestamp: from.Timestamp,
		incomplete: from.Incomplete, recovery: from.Recovery, width: format.Width, height: format.Height,
	}
	if format.DisplayWidth != format.Width {
		f.displayWidth = format.DisplayWidth
	}
	if f.key {
		sps, err := completeSPS(format.SPS)
		if err != nil {
			return frame{}, err
		}
		f.config = [][]byte{sps, format.PPS}
	}
	f.data, err = codec.AVCC(from.Units).Marshal()
	return f, err
}

// completeSPS returns an SPS for the file's header, whose writer refuses a truncated VUI. Bits of 1 are valid for all of its
// fields. Decoders use the original, which is in each key frame.
func completeSPS(sps []byte) ([]byte, error) {
	const maxVUISize = 64
	if new(codec.SPS).Unmarshal(sps) == nil {
		return sps, nil
	}
	sps = slices.Concat(sps, bytes.Repeat([]byte{0xff}, maxVUISize))
	if err := new(codec.SPS).Unmarshal(sps); err != nil {
		return nil, fmt.Errorf("invalid SPS: %w", err)
	}
	return sps, nil
}

// addToGroup queues a frame. Only H.264 reorders frames.
func (v *videoTrack) addToGroup(f frame) {
	g := &v.group
	g.frames, g.reorders = append(g.frames, f), g.reorders || f.reordered
	size := 0
	for i := range g.frames {
		size += len(g.frames[i].data)
	}
	if f.codec != codecH264 || size > maxFrameBytes {
		v.releaseGroup()
	}
}

// releaseGroup passes the group on for writing. Each frame is decoded as late as possible: at its display, or just before
// its successor. A stream without B-frames thus has no offsets, and none is negative, which would make FFmpeg shift the track.
func (v *videoTrack) releaseGroup() {
	g, next := &v.group, forever
	g.separateFrames()
	for i := range slices.Backward(g.frames) {
		f := &g.frames[i]
		next = min(f.at, next-frameDistance)
		f.at, f.offset = next, f.at-next
	}
	v.frames, v.last = append(v.frames, g.frames...), max(v.last, g.displayed)
	g.frames = slices.Delete(g.frames, 0, len(g.frames))
}

// separateFrames makes the display times increase, and leaves time to decode the group after the previous one. A correction
// of the clock may have squeezed them, and FFmpeg distrusts all display times of a track once two are out of order.
func (g *frameGroup) separateFrames() {
	var order []*frame
	for i := range g.frames {
		order = append(order, &g.frames[i])
	}
	slices.SortStableFunc(order, func(a, b *frame) int { return int(int32(a.timestamp - b.timestamp)) })
	distance := time.Duration(len(order)) * frameDistance
	for _, f := range order {
		f.at = max(f.at, g.displayed+distance)
		g.displayed, distance = f.at, frameDistance
	}
}
