package capture

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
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
	writeVideo(at time.Duration, f *frames.Frame)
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
	size, notedSize [3]int        // width, height and display width
	nextNote        time.Duration // of a size
	preroll         prerollMeter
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
	levels   levelMeter
	watches  [2]watch // by bridge.Track
	hasAudio bool     // the audio track has existed
}

func newSource(s *session, number int) *source {
	src := &source{session: s, number: number, removed: forever}
	noteAudioGap, noteVideoGap := s.newGapFunc(number, "audio"), s.newGapFunc(number, "video")
	src.audio = newAudioTrack(func(at, length time.Duration, reason error) {
		src.audio.noteFault(reason)
		noteAudioGap(at, length, reason)
	})
	src.video = newVideoTrack(func(at, length time.Duration, reason error) {
		s.disk.counts.gaps.Add(1)
		noteVideoGap(at, length, reason)
	})
	src.watches[bridge.Audio] = newWatch(src, bridge.Audio, src.audio.Receiver, &src.audio.reception)
	src.watches[bridge.Video] = newWatch(src, bridge.Video, &src.video.Receiver, &src.video.reception)
	return src
}

func (s *session) newGapFunc(source int, track string) frames.GapFunc {
	var nextNote time.Duration
	return func(at, length time.Duration, reason error) {
		if at+length >= nextNote {
			nextNote = at + length + noteInterval
			s.note(at, Event{Type: EventGap, Source: source, Track: track, Length: length.Milliseconds(), Reason: reason.Error()})
		}
	}
}

func (s *source) setInputs(inputs [2]*frames.Input) {
	s.audio.SetInput(inputs[bridge.Audio])
	s.video.SetInput(inputs[bridge.Video])
}

// advance reads the queues and writes the media that is older than delay. The file waits for stalled audio, because
// silence that it has in its place cannot be replaced.
func (s *source) advance(now time.Duration) {
	s.audio.Receive(now)
	s.video.Receive(now)
	s.watchTracks(now)
	if s.info.Video != bridge.Live {
		s.video.EndGap(now)
	}
	mayBeStalled := s.info.Audio == bridge.Muted && now < s.audio.end+frames.MaxLate
	if s.info.Audio == bridge.Live || mayBeStalled || s.audio.HasUnplaced() {
		now = s.audio.progress(now)
	}
	s.writeUntil(min(now-delay, s.removed))
}

// close writes the rest of a removed source.
func (s *source) close() {
	s.watchTracks(s.removed)
	s.writeUntil(s.removed)
	s.video.EndGap(s.removed)
	s.noteRate(s.removed)
	s.noteLevels()
	s.closeFile()
}

// writeUntil writes the audio and video before a time, interleaved.
func (s *source) writeUntil(horizon time.Duration) {
	s.hasAudio = s.hasAudio || s.info.Audio != bridge.Absent || len(s.audio.packets) > 0
	audio, video := s.audio.packets, s.video.Frames
	for {
		audioDue, videoDue := len(audio) > 0 && audio[0].at < horizon, len(video) > 0 && video[0].At < horizon
		if videoDue && (!audioDue || video[0].At <= audio[0].at) {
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
	s.video.Frames = slices.Delete(s.video.Frames, 0, len(s.video.Frames)-len(video))
	if s.file != nil {
		s.file.fillAudio(horizon)
		s.notePreroll(horizon)
	}
}

var errTooLate = errors.New("the audio has arrived too late")

// writeAudio writes a packet. If it is the first, the upcoming video decides the file's format.
func (s *source) writeAudio(p audioPacket, upcoming []frames.Frame) {
	if s.file == nil || !s.file.hasAudio {
		var key *frames.Frame
		if i := slices.IndexFunc(upcoming, func(f frames.Frame) bool { return f.Key }); i >= 0 {
			key = &upcoming[i]
		}
		s.openFile(p.at, key)
	}
	if late := s.file.audioEnd - p.at; late >= minAudioGap {
		s.audio.onGap(p.at, late, errTooLate)
	}
	s.file.writeAudio(p)
	s.addLevel(p)
}

func (f *mediaFile) writeAudio(p audioPacket) {
	if !f.hasAudio || p.at+audioFrame <= f.audioEnd {
		return
	}
	f.fillAudio(p.at)
	f.muxer.writeAudio(f.audioEnd-f.start, p.length, p.data)
	f.audioEnd, f.concealed = f.audioEnd+p.length, 0
}

func (s *source) writeVideo(v *frames.Frame) {
	if s.file == nil || s.file.codec != v.Codec || s.file.hasAudio != s.hasAudio || s.needsNewDecoder(v) {
		if v.Key {
			s.openFile(v.At, v)
		} else if s.video.KeyAt() < v.At {
			s.video.RequestKeyFrame(v.At + delay)
		}
	}
	f := s.file
	if f == nil || f.codec != v.Codec {
		return
	}
	if v.Key {
		f.size = [3]int{v.Width, v.Height, v.DisplayWidth}
	}
	if f.size == [3]int{} { // the file was opened for a later key frame
		return
	}
	s.noteSize(v)
	s.meterFrame(v)
	if s.info.Kind == bridge.Screen {
		s.countFrame(v.At)
	}
	f.fillAudio(v.At)
	f.muxer.writeVideo(max(v.At-f.start, 0), v)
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
func (s *source) openFile(at time.Duration, key *frames.Frame) {
	if s.files == maxFiles {
		return
	}
	s.notePreroll(at)
	s.closeFile()
	s.files++
	at = at.Truncate(audioFrame)
	f := &mediaFile{hasAudio: s.hasAudio, start: at, audioEnd: at}
	name := fmt.Sprintf("source-%d-%d", s.number, s.files)
	switch {
	case key == nil:
		f.out = s.session.disk.open(name + extOgg)
		f.muxer = newOggMuxer(f.out, 2, 0)
	case key.Codec == frames.H264:
		f.out = s.session.disk.open(name + extMP4)
		f.muxer, f.codec = newMP4Muxer(f.out, key, f.hasAudio), key.Codec
	default:
		f.out = s.session.disk.open(name + extWebM)
		f.muxer, f.codec = newWebMMuxer(f.out, key, f.hasAudio), key.Codec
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
