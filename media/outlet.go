package media

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// OutletConfig configures an Outlet.
type OutletConfig struct {
	Publication bridge.PublicationID
	Track       bridge.Track
	RID         string        // the layer; empty without simulcast
	Room        bridge.RoomID // of the publication, for Demands
	// Selective passes on a microphone only while it is among the loudest of its room, as for a client. Otherwise the
	// outlet gets all audio, also from other nodes.
	Selective bool
	// Best follows the best simulcast layer that flows, in place of RID; see also Outlet.Fit.
	Best bool
	// Passive takes the video at the bitrate that the viewers need. Otherwise the outlet counts as a large audience
	// with unlimited bandwidth.
	Passive bool
	// JoinAV1 makes the spatial layers of an AV1 picture one frame, as for a client. Best implies it.
	JoinAV1 bool
	// Stream makes the outlet a part of an Uplink, and may be nil. Write then also gets retransmissions and padding.
	Stream *UplinkStream
	// Write receives each packet. It must not block on the network, call any Outlet method except RequestKeyFrame,
	// or retain its arguments. It may modify the header, but the payload is shared. level is the audio level (RFC
	// 6464). Errors are only counted.
	Write func(h *rtp.Header, payload []byte, level uint8, hasLevel bool) error
	// WriteTimed replaces Write for a consumer that needs each packet's codec and time. The same rules apply.
	// It also gets audio that is too late to be played.
	WriteTimed func(p *TimedPacket)
}

// TimedPacket is an RTP packet with its codec and its place on the node's clock.
type TimedPacket struct {
	Codec     string // "opus", "VP8", … (RFC 4855)
	Rate      int    // of the RTP clock, in Hz
	Seq       uint16
	Timestamp uint32
	Marker    bool
	Level     uint8 // RFC 6464
	HasLevel  bool
	Payload   []byte // empty for padding
	Arrived   time.Time
	// Sampled is the time of Timestamp according to the publisher's sender reports (RFC 3550, 6.4.1), plus the
	// shortest network delay. Until the first report it is derived from the arrival of the newest packet.
	Sampled time.Time
	// Outdated means that the audio has had a break since the last sender report, so that Sampled may be too early.
	Outdated bool

	format *codec.Format
}

// Outlet passes one layer of a publication to a function, starting at a key frame. Sequence numbers are rewritten
// and have gaps only for lost packets. If no local client publishes the layer, the outlet counts as demand for it.
// The function runs in the goroutine that received the packet. All methods are safe for concurrent use.
type Outlet struct {
	engine  *shared
	cfg     OutletConfig
	pub     *publication
	down    *forward.Down
	key     atomic.Bool            // a key frame is wanted
	paused  atomic.Bool            // set by Pause
	target  atomic.Pointer[string] // OutletConfig.RID, or the result of Fit
	end     func()
	onClose func(*Outlet)
	stream  *uplinkStream // nil without an Uplink

	targetMu sync.Mutex // orders the calls of down.SetTarget
	withheld bool       // the Uplink has no bandwidth for the layer; written with its mu and targetMu held
}

func newOutlet(e *shared, cfg OutletConfig, onClose func(*Outlet)) (*Outlet, error) {
	hasWriter := cfg.Write != nil || cfg.WriteTimed != nil && cfg.Stream == nil
	if !hasWriter || cfg.Publication.IsZero() || cfg.Track > bridge.Video {
		return nil, bridge.Errorf(bridge.BadRequest, "an outlet requires a publication, a valid track and a Write function")
	}
	pub, err := e.pubs.acquire(cfg.Publication, bridge.ParticipantID{})
	if err != nil {
		return nil, err
	}
	if cfg.Best {
		cfg.RID = ""
	}
	o := &Outlet{engine: e, cfg: cfg, pub: pub, onClose: onClose}
	o.createDown()
	o.target.Store(&cfg.RID)
	o.down.SetTarget(cfg.RID, false)
	o.down.SetSelective(cfg.Selective)
	if !cfg.Passive {
		o.down.SetAudience(forward.UnknownAudience())
	}
	o.end = sync.OnceFunc(o.close)
	if o.stream != nil {
		o.stream.Conn.link.addStream(o.stream)
	}
	o.down.SetLive(true)
	pub.tracks[cfg.Track].Add(o.down, e.now())
	return o, nil
}

func (o *Outlet) createDown() {
	cfg := forward.DownConfig{
		SSRC: rand.Uint32(), Rate: 90000, Exact: !o.cfg.Best, JoinAV1: o.cfg.JoinAV1, Writer: &outletWriter{write: o.cfg.Write},
	}
	if o.cfg.Track == bridge.Audio {
		cfg.Sound, cfg.Rate = true, 48000
	}
	if o.cfg.Stream != nil {
		o.stream = newUplinkStream(o, cfg)
		return
	}
	if o.cfg.WriteTimed != nil {
		cfg.Writer, cfg.Recordable = &timedWriter{outlet: o}, true
	}
	o.down = forward.NewDown(cfg)
	o.down.SetFormats(codec.DefaultTypes())
}

// RequestKeyFrame requests a key frame from the publisher at the engine's next tick. Requests from all subscribers
// are limited to two a second; an early one is deferred. It takes no lock and may be called from any goroutine.
func (o *Outlet) RequestKeyFrame() { o.key.Store(true) }

// Pause stops the output, or resumes it at a key frame with contiguous sequence numbers. A paused outlet creates
// no demand.
func (o *Outlet) Pause(on bool) {
	o.paused.Store(on)
	o.applyTarget()
}

// KeepBacklog sets whether Write gets the audio that the publisher's TCP connection has queued during an outage.
func (o *Outlet) KeepBacklog(on bool) { o.down.KeepBacklog(on) }

// Fit makes an outlet with Best follow the lowest layer that now fills a box without being enlarged. It returns that
// layer's RID, which is empty for the best one. A width of 0 selects the best.
func (o *Outlet) Fit(width, height int) (rid string) {
	if s := o.pub.tracks[o.cfg.Track].Source(); s != nil && width > 0 {
		rid = s.FindFilling(width, height)
	}
	o.target.Store(&rid)
	o.applyTarget()
	return rid
}

// selectLayer applies an Uplink's allocation.
func (o *Outlet) selectLayer(rid string, withheld bool) {
	o.targetMu.Lock()
	o.target.Store(&rid)
	o.withheld = withheld
	o.targetMu.Unlock()
	o.applyTarget()
}

func (o *Outlet) applyTarget() {
	o.targetMu.Lock()
	changed := o.down.SetTarget(*o.target.Load(), o.paused.Load() || o.withheld)
	o.targetMu.Unlock()
	if changed {
		o.pub.tracks[o.cfg.Track].Update(o.engine.now())
		o.engine.demand.signal()
	}
}

// tick sends paced packets and a pending key frame request.
func (o *Outlet) tick(now int64) {
	o.down.Tick(now)
	if o.stream != nil {
		o.stream.tick(now)
		return
	}
	if o.key.Load() && o.key.Swap(false) {
		o.down.WantKey(now)
	}
}

// Stats returns the outlet's counters.
func (o *Outlet) Stats() forward.DownStats { return o.down.Stats() }

// Close ends the outlet. Write is not called after Close returns. It is idempotent.
func (o *Outlet) Close() { o.end() }

func (o *Outlet) close() {
	o.down.SetLive(false) // final: nothing sets it live again
	if o.stream != nil {
		o.stream.Conn.link.removeStream(o.stream)
	}
	o.pub.tracks[o.cfg.Track].Remove(o.down)
	o.engine.pubs.release(o.pub)
	o.onClose(o)
	o.engine.demand.signal()
}

// outletWriter hands packets to a function. It implements forward.Writer, which is called
// with the lock of the Down held.
type outletWriter struct {
	write func(h *rtp.Header, payload []byte, level uint8, hasLevel bool) error
	h     rtp.Header
	buf   []byte
}

// Write implements forward.Writer.
func (w *outletWriter) Write(p *forward.Packet) error {
	w.h = rtp.Header{
		Version: 2, Marker: p.Marker, PayloadType: p.PT, SequenceNumber: p.Seq, Timestamp: p.TS, SSRC: p.SSRC,
		Padding: p.Padding > 0, PaddingSize: p.Padding,
		Extensions: w.h.Extensions[:0], // reuse the capacity, in case the callback adds extensions
	}
	payload := p.Body
	if len(p.Head) > 0 {
		w.buf = append(append(w.buf[:0], p.Head...), p.Body...)
		payload = w.buf
	}
	return w.write(&w.h, payload, p.Level, p.HasLevel)
}

// timedWriter is the forward.Writer for OutletConfig.WriteTimed.
type timedWriter struct {
	outlet *Outlet
	out    TimedPacket
	buf    []byte
}

// Write implements forward.Writer.
func (w *timedWriter) Write(p *forward.Packet) error {
	format, sampled, ok := w.outlet.down.Origin(p)
	if !ok {
		return nil
	}
	f, begin := &codec.Formats[format], w.outlet.engine.begin
	w.out = TimedPacket{
		format: f, Codec: f.Name, Rate: f.Rate, Seq: p.Seq, Timestamp: p.TS, Marker: p.Marker, Level: p.Level, HasLevel: p.HasLevel,
		Payload: p.Body, Arrived: begin.Add(time.Duration(p.At)), Sampled: begin.Add(time.Duration(sampled)),
		Outdated: w.outlet.down.IsOriginOutdated(),
	}
	if len(p.Head) > 0 {
		w.buf = append(append(w.buf[:0], p.Head...), p.Body...)
		w.out.Payload = w.buf
	}
	w.outlet.cfg.WriteTimed(&w.out)
	return nil
}
