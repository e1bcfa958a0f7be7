//go:build long && !race && linux

package sites

import (
	"sync"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/media/synth"
)

const (
	screenSource = 100
	cutPeriod    = 6 * cameraFPS // in frames
)

// screen holds the frame sizes of a shared screen, in bytes. A cut is a delta frame in each cutPeriod.
type screen struct{ key, delta, cut int }

// startPresenter starts a client that sends only a screen, and ignores REMB.
func (s *site) startPresenter(room string, sizes screen) {
	p := &publisher{room: s.join(room, "presenter", nil, false)}
	codec := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8, ClockRate: 90000}
	track, err := lksdk.NewLocalTrack(codec, lksdk.WithRTCPHandler(p.handleRTCP))
	check(s.t, err)
	options := &lksdk.TrackPublicationOptions{Source: livekit.TrackSource_SCREEN_SHARE, VideoWidth: 1280, VideoHeight: 720}
	_, err = p.room.LocalParticipant.PublishTrack(track, options)
	check(s.t, err)
	e := newEncoder(track, synth.Frame{Source: screenSource, Layer: topLayer, Width: 1280, Height: 720}, 0)
	e.bitrate = 2_500_000 // only for pacing
	var sender sync.WaitGroup
	sender.Go(func() {
		tick := time.Tick(time.Second / cameraFPS)
		for n := 0; s.t.Context().Err() == nil; n++ {
			key := p.keyWanted.Swap(false) || n == 0
			size := sizes.delta
			if key {
				size = sizes.key
			} else if n%cutPeriod == 0 {
				size = sizes.cut
			}
			e.queueFrame(key, size)
			e.sendPackets(time.Second / cameraFPS)
			<-tick
		}
	})
	s.t.Cleanup(sender.Wait)
}
