//go:build long && !race

package live

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"
	"golang.org/x/time/rate"

	"dragoman/media/recorder/capture/capturetest"
)

type object = map[string]any

// mcuClient is an mcu session of NkMEDIA on plain Pion, which stores what it receives.
type mcuClient struct {
	site    *site
	id      string
	ws      *websocket.Conn
	pc      *webrtc.PeerConnection
	started time.Time // of the request
	packets atomic.Int64

	writing   sync.Mutex
	responses chan message

	mu      sync.Mutex
	ssrc    uint32
	codec   string
	width   int // of the latest VP8 key frame
	frames  []receivedFrame
	audio   []*rtp.Packet
	flashes []time.Time // when the camera has sent one
}

type receivedFrame struct {
	at   time.Time
	data []byte
	key  bool
}

// mcuOptions describes an mcuClient. Without clips, it receives only video.
type mcuOptions struct {
	name, layout string
	clips        *clips
	downlink     int // bit/s; 0: no limit
	onlyH264     bool
	discards     bool // it only counts packets after the first frame
}

func (p *process) joinMCU(o mcuOptions) *mcuClient {
	s := p.site
	s.Helper()
	c := &mcuClient{site: s, id: o.name}
	ws, response, err := websocket.DefaultDialer.DialContext(s.Context(), "ws://"+p.Ports.HTTP+"/nkmedia/", nil)
	s.check(err)
	s.check(response.Body.Close())
	c.ws, c.responses = ws, make(chan message, 1)
	go c.readMessages()
	c.call("core", "user", "login", object{"user": o.name, "pass": "s"})
	c.openPeer(o)
	offer := c.createOffer()
	c.started = time.Now()
	answer := c.call("media", "session", "create", object{
		"type": "mcu", "conf_id": room, "session_id": c.id, "subscribe": false, "layout": o.layout, "offer": object{"sdp": offer},
	})["answer"].(object)["sdp"].(string)
	s.check(c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
	return c
}

func (c *mcuClient) openPeer(o mcuOptions) {
	s := c.site
	var settings webrtc.SettingEngine
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetInterfaceFilter(func(name string) bool { return name == "lo" })
	settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	if o.downlink > 0 {
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		s.check(err)
		s.check(conn.SetReadBuffer(32 << 10))
		mux := webrtc.NewICEUDPMux(nil, shapedConn{conn, rate.NewLimiter(rate.Limit(o.downlink/8), 3000)})
		s.Cleanup(func() { s.check(mux.Close()) })
		settings.SetICEUDPMux(mux)
	}
	formats := &webrtc.MediaEngine{}
	opus := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2}
	video := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8, ClockRate: 90000}
	if o.onlyH264 {
		video.MimeType, video.SDPFmtpLine = webrtc.MimeTypeH264, "packetization-mode=1;profile-level-id=42e01f"
	}
	s.check(
		formats.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: opus, PayloadType: 111}, webrtc.RTPCodecTypeAudio),
		formats.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: video, PayloadType: 96}, webrtc.RTPCodecTypeVideo),
	)
	var err error
	c.pc, err = webrtc.NewAPI(webrtc.WithSettingEngine(settings), webrtc.WithMediaEngine(formats)).NewPeerConnection(webrtc.Configuration{})
	s.check(err)
	var sending sync.WaitGroup
	s.Cleanup(func() {
		sending.Wait()
		c.leave()
	})
	c.pc.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) { c.receive(track, o.discards) })
	if o.clips == nil {
		_, err = c.pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
		s.check(err)
		return
	}
	for i, clip := range []capturetest.Clip{o.clips.audio, o.clips.video} {
		track, err := webrtc.NewTrackLocalStaticSample([]webrtc.RTPCodecCapability{opus, video}[i], []string{"audio", "video"}[i], c.id)
		s.check(err)
		_, err = c.pc.AddTrack(track)
		s.check(err)
		sending.Go(func() { c.send(s.Context(), track, clip) })
	}
}

// shapedConn reads at a rate in bytes. The socket's buffer is the line's queue.
type shapedConn struct {
	net.PacketConn
	limit *rate.Limiter
}

func (c shapedConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := c.PacketConn.ReadFrom(b)
	if err == nil {
		err = c.limit.WaitN(context.Background(), n)
	}
	return n, from, err
}

func (c *mcuClient) leave() {
	_ = c.pc.GracefulClose() // the node may have ended the session
	if c.ws != nil {
		_ = c.ws.Close()
	}
}

// message is a frame of NkMEDIA.
type message struct {
	Result, Cmd string
	Tid         int
	Data        object
}

func (c *mcuClient) write(frame object) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.ws.WriteJSON(frame)
}

// readMessages responds to the server's requests until the connection ends.
func (c *mcuClient) readMessages() {
	defer close(c.responses)
	for {
		var m message
		switch err := c.ws.ReadJSON(&m); {
		case err != nil:
			return
		case m.Result != "":
			c.responses <- m
		case m.Cmd != "":
			_ = c.write(object{"result": "ok", "tid": m.Tid}) // the next read fails too
		}
	}
}

// call returns the data of a successful response.
func (c *mcuClient) call(class, subclass, cmd string, data object) object {
	c.site.Helper()
	c.site.check(c.write(object{"class": class, "subclass": subclass, "cmd": cmd, "tid": 1, "data": data}))
	m := <-c.responses
	if m.Result != "ok" {
		c.site.Fatalf("%s failed: %v", cmd, m.Data)
	}
	return m.Data
}

func (c *mcuClient) send(ctx context.Context, track *webrtc.TrackLocalStaticSample, clip capturetest.Clip) {
	// The clock is a little slow, so that the flashes meet all phases of the picture's frames.
	for at, tick := time.Duration(0), time.Tick(clip.Interval*1003/1000); ctx.Err() == nil; at += clip.Interval {
		<-tick
		if at%capturetest.Period == capturetest.SignalAt && track.Kind() == webrtc.RTPCodecTypeVideo {
			c.mu.Lock()
			c.flashes = append(c.flashes, time.Now())
			c.mu.Unlock()
		}
		_ = track.WriteSample(media.Sample{Data: clip.At(at), Duration: clip.Interval * 1003 / 1000}) // fails after leave
	}
}

func (c *mcuClient) receive(track *webrtc.TrackRemote, discards bool) {
	var depacketizer rtp.Depacketizer = &codecs.VP8Packet{}
	codec := "VP80"
	if track.Codec().MimeType == webrtc.MimeTypeH264 {
		codec, depacketizer = "H264", &codecs.H264Packet{}
	}
	var frame []byte
	for {
		packet, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		c.packets.Add(1)
		c.mu.Lock()
		if track.Kind() == webrtc.RTPCodecTypeAudio {
			c.audio = append(c.audio, packet)
		} else if part, err := depacketizer.Unmarshal(packet.Payload); err == nil && (!discards || len(c.frames) == 0) {
			if vp8, ok := depacketizer.(*codecs.VP8Packet); ok && vp8.S == 1 && len(part) >= 8 && part[0]&1 == 0 {
				c.width = int(binary.LittleEndian.Uint16(part[6:]))
			}
			if frame = append(frame, part...); packet.Marker {
				key := codec == "VP80" && frame[0]&1 == 0 || codec == "H264" && bytes.Contains(frame, []byte{0, 0, 1, 0x67})
				c.ssrc, c.codec, c.frames, frame = packet.SSRC, codec, append(c.frames, receivedFrame{time.Now(), frame, key}), nil
			}
		}
		c.mu.Unlock()
	}
}

func (c *mcuClient) awaitFirstFrame() (delay time.Duration) {
	c.site.Helper()
	c.site.await("the first frame", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.frames) > 0 {
			delay = c.frames[0].at.Sub(c.started)
		}
		return delay > 0
	})
	return delay
}

// observe returns the width of the latest VP8 key frame, and the number of frames in the last ten seconds.
func (c *mcuClient) observe() (width, frames int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.frames {
		if time.Since(f.at) < 10*time.Second {
			frames++
		}
	}
	return c.width, frames
}

// excerpt is a part of the received media. The times in its files are those of the arrival, from start on.
type excerpt struct {
	video, audio string
	start        time.Time
	frames       []receivedFrame
}

// record stores the media of a period, from its first key frame on.
func (c *mcuClient) record(period time.Duration) (e excerpt) {
	s := c.site
	c.awaitFirstFrame()
	c.mu.Lock()
	c.frames, c.audio = nil, nil
	request := &rtcp.PictureLossIndication{MediaSSRC: c.ssrc}
	c.mu.Unlock()
	s.await("a key frame", func() bool {
		s.check(c.pc.WriteRTCP([]rtcp.Packet{request}))
		c.mu.Lock()
		defer c.mu.Unlock()
		return slices.ContainsFunc(c.frames, func(f receivedFrame) bool { return f.key })
	})
	<-time.After(period) // the period that is observed
	c.mu.Lock()
	defer c.mu.Unlock()
	e.frames = c.frames[slices.IndexFunc(c.frames, func(f receivedFrame) bool { return f.key }):]
	e.start, e.video, e.audio = e.frames[0].at, filepath.Join(s.TempDir(), "video.ivf"), filepath.Join(s.TempDir(), "audio.ogg")
	ivf := []byte("DKIF\x00\x00\x20\x00" + c.codec)
	for _, field := range []uint32{1280 | 720<<16, 1e6, 1, 0, 0} {
		ivf = binary.LittleEndian.AppendUint32(ivf, field)
	}
	for _, f := range e.frames {
		ivf = binary.LittleEndian.AppendUint32(ivf, uint32(len(f.data)))
		ivf = append(binary.LittleEndian.AppendUint64(ivf, uint64(f.at.Sub(e.start).Microseconds())), f.data...)
	}
	ogg, err := oggwriter.New(e.audio, 48000, 2)
	s.check(err, os.WriteFile(e.video, ivf, 0o600))
	for _, packet := range c.audio {
		s.check(ogg.WriteRTP(packet))
	}
	s.check(ogg.Close())
	return e
}

// connectByWHIP connects an encoder or, without clips, a player.
func (p *process) connectByWHIP(path string, with *clips) *mcuClient {
	s := p.site
	c := &mcuClient{site: s, id: "the player", started: time.Now()}
	c.openPeer(mcuOptions{clips: with})
	response, err := http.Post("http://"+p.Ports.HTTP+path, "application/sdp", strings.NewReader(c.createOffer()))
	s.check(err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	s.check(err, c.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: string(answer)}))
	return c
}

func (c *mcuClient) createOffer() string {
	offer, err := c.pc.CreateOffer(nil)
	gathered := webrtc.GatheringCompletePromise(c.pc)
	c.site.check(err, c.pc.SetLocalDescription(offer))
	<-gathered
	return c.pc.LocalDescription().SDP
}
