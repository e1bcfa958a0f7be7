//go:build !race

package media

import (
	"fmt"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/bridge"
)

// addExportedCameras adds cameras of 700 kbit/s. The last one speaks.
func (s *simulation) addExportedCameras(n int, simulcast bool) {
	for i := range n {
		s.addCamera(browserSender(700_000, simulcast)).talks = i == n-1
	}
}

func (v *simServer) expectAudioAndVideo(camera int) {
	v.sim.Helper()
	if v.audioPart() < 0.98 || v.droppedPart() >= 0.05 || v.frameRates(camera)[0] < 12 {
		v.sim.Errorf("audio %.3f, dropped %.3f, frame rates %.1f", v.audioPart(), v.droppedPart(), v.frameRates(camera))
	}
}

func TestUplinkFitsNarrowLink(t *testing.T) {
	for _, c := range []struct {
		cameras            int
		simulcast, batches bool
	}{{1, false, false}, {1, true, true}, {3, false, true}, {3, true, false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			simulate(t, func(s *simulation) {
				s.addExportedCameras(c.cameras, c.simulcast)
				v := s.addServer(simLine{}, c.batches)
				v.measure(5 * time.Second)
				v.rate = 0.75 * v.bitrate()
				v.measure(15 * time.Second)
				v.measure(15 * time.Second)
				v.expectAudioAndVideo(c.cameras - 1)
				if _, budget := v.uplink.Status(); budget == 0 || float64(budget) > v.rate {
					s.Errorf("budget %d on a link of %.0f bit/s", budget, v.rate)
				}
				if camera := s.cameras[0]; c.simulcast && camera.bitrate < camera.top {
					s.Errorf("a simulcast camera was slowed to %.0f bit/s", camera.bitrate)
				}
				v.rate = 0
				v.measure(13 * time.Second)
				v.measure(2 * time.Second)
				if _, budget := v.uplink.Status(); !v.hasFullQuality() || budget != 0 {
					s.Errorf("15 s after the link has widened: budget %d, sent %.0f bit/s", budget, v.bitrate())
				}
			})
		})
	}
}

func TestUplinkRepairsRandomLoss(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addExportedCameras(1, false)
		s.addExportedCameras(1, true)
		v := s.addServer(simLine{loss: 0.02}, false)
		v.measure(2 * time.Second)
		v.measure(30 * time.Second)
		if v.audioPart() < 0.995 || v.audioRepairs > v.audioSent*3/100 || !v.hasFullQuality() {
			s.Errorf("%+v, frame rates %.1f", v.simServerCounts, v.frameRates(1))
		}
		if loss, budget := v.uplink.Status(); loss < 0.01 || loss > 0.03 || budget != 0 {
			s.Errorf("loss %.3f, budget %d", loss, budget)
		}
	})
}

func TestUplinkPrefersScreenAndSpeaker(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addExportedCameras(4, false)
		for _, c := range s.cameras {
			c.ignoresREMB = true
		}
		s.cameras[2].screen = true
		v := s.addServer(simLine{}, false)
		v.measure(3 * time.Second)
		v.rate = 2_300_000
		v.measure(15 * time.Second)
		v.measure(15 * time.Second)
		v.expectAudioAndVideo(2)
		v.expectAudioAndVideo(3)
		if fps := v.frameRates(1)[0]; fps == 0 || fps > 1 {
			s.Errorf("a silent participant has %.2f fps, want stills", fps)
		}
	})
}

// A server that batches its feedback reports on stills and probes only after further packets.
func TestUplinkWithoutRoomForVideo(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addExportedCameras(1, false)
		s.addViewer(simLine{})
		v := s.addServer(simLine{}, true)
		v.measure(3 * time.Second)
		v.rate = 180_000
		v.measure(20 * time.Second)
		v.measure(15 * time.Second)
		if c := s.cameras[0]; v.audioPart() < 0.98 || c.limit < c.top {
			s.Errorf("audio %.3f, the camera's limit %.0f bit/s", v.audioPart(), c.limit)
		}
		v.rate = 0
		v.measure(13 * time.Second)
		v.measure(2 * time.Second)
		v.expectAudioAndVideo(0)
		v.measure(35 * time.Second)
		if v.uplink.estimate != 0 {
			s.Errorf("an estimate of %d bit/s would limit later meetings", v.uplink.estimate)
		}
	})
}

func TestUplinkDoesNotRepairAudioIntoOverload(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addExportedCameras(3, false)
		v := s.addServer(simLine{rate: 130_000}, false)
		for _, p := range v.puppets {
			p.streams[1].outlet.Pause(true)
		}
		v.measure(3 * time.Second)
		v.measure(5 * time.Second)
		if v.audioRepairs > 0 {
			s.Errorf("%+v", v.simServerCounts)
		}
	})
}

func TestLimitedUplinkSpacesKeyFrameRequests(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addExportedCameras(1, false)
		v := s.addServer(simLine{}, false)
		countRequests := func() uint64 {
			before := s.cameras[0].video.Stats().KeyRequests
			for range 12 {
				v.puppets[0].streams[1].outlet.RequestKeyFrame()
				s.run(time.Second)
			}
			return s.cameras[0].video.Stats().KeyRequests - before
		}
		s.run(2 * time.Second)
		if n := countRequests(); n < 12 {
			s.Errorf("%d of 12 requests were forwarded on a wide link", n)
		}
		v.rate = 640_000
		s.run(15 * time.Second)
		if n := countRequests(); n == 0 || n > 4 {
			s.Errorf("%d of 12 requests were forwarded on a narrow link", n)
		}
	})
}

func TestUplinkSendsKeyFrameIfLiveKitCannotRepair(t *testing.T) {
	const short, long = 70 * time.Millisecond, 300 * time.Millisecond
	for name, c := range map[string]struct {
		first, missing, budget int // first is the size of an earlier NACK
		interval               time.Duration
		pli, dragoman, arrive  bool // arrive: the first retransmissions end the NACKs
		want                   uint64
	}{
		"small budget":    {missing: 89, budget: 3, interval: short, want: 1},
		"long round trip": {missing: 89, budget: 3, interval: long, want: 1},
		"viewer's PLI":    {missing: 89, budget: 3, interval: short, pli: true, want: 1},
		"full list":       {missing: 100, budget: 256, interval: short, arrive: true, want: 1},
		"growing loss":    {first: 40, missing: 100, budget: 256, interval: short, arrive: true, want: 1},
		"full queue":      {missing: 89, budget: 256, interval: short, want: 1},
		"repaired":        {missing: 89, budget: 256, interval: short, arrive: true},
		"small loss":      {missing: 20, interval: short},
		"Dragoman":        {missing: 100, budget: 3, interval: short, dragoman: true},
	} {
		simulate(t, func(s *simulation) {
			s.addExportedCameras(1, false)
			v := s.addServer(simLine{}, !c.dragoman)
			export, step := v.puppets[0].streams[1], s.onStep
			s.onStep = func(now int64) {
				step(now)
				v.uplink.repairs[bridge.Video].Allow(c.budget, 0)
			}
			for loss := range 2 {
				s.run(5 * time.Second)
				before := s.cameras[0].video.Stats().KeyRequests
				if c.first > 0 {
					export.puppet.conn.HandleRTCP(export.marshalNACK(c.first))
				}
				nack := export.marshalNACK(c.missing)
				for i := range 5 {
					if i == 0 || !c.arrive {
						export.puppet.conn.HandleRTCP(nack)
					}
					if c.pli && i == 1 {
						export.outlet.RequestKeyFrame()
					}
					s.run(c.interval)
				}
				s.run(200 * time.Millisecond)
				soon := s.cameras[0].video.Stats().KeyRequests - before
				s.run(2 * time.Second)
				if all := s.cameras[0].video.Stats().KeyRequests - before; soon != c.want || all != c.want {
					s.Errorf("%s, loss %d: %d key frame requests and %d later, want %d and 0", name, loss, soon, all-soon, c.want)
				}
			}
		})
	}
}

func TestUplinkLeavesThePublishersLossToItsLayer(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addExportedCameras(1, false)
		v := s.addServer(simLine{}, true)
		camera, export := s.cameras[0], v.puppets[0].streams[1]
		s.run(5 * time.Second)
		camera.seq += liveKitNACKCapacity
		for sent := export.lastSeq; export.lastSeq == sent; {
			s.run(simStep)
		}
		export.puppet.conn.HandleRTCP(export.marshalNACK(liveKitNACKCapacity))
		if export.outlet.stream.loss.checkAt.Load() != 0 {
			s.Error("the link prepares a key frame request for packets that it has not sent")
		}
	})
}

// marshalNACK requests the latest packets.
func (x *simExport) marshalNACK(missing int) []byte {
	seqs := make([]uint16, missing)
	for i := range seqs {
		seqs[i] = x.lastSeq - uint16(missing-i)
	}
	b, err := (&rtcp.TransportLayerNack{MediaSSRC: x.layer.SSRC, Nacks: rtcp.NackPairsFromSequenceNumbers(seqs)}).Marshal()
	if err != nil {
		x.puppet.server.sim.Fatal(err)
	}
	return b
}
