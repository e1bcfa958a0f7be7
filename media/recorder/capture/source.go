package capture

import (
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
)

// maxFiles is the number of files of one source. It bounds a publisher that keeps changing its codec.
const maxFiles = 100

// noteInterval is the shortest time between a source's size events, and between its gap events. It bounds the index.
const noteInterval = time.Second

// The Opus packets that fill holes in audio; each lasts one audioFrame. A player conceals a packet without data
// (RFC 7845, 4.1). The other has the silence flag (RFC 6716, 4.3).
var (
	lostOpus   = []byte{0xf8}
	silentOpus = []byte{0xf8, 0xff, 0xfe}
)

// muxer writes one container format. Times are relative to the start of the file, and audio is contiguous.
type muxer interface {
	writeAudio(at, length time.Duration, data []byte)
	writeVideo(at time.Duration, f *frame)
	// flush writes buffered samples.
	flush()
}

// mediaFile is the file that a source is writing.
type mediaFile struct {
	out             *output
	muxer           muxer
	codec           string // of the video; empty: none
	hasAudio        bool
	start           time.Duration
	audioEnd        time.Duration
	concealed       int           // packets since the last real one
	size, notedSize [2]int        // width and height
	nextNote        time.Duration // of a size
}

// source writes the tracks of one publication to a file. It starts another file when a track appears that the file
// lacks, or the video codec changes.
type source struct {
	session  *session
	number   int
	info     Source
	removed  time.Duration
	audio    *audioTrack
	video    *videoTrack
	file     *mediaFile // nil: none
	files    int
	rate     rateMeter
	hasAudio bool // the audio track has existed
}

func newSource(s *session, number int) *source {
	src := &source{session: s, number: number, removed: forever}
	noteGap := func(at time.Duration, track string, reason error) {
		s.note(at, Event{Type: EventGap, Source: number, Track: track, Reason: reason.Error()})
	}
	src.audio = newAudioTrack(func(at time.Duration, reason error) { noteGap(at, "audio", reason) })
	var nextNote time.Duration
	src.video = newVideoTrack(func(at time.Duration, reason error) {
		if s.disk.counts.gaps.Add(1); at >= nextNote {
			nextNote = at + noteInterval
			noteGap(at, "video", reason)
		}
	})
	return src
}

// setInputs replaces the inputs, after reading the rest of the previous ones.
func (s *source) setInputs(inputs [2]*input) {
	replace := func(in **input, next *input, order *reorderer) {
		if *in != nil && *in != next {
			(*in).take(order.push)
			order.flush()
			order.started = false
		}
		*in = next
	}
	replace(&s.audio.in, inputs[bridge.Audio], &s.audio.order)
	replace(&s.video.in, inputs[bridge.Video], &s.video.order)
}

func (s *source) receive(now time.Duration) {
	if in := s.audio.in; in != nil {
		in.take(s.audio.order.push)
		s.audio.order.expire(now)
	}
	if in := s.video.in; in != nil {
		in.take(s.video.order.push)
		s.video.order.expire(now)
	}
}

// writeUntil writes the audio and video before a time, interleaved.
func (s *source) writeUntil(horizon time.Duration) {
	s.hasAudio = s.hasAudio || s.info.Audio != bridge.Absent || len(s.audio.packets) > 0
	audio, video := s.audio.packets, s.video.frames
	for {
		audioDue, videoDue := len(audio) > 0 && audio[0].at < horizon, len(video) > 0 && video[0].at < horizon
		if videoDue && (!audioDue || video[0].at <= audio[0].at) {
			s.writeVideo(&video[0])
			video = video[1:]
		} else if audioDue {
			s.writeAudio(audio[0], video)
			audio = audio[1:]
		} else {
			break
		}
	}
	s.audio.packets = slices.Delete(s.audio.packets, 0, len(s.audio.packets)-len(audio))
	s.video.frames = slices.Delete(s.video.frames, 0, len(s.video.frames)-len(video))
	if s.file != nil {
		s.file.fillAudio(horizon)
	}
}

// writeAudio writes a packet. If it is the first, the upcoming video decides the file's format.
func (s *source) writeAudio(p audioPacket, upcoming []frame) {
	switch {
	case s.file != nil:
	case len(upcoming) > 0 && upcoming[0].key:
		s.openFile(p.at, &upcoming[0])
	default:
		s.openFile(p.at, nil)
	}
	if s.file != nil {
		s.file.writeAudio(p)
	}
}

func (f *mediaFile) writeAudio(p audioPacket) {
	if !f.hasAudio || p.at+audioFrame <= f.audioEnd {
		return
	}
	f.fillAudio(p.at)
	f.muxer.writeAudio(f.audioEnd-f.start, p.length, p.data)
	f.audioEnd, f.concealed = f.audioEnd+p.length, 0
}

func (s *source) writeVideo(v *frame) {
	if s.file == nil || s.file.codec != v.codec || s.file.hasAudio != s.hasAudio {
		if v.key {
			s.openFile(v.at, v)
		} else if s.video.keyAt < v.at {
			s.video.requestKeyFrame(v.at+delay, keyRetry)
		}
	}
	f := s.file
	if f == nil || f.codec != v.codec {
		return
	}
	if v.key {
		f.size = [2]int{v.width, v.height}
	}
	if f.size != f.notedSize && v.at >= f.nextNote {
		f.notedSize, f.nextNote = f.size, v.at+noteInterval
		s.session.note(v.at, Event{Type: EventSize, Source: s.number, Width: f.size[0], Height: f.size[1]})
	}
	if s.info.Kind == bridge.Screen {
		s.countFrame(v.at)
	}
	f.fillAudio(v.at)
	f.muxer.writeVideo(max(v.at-f.start, 0), v)
}

// fillAudio fills a hole that loss, DTX or a mute has left. Players ignore holes, and would run ahead of the video.
func (f *mediaFile) fillAudio(until time.Duration) {
	const maxConcealed = 3
	for ; f.hasAudio && f.audioEnd+audioFrame <= until; f.audioEnd += audioFrame {
		data := silentOpus
		if f.concealed < maxConcealed {
			data = lostOpus
			f.concealed++
		}
		f.muxer.writeAudio(f.audioEnd-f.start, audioFrame, data)
	}
}

// openFile starts the next file. key is its first video frame, or nil for audio only.
func (s *source) openFile(at time.Duration, key *frame) {
	if s.files == maxFiles {
		return
	}
	s.closeFile()
	s.files++
	at = at.Truncate(audioFrame)
	f := &mediaFile{hasAudio: s.hasAudio, start: at, audioEnd: at}
	name := fmt.Sprintf("source-%d-%d", s.number, s.files)
	switch {
	case key == nil:
		f.out = s.session.disk.open(name + extOgg)
		f.muxer = newOggMuxer(f.out, 2, 0)
	case key.codec == codecH264:
		f.out = s.session.disk.open(name + extMP4)
		f.muxer, f.codec = newMP4Muxer(f.out, key, f.hasAudio), key.codec
	default:
		f.out = s.session.disk.open(name + extWebM)
		f.muxer, f.codec = newWebMMuxer(f.out, key, f.hasAudio), key.codec
	}
	s.file = f
	e := Event{Type: EventFile, Source: s.number, File: f.out.name, Video: f.codec}
	if f.hasAudio {
		e.Audio = "opus"
	}
	s.session.note(at, e)
}

func (s *source) flush() {
	if s.file != nil {
		s.file.muxer.flush()
	}
}

func (s *source) closeFile() {
	if s.file != nil {
		s.file.close()
		s.file = nil
	}
}

func (f *mediaFile) close() {
	f.muxer.flush()
	f.muxer.flush() // an MP4 muxer holds a frame back for one flush
	f.out.close()
}
