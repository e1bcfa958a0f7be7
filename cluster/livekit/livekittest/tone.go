package livekittest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"
	"github.com/thesyncim/gopus"
)

// PublishTone publishes a further audio track with a sine tone in Opus. hz must be a multiple of 50.
func PublishTone(t testing.TB, c *Client, src livekit.TrackSource, hz float64) *lksdk.LocalTrackPublication {
	t.Helper()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	encoder, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: 48000, Channels: 1, Application: gopus.ApplicationAudio})
	must(err)
	source := &tone{encoder: encoder, test: t.Context()}
	for i := range source.frame {
		source.frame[i] = float32(0.2 * math.Sin(2*math.Pi*hz*float64(i)/48000))
	}
	track, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2})
	must(err)
	must(track.StartWrite(source, nil))
	pub, err := c.Room.LocalParticipant.PublishTrack(track, &lksdk.TrackPublicationOptions{Source: src})
	must(err)
	return pub
}

// tone implements lksdk.AudioSampleProvider.
type tone struct {
	lksdk.BaseSampleProvider
	test    context.Context
	encoder *gopus.Encoder
	frame   [960]float32
}

func (s *tone) NextSample(ctx context.Context) (media.Sample, error) {
	if ctx.Err() != nil || s.test.Err() != nil {
		return media.Sample{}, io.EOF
	}
	packet, err := s.encoder.EncodeFloat32(s.frame[:])
	return media.Sample{Data: bytes.Clone(packet), Duration: 20 * time.Millisecond}, err
}

func (*tone) CurrentAudioLevel() uint8 { return 17 }
