package live

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"dragoman/media/ffmpeg"
)

// TryFFmpeg encodes a small, empty picture until both encoders have emitted a frame. It returns the forwarded video codecs
// for which the program has no software decoder.
func TryFFmpeg(ctx context.Context, program string) (undecodable []string, err error) {
	if err := tryEncoders(ctx, program); err != nil {
		return nil, err
	}
	list, err := ffmpeg.Command(ctx, program, "-decoders").Output()
	if err != nil {
		return nil, errors.Join(ctx.Err(), err)
	}
	return findUndecodable(string(list)), nil
}

func tryEncoders(ctx context.Context, program string) error {
	video, audio := make(chan struct{}), make(chan struct{})
	onVideo, onAudio := sync.OnceFunc(func() { close(video) }), sync.OnceFunc(func() { close(audio) })
	p, err := Start(Config{FFmpeg: program, Encoding: ffmpeg.Encoding{Width: 320, Height: 180}, Sink: func(f Frame) {
		if f.NALUs != nil {
			onVideo()
		} else {
			onAudio()
		}
	}})
	if err != nil {
		return err
	}
	defer func() { _ = p.Close() }() // a failure is returned below //nolint:errcheck // a failure is reported through Done
	for _, emitted := range []chan struct{}{video, audio} {
		select {
		case <-emitted:
		case <-p.Done():
			return p.Close()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// findUndecodable reads the output of "ffmpeg -decoders". The decoder named "av1" works only with hardware.
func findUndecodable(list string) (codecs []string) {
	var installed []string
	for line := range strings.Lines(list) {
		if fields := strings.Fields(line); len(fields) > 1 {
			installed = append(installed, fields[1])
		}
	}
	for _, c := range [][]string{{"H.264", "h264", "libopenh264"}, {"VP8", "vp8", "libvpx"}, {"VP9", "vp9", "libvpx-vp9"}, {"AV1", "libdav1d", "libaom-av1"}} {
		if !slices.Contains(installed, c[1]) && !slices.Contains(installed, c[2]) {
			codecs = append(codecs, c[0])
		}
	}
	return codecs
}
