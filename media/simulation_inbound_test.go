//go:build !race

package media

import (
	"cmp"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/inbound"
	"dragoman/media/internal/codec"
	"dragoman/media/layer"
)

// simSocketBuffer is the payload that fits into a socket of Linux's default size, in bytes.
const simSocketBuffer = 110_000

// simOrigin is a LiveKit server that sends the simulation's cameras to a node. It slows no publisher.
type simOrigin struct {
	*simLink
	link       inbound.Link
	streams    []*simImport
	down, back simArrivals
	resumeAt   int64 // the end of the receiving node's pause
	buffered   int   // bytes in its socket
}

// simImport is both ends of a track.
type simImport struct {
	origin  *simOrigin
	track   *forward.Track
	down    *forward.Down
	stream  *inbound.Stream
	layer   *forward.Layer
	decoder *simConnection
	top     string // the wanted layer
}

func (s *simulation) addOrigin(link *simLink) *simOrigin {
	o := &simOrigin{simLink: link}
	time.Sleep(time.Millisecond) // in virtual time, the link's goroutine then runs between two steps
	for _, c := range s.cameras {
		o.addImport(c, bridge.Audio, c.audio)
		o.addImport(c, bridge.Video, c.encoders[len(c.encoders)-1].video)
	}
	time.Sleep(simStep - time.Millisecond) // virtual time
	s.onStep = o.step
	return o
}

func (o *simOrigin) addImport(c *simCamera, track bridge.Track, from *forward.Layer) {
	x := &simImport{origin: o, track: c.pub.tracks[track], top: from.RID}
	x.decoder = newSimConnection(&simViewer{simLink: o.simLink}, &peer{engine: o.sim.engine})
	x.layer = newServerLayer(x, from.Spec)
	x.stream = o.link.Add(inbound.Config{Audio: track == bridge.Audio, Budgeted: true, SendNACK: x.sendNACK, Changed: x.sendChoice})
	o.sim.Cleanup(x.stream.Close)
	cfg, description := forward.DownConfig{SSRC: simAudioSSRC, Sound: true, Writer: x}, inbound.Track{RoundTrip: o.roundTrip}
	if track == bridge.Video {
		cfg = forward.DownConfig{SSRC: simVideoSSRC, Repair: simRTXSSRC, Writer: x}
		for _, e := range c.encoders {
			description.Layers = append(description.Layers, forward.Offer{RID: e.video.RID, Bitrate: int(e.scale * c.top)})
		}
		if c.screen {
			description.Priority = layer.Screen
		} else if c.talks {
			description.Priority = layer.Speaker
		}
	}
	x.stream.SetTrack(description)
	x.down = forward.NewDown(cfg)
	x.down.SetFormats(codec.DefaultTypes())
	x.down.SetRepairs(codec.DefaultTypes(), false)
	x.down.SetLive(true)
	x.track.Add(x.down, o.sim.engine.now())
	o.streams = append(o.streams, x)
}

// request calls handle when a request has reached the server. Only signalling is reliable.
func (o *simOrigin) request(reliable bool, handle func(now int64)) {
	now := o.sim.engine.now()
	if reliable || !o.loses(now) && now >= o.resumeAt {
		at := max(now, o.dropoutEnd, o.resumeAt) + int64(o.roundTrip/2)
		o.back = append(o.back, simArrival{at, func() { handle(o.sim.engine.now()) }})
	}
}

func (x *simImport) sendNACK(seqs []uint16) {
	seqs = slices.Clone(seqs)
	x.origin.request(false, func(now int64) { x.down.Repeat(seqs, now, nil) })
}

func (x *simImport) sendChoice() {
	x.origin.request(true, func(now int64) {
		c := x.stream.Choice()
		x.down.SetTarget(cmp.Or(c.RID, x.top), c.Paused)
		x.track.Update(now)
	})
}

func (x *simImport) RequestKey(*forward.Layer)           { x.origin.request(false, x.down.WantKey) }
func (*simImport) Began(*forward.Source, *forward.Layer) {}

func (x *simImport) Write(p *forward.Packet) error {
	o, now := x.origin, x.origin.sim.engine.now()
	left, ok := o.enqueue(p.Size()+simHeaders, now)
	if !ok || o.loses(now) {
		return nil
	}
	at := o.propagate(left)
	o.buffered += p.Size()
	if at >= o.resumeAt {
		o.buffered = 0
	}
	if o.buffered <= simSocketBuffer {
		h := forward.Header{Marker: p.Marker, Seq: p.Seq, TS: p.TS, SSRC: p.SSRC, Payload: slices.Concat(p.Head, p.Body)}
		o.down = append(o.down, simArrival{at, func() { x.receive(&h, forward.SendTime(now)) }})
	}
	return nil
}

func (x *simImport) receive(h *forward.Header, sent uint32) {
	p := inbound.Packet{Seq: h.Seq, Size: forward.HeaderSize + len(h.Payload), Marker: h.Marker}
	p.SendTime = []byte{byte(sent >> 16), byte(sent >> 8), byte(sent)}
	if h.SSRC != simRTXSSRC {
		x.stream.Receive(p)
	} else if !h.UnwrapRTX(0, simVideoSSRC) || !x.stream.ReceiveRepair(p, h.Seq) {
		return
	}
	now := x.origin.sim.engine.now()
	x.layer.Push(h, forward.Arrival{At: now})
	x.decoder.play(h, x.layer.Codec, now)
}

func (o *simOrigin) step(now int64) {
	o.back.deliver(now)
	if now >= o.resumeAt {
		o.down.deliver(now)
	}
	if !isEvery(tick, now) {
		return
	}
	for _, x := range o.streams {
		x.down.Tick(now)
		if now >= o.resumeAt {
			x.stream.RequestRepairs(x.layer.Tick(o.sim.tickAt, nil))
		}
	}
}
