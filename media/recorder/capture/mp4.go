package capture

import (
	"encoding/binary"
	"io"
	"math"
	"os"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"dragoman/media/frames"
)

const (
	videoRate = frames.VideoRate
	// defaultFrameTicks is the duration of a frame that has no successor yet.
	defaultFrameTicks = videoRate / 30
)

// mp4Muxer writes H.264 and Opus as fragmented MP4, one fragment per flush.
type mp4Muxer struct {
	out          *output
	sequence     uint32
	audio, video fmp4.PartTrack
	// A frame's duration is known only at the next frame, so the newest is held back for at most one flush.
	held   *fmp4.Sample
	heldAt uint64
	stale  bool // held has seen a flush
}

func newMP4Muxer(out *output, key *frames.Frame, hasAudio bool) *mp4Muxer {
	m := &mp4Muxer{out: out, video: fmp4.PartTrack{ID: videoTrackID}, audio: fmp4.PartTrack{ID: audioTrackID}}
	header := fmp4.Init{Tracks: []*fmp4.InitTrack{
		{ID: videoTrackID, TimeScale: videoRate, Codec: &codecs.H264{SPS: key.Config[0], PPS: key.Config[1]}},
	}}
	if hasAudio {
		header.Tracks = append(header.Tracks, &fmp4.InitTrack{ID: audioTrackID, TimeScale: opusRate, Codec: &codecs.Opus{ChannelCount: 2}})
	}
	m.writeBoxes(header.Marshal)
	return m
}

func (m *mp4Muxer) writeBoxes(marshal func(io.WriteSeeker) error) {
	var buf seekablebuffer.Buffer
	m.out.fail(marshal(&buf))
	m.out.write(buf.Bytes())
}

func addSample(t *fmp4.PartTrack, at uint64, s *fmp4.Sample) {
	if len(t.Samples) == 0 {
		t.BaseTime = at
	}
	t.Samples = append(t.Samples, s)
}

func (m *mp4Muxer) writeAudio(at, length time.Duration, data []byte) {
	addSample(&m.audio, toTicks(at, opusRate), &fmp4.Sample{Duration: uint32(toTicks(length, opusRate)), Payload: data})
}

func (m *mp4Muxer) writeVideo(at time.Duration, f *frames.Frame) {
	ticks := toTicks(at, videoRate)
	if m.held != nil {
		ticks = max(ticks, m.heldAt+1)
		m.releaseHeld(min(ticks-m.heldAt, math.MaxInt32))
	}
	m.held = &fmp4.Sample{IsNonSyncSample: !f.Key, Payload: f.Data, PTSOffset: int32(min(toTicks(f.Offset, videoRate), math.MaxInt32))}
	m.heldAt, m.stale = ticks, false
}

func (m *mp4Muxer) releaseHeld(duration uint64) {
	m.held.Duration = uint32(duration)
	addSample(&m.video, m.heldAt, m.held)
	m.held = nil
}

func (m *mp4Muxer) flush() {
	if m.held != nil && m.stale {
		m.releaseHeld(defaultFrameTicks)
	}
	m.stale = true
	part := fmp4.Part{SequenceNumber: m.sequence + 1}
	for _, t := range []*fmp4.PartTrack{&m.video, &m.audio} {
		if len(t.Samples) > 0 {
			part.Tracks = append(part.Tracks, t)
		}
	}
	if len(part.Tracks) > 0 {
		m.writeBoxes(part.Marshal)
		m.sequence, m.video.Samples, m.audio.Samples = m.sequence+1, nil, nil
	}
}

// finishMP4 cuts the file after its last complete fragment.
func finishMP4(f *os.File, size int64) (time.Duration, error) {
	var box [8]byte
	var fragment, last, end int64
	for at := int64(0); ; {
		_, err := f.ReadAt(box[:], at)
		next := at + int64(binary.BigEndian.Uint32(box[:]))
		if err != nil || next > size || next < at+int64(len(box)) {
			break
		}
		switch string(box[4:]) {
		case "moof":
			fragment = at
		case "mdat":
			last, end = fragment, next
		}
		at = next
	}
	if last == 0 {
		return 0, errNoMedia
	}
	data := make([]byte, end-last)
	if _, err := f.ReadAt(data, last); err != nil {
		return 0, err
	}
	return fragmentEnd(data), f.Truncate(end)
}

// fragmentEnd returns the time at which a fragment ends, or 0 if it is damaged.
func fragmentEnd(data []byte) (end time.Duration) {
	var parts fmp4.Parts
	if parts.Unmarshal(data) != nil || len(parts) == 0 {
		return 0
	}
	for _, t := range parts[0].Tracks {
		ticks, rate := t.BaseTime, int64(videoRate)
		if t.ID == audioTrackID {
			rate = opusRate
		}
		for _, s := range t.Samples {
			ticks += uint64(s.Duration)
			end = max(end, fromTicks(ticks+uint64(max(s.PTSOffset, 0)), rate))
		}
	}
	return end
}
