//go:build long && !race && linux

package sites

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"

	"dragoman/media/synth"
)

// The publishers resemble Chromium without temporal layers. Bitrates are in bit/s.
const (
	cameraBitrate = 700_000 // of the top layer
	minBitrate    = 30_000
	audioBitrate  = 64_000 // the microphone's part of a REMB
	cameraFPS     = 15
	topLayer      = 2

	risePerSecond = 1.08 // towards a higher REMB
	fallPerSecond = 0.5
	startupTime   = 10 * time.Second // a new call probes, and reaches its REMB immediately
	keyFrameSize  = 5                // in frames
	keyFrameGap   = 300 * time.Millisecond
	pacerInterval = 10 * time.Millisecond
	pacingFactor  = 2.5

	speechLevel = 30 // in -dBov
	noiseLevel  = 54 // too quiet for speech, and too loud to be withheld
	silentLevel = 127
)

// publisher is a client that sends a camera, a microphone and one data message a second. It subscribes to nothing.
type publisher struct {
	source     uint32
	level      uint8
	room       *lksdk.Room
	microphone *lksdk.LocalTrack
	encoders   []*encoder // lowest layer first
	maxBitrate float64    // of all layers

	remb      atomic.Int64
	keyWanted atomic.Bool
	audio     series[time.Time] // send times, by packet number
	messages  series[time.Time] // send times, by message number

	// Used by sendMedia.
	bitrate float64
	keyAt   time.Time
}

// encoder produces and paces one layer.
type encoder struct {
	track      *lksdk.LocalTrack
	packetizer rtp.Packetizer
	random     *rand.Rand
	frame      synth.Frame // the previous one
	maxBitrate float64
	bitrate    float64 // 0: paused
	debt       int     // bytes by which a key frame has exceeded the bitrate
	credit     float64 // bytes that the pacer may send
	queue      []*rtp.Packet
}

func newEncoder(track *lksdk.LocalTrack, frame synth.Frame, maxBitrate float64) *encoder {
	return &encoder{
		track: track, frame: frame, maxBitrate: maxBitrate, random: rand.New(rand.NewPCG(uint64(frame.Source), 0)),
		packetizer: rtp.NewPacketizer(1150, 0, 0, &codecs.VP8Payloader{EnablePictureID: true}, rtp.NewRandomSequencer(), 90000),
	}
}

func (s *site) join(room, identity string, callback *lksdk.RoomCallback, subscribe bool) *lksdk.Room {
	info := lksdk.ConnectInfo{APIKey: apiKey, APISecret: apiSecret, RoomName: room, ParticipantIdentity: identity, ParticipantName: identity}
	joined, err := lksdk.ConnectToRoom(s.url, info, callback, lksdk.WithAutoSubscribe(subscribe),
		lksdk.WithDisableRegionDiscovery(), lksdk.WithDisableTURN(), lksdk.WithConnectTimeout(30*time.Second))
	check(s.t, err)
	s.t.Cleanup(joined.Disconnect)
	return joined
}

func (s *site) startPublisher(room string, source uint32, level uint8, bitrate float64, simulcast bool) *publisher {
	p := &publisher{source: source, level: level, room: s.join(room, fmt.Sprint("camera", source), nil, false)}
	p.remb.Store(math.MaxInt32)
	check(s.t, p.publishMicrophone())
	check(s.t, p.publishCamera(bitrate, simulcast))
	var senders sync.WaitGroup
	senders.Go(func() { p.sendMedia(s.t.Context()) })
	senders.Go(func() { p.sendMessages(s.t.Context()) })
	s.t.Cleanup(senders.Wait)
	return p
}

func (p *publisher) publishMicrophone() (err error) {
	p.microphone, err = lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2})
	if err != nil {
		return err
	}
	_, err = p.room.LocalParticipant.PublishTrack(p.microphone, &lksdk.TrackPublicationOptions{DisableDTX: true})
	return err
}

func (p *publisher) publishCamera(top float64, simulcast bool) (err error) {
	var tracks []*lksdk.LocalTrack
	for layer, bitrate := range []float64{top / 10, top / 3, top} {
		frame := synth.Frame{Source: p.source, Layer: uint8(layer), Width: 160 << layer, Height: 90 << layer}
		options := []lksdk.LocalTrackOptions{lksdk.WithRTCPHandler(p.handleRTCP)}
		if simulcast {
			options = append(options, lksdk.WithSimulcast("camera", &livekit.VideoLayer{
				Quality: livekit.VideoQuality(layer), Width: uint32(frame.Width), Height: uint32(frame.Height), Bitrate: uint32(bitrate),
			}))
		} else if layer != topLayer {
			continue
		}
		track, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8, ClockRate: 90000}, options...)
		if err != nil {
			return err
		}
		tracks = append(tracks, track)
		p.maxBitrate += bitrate
		p.encoders = append(p.encoders, newEncoder(track, frame, bitrate))
	}
	options := &lksdk.TrackPublicationOptions{VideoWidth: 160 << topLayer, VideoHeight: 90 << topLayer}
	if simulcast {
		_, err = p.room.LocalParticipant.PublishSimulcastTrack(tracks, options)
	} else {
		_, err = p.room.LocalParticipant.PublishTrack(tracks[0], options)
	}
	return err
}

func (p *publisher) handleRTCP(packet rtcp.Packet) {
	switch packet := packet.(type) {
	case *rtcp.PictureLossIndication, *rtcp.FullIntraRequest:
		p.keyWanted.Store(true)
	case *rtcp.ReceiverEstimatedMaximumBitrate:
		p.remb.Store(int64(packet.Bitrate))
	}
}

func (p *publisher) sendMessages(ctx context.Context) {
	tick := time.Tick(time.Second)
	for n := uint32(0); ctx.Err() == nil; n++ {
		payload, _ := binary.Append(nil, binary.BigEndian, packetID{n, p.source})
		p.messages.add(time.Now())
		p.room.LocalParticipant.PublishDataPacket(lksdk.UserData(payload), lksdk.WithDataPublishReliable(true))
		<-tick
	}
}

func (p *publisher) sendMedia(ctx context.Context) {
	start := time.Now()
	var packets, frames uint32
	var previous time.Duration
	for ctx.Err() == nil {
		<-time.After(time.Until(time.Now().Truncate(pacerInterval).Add(pacerInterval))) // common wake-ups save CPU time
		elapsed := time.Since(start)
		for ; time.Duration(packets)*synth.SoundGap <= elapsed; packets++ {
			p.sendAudio(packets)
		}
		for ; time.Duration(frames)*time.Second/cameraFPS <= elapsed; frames++ {
			p.followREMB(elapsed < startupTime)
			p.encodeLayers()
		}
		for _, e := range p.encoders {
			e.sendPackets(elapsed - previous)
		}
		previous = elapsed
	}
}

func (p *publisher) sendAudio(n uint32) {
	header := rtp.Header{Version: 2, SequenceNumber: uint16(n), Timestamp: 960 * n}
	level := p.level
	if level == speechLevel && n/100%2 == 1 { // LiveKit reports a speaker to a later subscriber only when its level changes
		level /= 3
	}
	p.audio.add(time.Now())
	p.microphone.WriteRTP(&rtp.Packet{Header: header, Payload: synth.Sound(p.source, n)}, &lksdk.SampleWriteOptions{AudioLevel: &level})
}

func (p *publisher) followREMB(immediately bool) {
	target := min(max(float64(p.remb.Load()-audioBitrate), minBitrate), p.maxBitrate)
	if !immediately {
		target = max(target, p.bitrate*math.Pow(fallPerSecond, 1.0/cameraFPS))
		target = min(target, p.bitrate*math.Pow(risePerSecond, 1.0/cameraFPS))
	}
	p.bitrate = target
}

// encodeLayers gives the bitrate to the lowest layers first. A key frame request affects all layers.
func (p *publisher) encodeLayers() {
	key := p.keyWanted.Load() && time.Since(p.keyAt) >= keyFrameGap
	if key {
		p.keyWanted.Store(false)
		p.keyAt = time.Now()
	}
	remaining := p.bitrate
	for i, e := range p.encoders {
		full := e.maxBitrate
		if i > 0 && remaining < full/2 {
			e.bitrate = 0
			e.packetizer.SkipSamples(90000 / cameraFPS)
			continue
		}
		resumes := e.bitrate == 0
		e.bitrate = min(remaining, full)
		remaining -= e.bitrate
		e.encodeFrame(key || resumes)
	}
}

func (e *encoder) encodeFrame(key bool) {
	size := int(e.bitrate / 8 / cameraFPS * (0.8 + 0.4*e.random.Float64()))
	if key {
		e.debt = (keyFrameSize - 1) * size
		size += e.debt
	} else {
		repaid := min(e.debt, size/3)
		e.debt -= repaid
		size -= repaid
	}
	e.queueFrame(key, size)
}

func (e *encoder) queueFrame(key bool, size int) {
	e.frame.Number++
	e.frame.Key = key
	e.frame.Sent = time.Now()
	e.queue = append(e.queue, e.packetizer.Packetize(e.frame.Append(nil, size), 90000/cameraFPS)...)
}

func (e *encoder) sendPackets(passed time.Duration) {
	e.credit = min(e.credit, 0) + pacingFactor*max(e.bitrate, minBitrate)/8*passed.Seconds()
	for len(e.queue) > 0 && e.credit > 0 {
		e.credit -= float64(len(e.queue[0].Payload))
		e.track.WriteRTP(e.queue[0], nil)
		e.queue = e.queue[1:]
	}
}
