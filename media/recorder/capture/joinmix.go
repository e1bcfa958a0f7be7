package capture

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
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
		damaged, err := readMix(ctx, filepath.Join(p.dir, MixFile), func(at time.Duration, packet []byte) {
			for len(clips) > 0 && (clips[0].part != p || clips[0].to <= at) {
				clips = clips[1:]
			}
			if len(clips) > 0 && at >= clips[0].from && len(packet) > 0 {
				each(clips[0].at+at-clips[0].from, packet)
			}
		})
		if err != nil {
			return fmt.Errorf("cannot read the audio mix: %w", err)
		}
		if damaged {
			c.warnings.add("part of " + MixFile + " cannot be read and was left out")
		}
	}
	return nil
}

// readMix reads a MixFile, whose packets each last one audioFrame. It skips damaged pages.
func readMix(ctx context.Context, path string, each func(at time.Duration, packet []byte)) (damaged bool, err error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	for r := bufio.NewReaderSize(f, 4*oggMaxPage); ctx.Err() == nil; {
		b, err := r.Peek(oggMaxPage)
		if err != nil && !errors.Is(err, io.EOF) {
			return damaged, err
		}
		if len(b) < oggHeaderSize {
			return damaged, nil
		}
		var page []byte
		if string(b[:len(oggMagic)]) == oggMagic {
			page = oggPage(b)
		}
		_, _ = r.Discard(max(len(page), 1)) // the bytes are buffered
		if page == nil {
			damaged = true
			continue
		}
		end, packets := fromTicks(binary.LittleEndian.Uint64(page[oggGranuleAt:]), opusRate), oggPackets(page)
		for i, packet := range packets {
			if end > 0 { // not a header
				each(end-time.Duration(len(packets)-i)*audioFrame, packet)
			}
		}
	}
	return damaged, context.Cause(ctx)
}
