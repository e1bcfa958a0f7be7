package frames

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

// groupWait replaces FrameWait for the frameGroup of a stream that has had B-frames, which may be seconds apart.
const groupWait = 5 * time.Second

// MaxReordering is the size of H.264's largest buffer of decoded frames.
const MaxReordering = 16

// frameGroup holds a frame and the following frames that are displayed before it. Their decoding times are known only
// when the group is complete. Until then, their field At is the time of their display.
type frameGroup struct {
	frames    []Frame
	displayed time.Duration // the latest display time of a released frame
	reorders  bool          // a group has had several frames
}

// hasParameterSets reports whether a packet has an H.264 parameter set, or a fragment of one.
func hasParameterSets(p *media.TimedPacket) bool {
	if p.Codec != H264 {
		return false
	}
	for u := range h264.Units(p.Payload) {
		if u.Type() == h264.TypeSPS || u.Type() == h264.TypePPS {
			return true
		}
	}
	return h264.IsSetFragment(p.Payload)
}

// Receive reads the input, and releases the frames that wait for a successor if the sender is silent.
func (v *Video) Receive(now time.Duration) {
	v.Receiver.Receive(now)
	silence := now - v.latest.Arrived
	if silence < v.options.FrameWait || len(v.order.held) > 0 || len(v.clock.held) > 0 {
		return
	}
	v.h264.Flush()
	if !v.group.reorders || silence >= groupWait {
		v.releaseGroup()
	}
}

// SetInput replaces the input, after releasing all frames of the previous one.
func (v *Video) SetInput(next *Input) {
	previous := v.in
	v.Receiver.SetInput(next)
	if previous != next {
		v.endH264()
	}
}

func (v *Video) pushH264(p Packet) {
	v.latest = p
	v.h264.Push(h264.Packet{Payload: p.Payload, Timestamp: p.Timestamp, Marker: p.Marker, At: p.At, SetsOnly: p.setsOnly})
	if _, _, isRest := h264.Continuation(p.Payload); isRest && p.Gap != nil && !p.setsOnly { // the assembler reports no frame for it
		v.RequestKeyFrame(p.Arrived)
	}
}

// endH264 releases the last frames of an H.264 stream.
func (v *Video) endH264() {
	v.h264.Flush()
	v.h264.Interrupt()
	v.releaseGroup()
}

// addH264 takes a result of the assembler.
func (v *Video) addH264(from h264.Frame, err error) {
	var f Frame
	if err == nil {
		f, err = convertH264(&from)
	}
	if errors.Is(err, h264.ErrNoKeyFrame) {
		v.decodable, err = false, nil
	} else if err != nil {
		err = fmt.Errorf("unusable H264 frame: %w", err)
	}
	f.At, f.Resumes = from.At, f.RecoveryPoint && !v.decodable
	f.Reordered = from.Reordered && v.options.Ungrouped
	if from.Reordered && len(v.group.frames) > 0 { // corrections of the clock must not change the order within a group
		first := &v.group.frames[0]
		lead := RTPDuration(first.timestamp-from.Timestamp, VideoRate)
		if f.Reordered = lead > 0; f.Reordered { // some senders stamp frames in the order of their decoding
			f.At = first.At - lead
		}
	}
	v.acceptFrame(f, err, &v.latest)
}

// convertH264 returns a frame in the form of MP4. Parameter sets stay in the frames, so that they may change within a file.
func convertH264(from *h264.Frame) (f Frame, err error) {
	format := &from.Format
	if err := checkSize(format.Width, format.Height); err != nil {
		return f, err
	}
	f = Frame{
		Codec: H264, Key: from.Key, RecoveryPoint: from.Key && !from.IDR, timestamp: from.Timestamp,
		Incomplete: from.Incomplete, Recovery: from.Recovery, Width: format.Width, Height: format.Height,
	}
	if format.DisplayWidth != format.Width {
		f.DisplayWidth = format.DisplayWidth
	}
	if f.Key {
		var parsed codec.SPS
		sps, err := completeSPS(format.SPS, &parsed)
		if err != nil {
			return Frame{}, err
		}
		f.Config = [][]byte{sps, format.PPS}
		if vui := parsed.VUI; vui != nil && vui.BitstreamRestriction != nil {
			f.Reordering = int(min(vui.BitstreamRestriction.MaxNumReorderFrames, MaxReordering))
		}
	}
	f.Data, err = codec.AVCC(from.Units).Marshal()
	return f, err
}

// completeSPS returns an SPS for the file's header, whose writer refuses a truncated VUI. Bits of 1 are valid for all of its
// fields. Decoders use the original, which is in each key frame.
func completeSPS(sps []byte, parsed *codec.SPS) ([]byte, error) {
	const maxVUISize = 64
	if parsed.Unmarshal(sps) == nil {
		return sps, nil
	}
	sps = slices.Concat(sps, bytes.Repeat([]byte{0xff}, maxVUISize))
	*parsed = codec.SPS{}
	if err := parsed.Unmarshal(sps); err != nil {
		return nil, fmt.Errorf("invalid SPS: %w", err)
	}
	return sps, nil
}

// addToGroup queues a frame. Only H.264 reorders frames.
func (v *Video) addToGroup(f Frame) {
	if v.options.Ungrouped {
		v.Frames = append(v.Frames, f)
		return
	}
	g := &v.group
	g.frames, g.reorders = append(g.frames, f), g.reorders || f.Reordered
	size := 0
	for i := range g.frames {
		size += len(g.frames[i].Data)
	}
	if f.Codec != H264 || size > maxFrameBytes {
		v.releaseGroup()
	}
}

// releaseGroup passes the group on. Each frame is decoded as late as possible: at its display, or just before
// its successor. A stream without B-frames thus has no offsets, and none is negative, which would make FFmpeg shift the track.
func (v *Video) releaseGroup() {
	g, next := &v.group, Forever
	g.separateFrames()
	for i := range slices.Backward(g.frames) {
		f := &g.frames[i]
		next = min(f.At, next-MinDistance)
		f.At, f.Offset = next, f.At-next
	}
	v.Frames, v.last = append(v.Frames, g.frames...), max(v.last, g.displayed)
	g.frames = slices.Delete(g.frames, 0, len(g.frames))
}

// separateFrames makes the display times increase, and leaves time to decode the group after the previous one. A correction
// of the clock may have squeezed them, and FFmpeg distrusts all display times of a track once two are out of order.
func (g *frameGroup) separateFrames() {
	var order []*Frame
	for i := range g.frames {
		order = append(order, &g.frames[i])
	}
	slices.SortStableFunc(order, func(a, b *Frame) int { return int(int32(a.timestamp - b.timestamp)) })
	distance := time.Duration(len(order)) * MinDistance
	for _, f := range order {
		f.At = max(f.At, g.displayed+distance)
		g.displayed, distance = f.At, MinDistance
	}
}
