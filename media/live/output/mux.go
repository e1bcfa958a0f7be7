package output

import (
	"bytes"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	mp4codecs "github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
	tscodecs "github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"dragoman/media/live"
)

const videoClockRate = 90000

// muxer writes the segments of one output in a container.
type muxer interface {
	// marshalHeader returns the initialization section for a stream that starts with a frame, or nil if there is none.
	marshalHeader(first live.Frame) ([]byte, error)
	// marshal returns a segment, with offset added to its timestamps.
	marshal(s segment, offset time.Duration) ([]byte, error)
}

// toTicks converts a time without the overflow that a plain multiplication has after 28 hours.
func toTicks(t time.Duration, rate int) int64 {
	return int64(t/time.Second)*int64(rate) + int64((t%time.Second*time.Duration(rate)+time.Second/2)/time.Second)
}

// tsMuxer writes MPEG-TS. It keeps one writer, so that the continuity counters run across segments.
type tsMuxer struct {
	format       live.Format
	buffer       bytes.Buffer
	writer       mpegts.Writer
	video, audio *mpegts.Track
}

func (m *tsMuxer) marshalHeader(live.Frame) ([]byte, error) {
	m.writer.W = &m.buffer
	if m.format.Video {
		m.video = &mpegts.Track{Codec: &tscodecs.H264{}}
		m.writer.Tracks = append(m.writer.Tracks, m.video)
	}
	if m.format.SampleRate > 0 {
		m.audio = &mpegts.Track{Codec: &tscodecs.MPEG4Audio{Config: newAudioConfig(m.format)}}
		m.writer.Tracks = append(m.writer.Tracks, m.audio)
	}
	return nil, m.writer.Initialize()
}

func (m *tsMuxer) marshal(s segment, offset time.Duration) (_ []byte, err error) {
	m.buffer = bytes.Buffer{}
	// The writer repeats PAT and PMT before each key frame, and without video before each packet; so audio is grouped.
	const audioGroup = 8
	for rest := s.frames; len(rest) > 0 && err == nil; {
		f, n := rest[0], 1
		pts := toTicks(f.Time+offset, videoClockRate)
		if isVideo(f) {
			err = m.writer.WriteH264(m.video, pts, pts, f.NALUs)
		} else {
			units := [][]byte{f.AAC}
			for ; n < min(audioGroup, len(rest)) && m.followsDirectly(rest[n-1], rest[n]); n++ {
				units = append(units, rest[n].AAC)
			}
			err = m.writer.WriteMPEG4Audio(m.audio, pts, units)
		}
		rest = rest[n:]
	}
	return m.buffer.Bytes(), err
}

// followsDirectly reports whether next is the audio frame after f, without a gap.
func (m *tsMuxer) followsDirectly(f, next live.Frame) bool {
	return !isVideo(next) && toTicks(next.Time-f.Time, m.format.SampleRate) < samplesPerAAC*3/2
}

// mp4Muxer writes fragmented MP4.
type mp4Muxer struct {
	format    live.Format
	fragments uint32
	nextAudio int64 // the time at which the last audio frame ends, in samples
}

// The IDs of the tracks.
const (
	videoTrack = 1
	audioTrack = 2
)

func (m *mp4Muxer) marshalHeader(first live.Frame) ([]byte, error) {
	var header fmp4.Init
	if m.format.Video {
		sps, pps := findParameterSets(first)
		header.Tracks = append(header.Tracks, &fmp4.InitTrack{ID: videoTrack, TimeScale: videoClockRate, Codec: &mp4codecs.H264{SPS: sps, PPS: pps}})
	}
	if rate := m.format.SampleRate; rate > 0 {
		codec := &mp4codecs.MPEG4Audio{Config: newAudioConfig(m.format)}
		header.Tracks = append(header.Tracks, &fmp4.InitTrack{ID: audioTrack, TimeScale: uint32(rate), Codec: codec})
	}
	var b seekablebuffer.Buffer
	err := header.Marshal(&b)
	return b.Bytes(), err
}

func (m *mp4Muxer) marshal(s segment, offset time.Duration) ([]byte, error) {
	video, audio := mp4Track{PartTrack: fmp4.PartTrack{ID: videoTrack}}, mp4Track{PartTrack: fmp4.PartTrack{ID: audioTrack}}
	for _, f := range s.frames {
		if !isVideo(f) {
			t := toTicks(f.Time+offset, m.format.SampleRate)
			if t < m.nextAudio+samplesPerAAC/2 { // a rounded timestamp is not a gap
				t = m.nextAudio
			}
			audio.add(t, &fmp4.Sample{Duration: samplesPerAAC, Payload: f.AAC})
			m.nextAudio = t + samplesPerAAC
			continue
		}
		payload, err := h264.AVCC(f.NALUs).Marshal()
		if err != nil {
			return nil, err
		}
		t := toTicks(f.Time+offset, videoClockRate)
		video.add(t, &fmp4.Sample{Duration: uint32(toTicks(s.end+offset, videoClockRate) - t), IsNonSyncSample: !f.Key, Payload: payload})
	}
	m.fragments++
	part := fmp4.Part{SequenceNumber: m.fragments}
	for _, t := range []*mp4Track{&video, &audio} {
		if len(t.Samples) > 0 {
			part.Tracks = append(part.Tracks, &t.PartTrack)
		}
	}
	var b seekablebuffer.Buffer
	err := part.Marshal(&b)
	return b.Bytes(), err
}

// mp4Track is a track of a fragment.
type mp4Track struct {
	fmp4.PartTrack
	last int64 // the time of the last sample
}

// add appends a sample, and lets the previous one last until it.
func (t *mp4Track) add(at int64, s *fmp4.Sample) {
	if n := len(t.Samples); n == 0 {
		t.BaseTime = uint64(at)
	} else {
		t.Samples[n-1].Duration = uint32(at - t.last)
	}
	t.Samples, t.last = append(t.Samples, s), at
}
