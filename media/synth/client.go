package synth

import (
	"crypto/rand"
	"encoding/binary"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/rtp/codecs"
	"github.com/pion/transport/v5"
	"github.com/pion/webrtc/v4"
)

// Config configures a synthetic client.
type Config struct {
	// Simulcast sends the camera in three layers, rids "q", "h" and "f".
	Simulcast bool
	// Bitrate of the camera's best layer, default 150 kbit/s.
	Bitrate int
	// Follow limits a single-layer camera to the last REMB, minus the audio bitrate, as browsers do.
	Follow bool
	// FPS is the camera's frame rate. The default is only 15, because many clients share a test's processors.
	FPS int
	// Departures limits the measured latency to the network and the server: from when a frame's last packet leaves
	// a client with the same Departures until the kernel has received the whole frame (until it is read, except on
	// Linux). Audio latency is then measured too. If it is nil, latency runs from creating a frame to reading it.
	Departures *Departures
	// OnDelay, if set, receives each measured latency, from the goroutines of all tracks. kind is "audio" or "video".
	OnDelay func(kind string, d time.Duration)
	// OnAudio, if not nil, is called with the sender's Source for each synthetic audio packet that arrives. It must
	// not block.
	OnAudio func(source uint32)
	// Sparse sends a third of the audio packets, eight small frames a second unless FPS is set,
	// and half of the feedback. It is for tests that are not about media quality.
	Sparse bool
	// Idle sends no audio or video. The peers still negotiate their tracks, and receive.
	Idle bool
	// NACKGap is the interval between NACKs; 0 uses the feedback interval.
	NACKGap time.Duration
	// FewCodecs supports only Opus and VP8. Pion's cost per SDP is quadratic in the number of codecs.
	FewCodecs bool
	// Level is the loudness of the microphone in -dBov, default 30.
	Level uint8
	// Voice holds Opus packets of 20 ms that the microphone repeats instead of Sound, for a receiver that decodes them.
	Voice [][]byte
	// NoCandidates leaves candidates out of every description, as the clients of
	// dialects/ahoy/PROTOCOL.md 7.5 do.
	NoCandidates bool
	// Trickle sends candidates by Peer.OnCandidate and not in descriptions.
	Trickle bool
	// TCP connects by ICE-TCP only.
	TCP bool
	// Redundant accepts RED audio (RFC 2198).
	Redundant bool
	// NoLoopback uses neither local nor remote loopback candidates, like Firefox.
	NoLoopback bool
	// AllInterfaces uses every network interface, with IPv4 and IPv6. The default is IPv4 loopback only.
	AllInterfaces bool
	// Firewalled receives only from addresses to which the client has sent, as behind NAT. It can then connect only to
	// a candidate that the other side has advertised.
	Firewalled bool
	// Net opens the client's sockets; nil: the host's network. On Linux, Departures replaces its UDP sockets.
	Net transport.Net
	// Relay is a TURN server through which all connections go; zero: none.
	Relay webrtc.ICEServer
	// SRTP is the only protection profile that is offered; 0: Pion's own list.
	SRTP dtls.SRTPProtectionProfile
	// Munge edits every description before it is sent; see MungeSpreed.
	Munge func(text string) string
	// Codec of the video that is sent: webrtc.MimeTypeVP8, the default, or H264,
	// whose packets are counted on reception, but not checked.
	Codec string
	// Real, if set, supplies encoded media in place of synthetic frames, for tests that decode it.
	Real RealMedia
}

// RealMedia supplies a client's frames by their time since its start. It cannot respond to key frame requests.
type RealMedia interface {
	// Audio returns an Opus packet of 20 ms.
	Audio(at time.Duration) []byte
	// Video returns a VP8 frame, or nil for a synthetic one. layer is the simulcast layer from 0, or 3 for the screen.
	Video(layer int, at time.Duration) []byte
}

// A Client is a client's devices: a camera with a microphone, and a screen. Each
// of its peers is one PeerConnection; like in a browser, all send the same
// camera.
type Client struct {
	cfg    Config
	source uint32
	camera []*layer // lowest first
	screen *layer
	mic    *track

	silent, dark atomic.Bool
	allowed      atomic.Int64 // of the camera, in bit/s; 0: anything
	done         chan struct{}
	wg           sync.WaitGroup

	mu    sync.Mutex
	peers map[*Peer]bool
}

// layer is one video encoding.
type layer struct {
	*track
	index         uint8
	width, height int
	bitrate       atomic.Int64 // 0: paused
	number        uint32
	key           atomic.Bool // a key frame was requested
	payloader     codecs.VP8Payloader
}

const (
	loud       = 30
	audioBytes = 80
	audioRate  = (audioBytes + 40) * 8 * int(time.Second/SoundGap) // in bit/s, with headers of RTP, UDP and IP
	mtu        = 1100
)

// SoundGap is the time from one packet of a microphone to the next.
const SoundGap = 20 * time.Millisecond

// Sound returns the payload of audio packet n from the microphone source, which a Receiver can verify.
func Sound(source, n uint32) []byte {
	payload := make([]byte, audioBytes)
	payload[0] = 0x78 // Opus TOC: CELT, 20 ms, mono
	binary.BigEndian.PutUint32(payload[1:], n)
	binary.BigEndian.PutUint32(payload[5:], source)
	return payload
}

// sparseFPS is the default frame rate with Config.Sparse.
const sparseFPS = 8

// SoundStep returns n if only every nth audio packet is sent.
func (cfg Config) SoundStep() int {
	if !cfg.Sparse {
		return 1
	}
	return 3 * sparseFPS / min(cfg.WithDefaults().FPS, sparseFPS)
}

// WithDefaults returns cfg with defaults for its unset fields.
func (cfg Config) WithDefaults() Config {
	if cfg.FPS == 0 && cfg.Sparse {
		cfg.FPS = sparseFPS
	}
	if cfg.FPS == 0 {
		cfg.FPS = 15
	}
	if cfg.Bitrate == 0 && cfg.Sparse {
		cfg.Bitrate = 40_000
	}
	if cfg.Bitrate == 0 {
		cfg.Bitrate = 150_000
	}
	if cfg.Level == 0 {
		cfg.Level = loud
	}
	if cfg.Codec == "" {
		cfg.Codec = webrtc.MimeTypeVP8
	}
	return cfg
}

// NewClient starts a client's devices. Close ends them.
func NewClient(cfg Config) *Client {
	cfg = cfg.WithDefaults()
	var id [4]byte
	_, _ = rand.Read(id[:])
	c := &Client{cfg: cfg, source: binary.BigEndian.Uint32(id[:]), done: make(chan struct{}), peers: map[*Peer]bool{}}
	camera, screen := "camera-"+rand.Text()[:8], "screen-"+rand.Text()[:8]
	c.mic = newTrack(webrtc.RTPCodecTypeAudio, webrtc.MimeTypeOpus, camera, "mic", "")
	c.screen = c.layer(screen, "", 3, 1280, cfg.Bitrate)
	if cfg.Simulcast {
		for i, rid := range []string{"q", "h", "f"} {
			c.camera = append(c.camera, c.layer(camera, rid, uint8(i), 160<<i, cfg.Bitrate>>(2*(2-i))))
		}
	} else {
		c.camera = []*layer{c.layer(camera, "", 0, 640, cfg.Bitrate)}
	}
	if !cfg.Idle {
		c.wg.Go(c.record)
	}
	return c
}

func (c *Client) layer(stream, rid string, index uint8, width, bitrate int) *layer {
	l := &layer{
		track: newTrack(webrtc.RTPCodecTypeVideo, c.cfg.Codec, stream, "video", rid),
		index: index, width: width, height: width * 9 / 16,
		payloader: codecs.VP8Payloader{EnablePictureID: true},
	}
	l.bitrate.Store(int64(bitrate))
	return l
}

// Source is the number that all frames of this client's camera and screen carry.
func (c *Client) Source() uint32 { return c.source }

// Silence mutes the microphone without signalling it: packets have level 127 and three bytes.
func (c *Client) Silence(on bool) { c.silent.Store(on) }

// Dark stops the camera: no packets.
func (c *Client) Dark(on bool) { c.dark.Store(on) }

// Pause stops and starts one layer of a simulcast camera, as a browser does that
// runs out of bandwidth.
func (c *Client) Pause(rid string, on bool) {
	for _, l := range c.camera {
		if l.rid == rid {
			rate := 0
			if !on {
				rate = c.cfg.Bitrate >> (2 * (2 - int(l.index)))
			}
			l.bitrate.Store(int64(rate))
		}
	}
}

// Close closes the client's peers and ends its devices.
func (c *Client) Close() {
	c.mu.Lock()
	peers := c.peers
	c.peers = nil
	c.mu.Unlock()
	for p := range peers {
		_ = p.Close()
	}
	if peers != nil {
		close(c.done)
	}
	c.wg.Wait()
}

// record generates audio and video until the client is closed.
func (c *Client) record() {
	begin := time.Now()
	gap := time.Second / time.Duration(c.cfg.FPS)
	step := c.cfg.SoundStep()
	var sound, picture int
	next := time.NewTimer(0)
	defer next.Stop()
	for {
		select {
		case <-c.done:
			return
		case <-next.C:
		}
		if c.cfg.Sparse {
			// Yield, and do not catch up on lost time, so that an overloaded process gets fewer packets rather
			// than a growing backlog.
			runtime.Gosched()
		}
		passed := time.Since(begin)
		if c.cfg.Sparse {
			sound = max(sound, int(passed/SoundGap)/step*step)
			picture = max(picture, int(passed/gap))
		}
		for ; time.Duration(sound)*SoundGap <= passed; sound += step {
			c.sendAudio(uint32(sound))
		}
		for ; time.Duration(picture)*gap <= passed; picture++ {
			for _, l := range append(c.camera[:len(c.camera):len(c.camera)], c.screen) {
				if l == c.screen || !c.dark.Load() {
					c.sendFrame(l, picture)
				}
			}
		}
		next.Reset(time.Until(begin.Add(min(time.Duration(sound)*SoundGap, time.Duration(picture)*gap))))
	}
}

func (c *Client) sendAudio(n uint32) {
	if !c.mic.bound() {
		return
	}
	level, payload := c.cfg.Level, Sound(c.source, n)
	if v := c.cfg.Voice; len(v) > 0 {
		payload = v[int(n)%len(v)]
	}
	if c.silent.Load() {
		level, payload = 127, payload[:3]
	} else if c.cfg.Real != nil {
		payload = c.cfg.Real.Audio(time.Duration(n) * SoundGap)
	}
	c.mic.write(n*960, level, func() { c.cfg.Departures.record(c.source, soundLayer, n) }, payload)
}

func (c *Client) sendFrame(l *layer, picture int) {
	ts, rate := uint32(picture)*uint32(90000/c.cfg.FPS), int(l.bitrate.Load())
	if rate == 0 || !l.bound() {
		return
	}
	if most := int(c.allowed.Load()); most > 0 && l != c.screen {
		rate = min(rate, most)
	}
	f := Frame{
		Key: l.key.Swap(false) || l.number == 0, Width: l.width, Height: l.height,
		Source: c.source, Layer: l.index, Number: l.number, Sent: time.Now(),
	}
	l.number++
	size := rate / 8 / c.cfg.FPS
	if f.Key {
		size *= 3
	}
	frame := f.Append(nil, size)
	if c.cfg.Real != nil {
		if encoded := c.cfg.Real.Video(int(l.index), time.Duration(picture)*time.Second/time.Duration(c.cfg.FPS)); encoded != nil {
			frame = encoded
		}
	}
	last := func() { c.cfg.Departures.record(f.Source, f.Layer, f.Number) }
	if c.cfg.Codec == webrtc.MimeTypeH264 {
		l.write(ts, 0, last, packetizeH264(frame, f.Key)...)
		return
	}
	l.write(ts, 0, last, l.payloader.Payload(mtu, frame)...)
}

// packetizeH264 splits a frame into packets that look like H.264 IDR or non-IDR slices (RFC 6184, 5.6).
func packetizeH264(frame []byte, key bool) (all [][]byte) {
	const idr, other = 0x65, 0x41
	head := byte(other)
	if key {
		head = idr
	}
	for len(frame) > 0 {
		n := min(len(frame), mtu)
		all = append(all, append([]byte{head}, frame[:n]...))
		frame = frame[n:]
	}
	return all
}
