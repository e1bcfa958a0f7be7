package capture

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/thesyncim/gopus"

	"dragoman/media/mix"
)

// joinedMix is the audio of all clips, in the working directory.
const joinedMix = "joined.ogg"

// joinMixes writes joinedMix without transcoding. The file is mono unless one of its packets is stereo.
func (c *composer) joinMixes(ctx context.Context) (channels uint8, err error) {
	channels = 1
	err = c.readAudio(ctx, func(_ time.Duration, packet []byte) {
		if gopus.ParseTOC(packet[0]).Stereo {
			channels = 2
		}
	})
	if err != nil {
		return 0, err
	}
	d := &disk{dir: c.work, create: createFile, counts: &counters{}}
	out := d.open(joinedMix)
	f := mediaFile{out: out, muxer: newOggMuxer(out, channels, mix.PreSkip), hasAudio: true}
	err = c.readAudio(ctx, func(at time.Duration, packet []byte) {
		if at%flushInterval == 0 {
			f.muxer.flush()
		}
		f.writeAudio(audioPacket{at: at, length: audioFrame, data: packet})
	})
	f.fillAudio(c.timeline.Duration())
	f.close()
	return channels, errors.Join(err, d.err)
}

// readAudio passes on the packets of all clips, with their times in the result.
func (c *composer) readAudio(ctx context.Context, each func(at time.Duration, packet []byte)) error {
	for _, p := range c.parts {
		if !p.HasMix {
			continue
		}
		clips := c.clips
		err := readAudioFile(filepath.Join(p.dir, MixFile), func(at time.Duration, packet []byte) bool {
			for len(clips) > 0 && (clips[0].part != p || clips[0].to <= at) {
				clips = clips[1:]
			}
			if len(clips) > 0 && at >= clips[0].from && len(packet) > 0 {
				each(clips[0].at+at-clips[0].from, packet)
			}
			return ctx.Err() == nil
		})
		if errors.Is(err, errDamaged) {
			c.warnings.add("part of " + MixFile + " cannot be read and was left out")
		} else if err != nil {
			return fmt.Errorf("cannot read the audio mix: %w", err)
		}
	}
	return context.Cause(ctx)
}
