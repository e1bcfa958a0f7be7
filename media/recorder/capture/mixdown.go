package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/thesyncim/gopus"

	"dragoman/bridge/recording"
	"dragoman/media/mix"
)

// partialMix is the MixFile that is being written.
const partialMix = "partial.ogg"

// maxUnended bounds the mix of a capture whose index has no end, because a damaged file can have any time.
const maxUnended = 7 * 24 * time.Hour

// mixStep is the audio between two calls of MixOptions.Progress.
const mixStep = 20 * time.Second

// MixOptions configures Mix.
type MixOptions struct {
	// Program is a program that calls ServeMix, and is run at the lowest priority. If it is empty, the caller's process mixes.
	Program string
	// Progress is as in ComposeOptions. It is not called if there is nothing to mix.
	Progress func(Progress) error
}

// packetFunc takes the packets of a mix, which it must not retain.
type packetFunc = func(at time.Duration, packet []byte) error

// Mix writes the MixFile of each capture that has audio and lacks that file, or has a noisy one. It needs no FFmpeg.
// No capture or other call may be writing to the directories.
func Mix(ctx context.Context, opts MixOptions, dirs ...string) error {
	m := &mixer{program: opts.Program, meter: meter{notify: opts.Progress, total: runCost, workers: 1}}
	parts, err := findUnmixed(dirs)
	for _, p := range parts {
		m.meter.total += mixCost * p.Duration.Seconds()
	}
	for i := 0; err == nil && i < len(parts); i++ {
		err = m.writeMix(ctx, parts[i])
	}
	if err != nil {
		return fmt.Errorf("cannot mix the audio: %w", err)
	}
	return nil
}

// findUnmixed returns the captures that need a mix, and removes the placeholder of those without audio; see newSession.
func findUnmixed(dirs []string) (parts []*part, _ error) {
	for _, dir := range dirs {
		switch x, err := ReadIndex(dir); {
		case errors.Is(err, fs.ErrNotExist) || errors.Is(err, errInvalidIndex): // Compose reports it
		case err != nil:
			return nil, err
		case x.HasMix && (!hasAllAudio(x) || !hasNoisyMix(dir)):
		case slices.ContainsFunc(x.Files, func(f File) bool { return f.Audio != "" }):
			parts = append(parts, &part{Index: x, dir: dir})
		default:
			if err := os.RemoveAll(filepath.Join(dir, MixFile)); err != nil {
				return nil, err
			}
		}
	}
	return parts, nil
}

// hasAllAudio reports whether a capture has ended, has audio, and still has every file with audio.
func hasAllAudio(x *Index) bool {
	listed, present := 0, 0
	for _, e := range x.Events {
		if e.Type == EventFile && e.Audio != "" {
			listed++
		}
	}
	for _, f := range x.Files {
		if f.Audio != "" {
			present++
		}
	}
	return x.Ended && present > 0 && present == listed
}

// hasNoisyMix reports whether the MixFile has packets of the hybrid mode, which can decode to loud noise. The mixer
// does not write those, but a stored capture may have them.
func hasNoisyMix(dir string) (noisy bool) {
	_ = readAudioFile(filepath.Join(dir, MixFile), func(_ time.Duration, packet []byte) bool { // Compose reports an error
		noisy = len(packet) > 0 && gopus.ParseTOC(packet[0]).Mode == gopus.ModeHybrid
		return !noisy
	})
	return noisy
}

// mixer is one run of Mix.
type mixer struct {
	program   string
	meter     meter
	stepStart time.Time
}

func (m *mixer) startStep() error {
	err := m.meter.report(0)
	m.stepStart = time.Now()
	return err
}

func (m *mixer) writeMix(ctx context.Context, p *part) (err error) {
	if err := m.startStep(); err != nil {
		return err
	}
	partial, final := filepath.Join(p.dir, partialMix), filepath.Join(p.dir, MixFile)
	_ = os.Remove(partial) // it exists after a crash
	defer func() { _ = os.Remove(partial) }()
	d := &disk{dir: p.dir, create: createFile, counts: &counters{}}
	out := d.open(partialMix)
	f := mediaFile{out: out, muxer: newOggMuxer(out, 2, mix.PreSkip), hasAudio: true}
	write := func(at time.Duration, packet []byte) error {
		if at%flushInterval == 0 {
			f.muxer.flush()
		}
		f.writeAudio(audioPacket{at: at, length: audioFrame, data: packet})
		if at > 0 && at%mixStep == 0 {
			m.meter.add(mixCost*mixStep.Seconds(), time.Since(m.stepStart))
			return m.startStep()
		}
		return cmp.Or(context.Cause(ctx), d.err)
	}
	if m.program == "" {
		err = mixCapture(p.dir, write)
	} else {
		err = mixInChild(ctx, m.program, p.dir, write)
	}
	if err == nil {
		f.fillAudio(p.Duration)
	}
	f.close()
	if err := cmp.Or(err, d.err); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(final), os.Rename(partial, final))
}

// mixCapture computes the packets of a capture's mix.
func mixCapture(dir string, write packetFunc) error {
	x, err := ReadIndex(dir)
	if err != nil {
		return err
	}
	sources := &audioSources{dir: dir, index: x}
	return mix.Mixdown(sources.listTracks(), func(at time.Duration, packet []byte) error { return cmp.Or(write(at, packet), sources.err) })
}

// audioSources reads the audio of a capture's files.
type audioSources struct {
	dir   string
	index *Index
	err   error // the first one
}

func (s *audioSources) listTracks() (tracks []mix.Track) {
	for _, f := range s.index.Files {
		if f.Audio != "" {
			packets := func(yield func(time.Duration, []byte) bool) { s.read(f, yield) }
			tracks = append(tracks, mix.Track{Start: f.Start, Packets: packets, Level: s.index.levels[f.source].levelAt})
		}
	}
	return tracks
}

// read notes a damaged file in the index. The audio of an intact one has no holes.
func (s *audioSources) read(f File, yield func(time.Duration, []byte) bool) {
	end := maxUnended
	if s.index.Ended {
		end = s.index.Duration - f.Start
	}
	var intact time.Duration // until the first hole
	holes, stopped := holeFinder{}, false
	err := readAudioFile(filepath.Join(s.dir, f.Name), func(at time.Duration, packet []byte) bool {
		if at <= intact+maxOpusPacket {
			intact = max(intact, at)
		}
		if at < 0 || at >= end {
			return true
		}
		holes.add(at)
		stopped = !yield(at, packet)
		return !stopped
	})
	if errors.Is(err, errDamaged) {
		err = appendEvent(s.dir, Event{Millis: (f.Start + intact).Milliseconds(), Type: EventGap, Track: "audio", Reason: errDamaged.Error()})
	}
	if err == nil && !stopped {
		holes.add(s.index.findFileEnd(f.source, f.Start) - f.Start)
		err = s.noteHoles(f, holes.found)
	}
	s.err = cmp.Or(s.err, err)
}

// holeFinder collects the periods of at least MinLoss between the packets of a file.
type holeFinder struct {
	last  time.Duration
	found []period
}

func (h *holeFinder) add(at time.Duration) {
	if at-h.last >= MinLoss && len(h.found) < recording.MaxLosses {
		h.found = append(h.found, period{h.last, at})
	}
	h.last = max(h.last, at)
}

func (s *audioSources) noteHoles(f File, holes []period) (err error) {
	for _, hole := range holes {
		for _, e := range s.index.describeUnreadable(f.source, recording.TrackAudio, f.Name, period{f.Start + hole.from, f.Start + hole.to}) {
			err = errors.Join(err, appendEvent(s.dir, e))
		}
	}
	return err
}
