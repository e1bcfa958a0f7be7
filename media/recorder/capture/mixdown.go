package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dragoman/media/mix"
)

// partialMix is the MixFile that is being written.
const partialMix = "partial.ogg"

// maxUnended bounds the mix of a capture whose index has no end, because a damaged file can have any time.
const maxUnended = 7 * 24 * time.Hour

// mixing limits all calls of Mix to one core, which they take in turns. Many meetings end at the same time.
var mixing sync.Mutex

// Mix writes the MixFile of each capture that has audio and lacks that file. It needs no FFmpeg. No capture or other call
// may be writing to the directories.
func Mix(ctx context.Context, dirs ...string) error {
	for _, dir := range dirs {
		x, err := ReadIndex(dir)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errInvalidIndex) { // Compose reports it
			continue
		}
		if err == nil && !x.HasMix {
			err = writeMix(ctx, dir, x)
		}
		if err != nil {
			return fmt.Errorf("cannot mix the audio: %w", err)
		}
	}
	return nil
}

func writeMix(ctx context.Context, dir string, x *Index) error {
	partial, final := filepath.Join(dir, partialMix), filepath.Join(dir, MixFile)
	sources := &audioSources{dir: dir, index: x}
	tracks := sources.listTracks()
	if len(tracks) == 0 {
		return os.RemoveAll(final) // see newSession
	}
	_ = os.Remove(partial) // it exists after a crash
	defer func() { _ = os.Remove(partial) }()
	d := &disk{dir: dir, create: createFile, counts: &counters{}}
	out := d.open(partialMix)
	f := mediaFile{out: out, muxer: newOggMuxer(out, 2, mix.PreSkip), hasAudio: true}
	mixing.Lock()
	err := mix.Mixdown(tracks, func(at time.Duration, packet []byte) error {
		if at%flushInterval == 0 {
			mixing.Unlock()
			f.muxer.flush()
			mixing.Lock()
		}
		f.writeAudio(audioPacket{at: at, length: audioFrame, data: packet})
		return cmp.Or(context.Cause(ctx), d.err, sources.err)
	})
	mixing.Unlock()
	f.fillAudio(x.Duration)
	f.close()
	if err := cmp.Or(err, d.err); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(final), os.Rename(partial, final))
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
			tracks = append(tracks, mix.Track{Start: f.Start, Packets: func(yield func(time.Duration, []byte) bool) { s.read(f, yield) }})
		}
	}
	return tracks
}

// read notes a damaged file in the index.
func (s *audioSources) read(f File, yield func(time.Duration, []byte) bool) {
	end := maxUnended
	if s.index.Ended {
		end = s.index.Duration - f.Start
	}
	var intact time.Duration // until the first hole
	err := readAudioFile(filepath.Join(s.dir, f.Name), func(at time.Duration, packet []byte) bool {
		if at <= intact+maxOpusPacket {
			intact = max(intact, at)
		}
		return at < 0 || at >= end || yield(at, packet)
	})
	if errors.Is(err, errDamaged) {
		err = appendEvent(s.dir, Event{Millis: (f.Start + intact).Milliseconds(), Type: EventGap, Track: "audio", Reason: errDamaged.Error()})
	}
	s.err = cmp.Or(s.err, err)
}
