package media

import (
	"errors"
	"net/netip"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/plain"
	"dragoman/media/mix"
)

// Receive implements bridge.Peer.
func (p *plainPeer) Receive(id bridge.PublicationID, src bridge.Source, _ ...string) error {
	return p.runLocked(func() error {
		switch {
		case id.IsZero() || id.Encrypted():
			return bridge.Errorf(bridge.BadRequest, "cannot receive: the publication ID is empty or end-to-end encrypted")
		case p.pub == nil:
			pub, err := p.engine.pubs.acquire(id, p.cfg.Owner)
			if err != nil {
				return err
			}
			p.pub, p.src = pub, src
			p.setMicrophone()
		case p.pub.id != id:
			return bridge.Errorf(bridge.TooMany, "a plain RTP peer receives only one stream")
		}
		p.input.receiver.attach(p.pub, p.engine.now())
		return nil
	})
}

// setMicrophone makes the caller compete with the room's other microphones. The lock is held.
func (p *plainPeer) setMicrophone() {
	if p.pub != nil && p.src == bridge.Camera {
		p.engine.pubs.setMicrophone(p.pub, p.cfg.Room)
	}
}

// dropReceive stops feeding the publication. The lock is held.
func (p *plainPeer) dropReceive() {
	if p.pub != nil {
		p.input.receiver.detach(p.pub, p.engine.now())
		p.engine.pubs.release(p.pub)
		p.pub = nil
	}
}

// Send implements bridge.Peer.
func (p *plainPeer) Send(id bridge.PublicationID, o bridge.SendOptions) error {
	return p.runLocked(func() error {
		s, known := p.sends[id]
		if !known && len(p.sends) >= maxMixed+p.cfg.MaxTracks {
			return bridge.Errorf(bridge.TooMany, "too many streams on one peer")
		}
		s.noAudio = o.NoAudio
		return p.setSend(id, s)
	})
}

// Prefer implements bridge.Peer.
func (p *plainPeer) Prefer(id bridge.PublicationID, w bridge.LayerWish) error {
	return p.runLocked(func() error {
		s, known := p.sends[id]
		if !known {
			return bridge.Errorf(bridge.NotFound, "the stream is not sent on this peer")
		}
		s.silent = w.Silent
		return p.setSend(id, s)
	})
}

// setSend stores a publication's state and applies it to the mix. The lock is held.
func (p *plainPeer) setSend(id bridge.PublicationID, s plainSend) error {
	p.sends[id] = s
	return p.listener.setHeard(id, !s.noAudio && !s.silent)
}

// Drop implements bridge.Peer.
func (p *plainPeer) Drop(id bridge.PublicationID) error {
	return p.runLocked(func() error {
		_, sent := p.sends[id]
		received := p.pub != nil && p.pub.id == id
		if !sent && !received {
			return bridge.Errorf(bridge.NotFound, "the stream is not on this peer")
		}
		if received {
			p.dropReceive()
		}
		delete(p.sends, id)
		return p.listener.setHeard(id, false)
	})
}

// ChangeRoom implements bridge.Peer.
func (p *plainPeer) ChangeRoom(room bridge.RoomID) {
	err := p.runLocked(func() error {
		p.cfg.Room = room
		p.setMicrophone()
		return p.updateState()
	})
	if err != nil && bridge.CodeOf(err) != bridge.Closed {
		p.log.Warn("cannot join the audio mixer", "error", err)
	}
}

// Usage implements bridge.Peer.
func (p *plainPeer) Usage() bridge.Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	var u bridge.Usage
	if p.pub != nil {
		u.Demand = map[bridge.PublicationID][2]bridge.Demand{p.pub.id: {{Subscribed: p.pub.tracks[bridge.Audio].Receivers() > 0}}}
	}
	return u
}

// counts returns the peer's counters.
func (p *plainPeer) counts() Stats {
	s, c := p.flow.counts(), p.conn.Stats()
	s.PacketsOut, s.BytesOut, s.Dropped.Failed = c.PacketsOut, c.BytesOut, c.Unsent
	return s
}

func (p *plainPeer) stats(withStreams func(bridge.RoomID) bool) PeerStats {
	c := p.counts()
	p.mu.Lock()
	defer p.mu.Unlock()
	s := PeerStats{ID: p.ID(), Room: p.cfg.Room, Owner: p.cfg.Owner, State: p.state, PacketsIn: c.PacketsIn, BytesIn: c.BytesIn}
	if p.state == bridge.PeerConnected {
		s.Path = "udp"
	}
	if !withStreams(s.Room) {
		return s
	}
	in := StreamStats{Publication: p.input.receiver.claimed()}
	for _, l := range *p.input.receiver.layers.Load() {
		in.Layers = append(in.Layers, l.Stats())
	}
	s.Receives, s.Sends = []StreamStats{in}, []StreamStats{{Sent: forward.DownStats{Packets: c.PacketsOut, Bytes: c.BytesOut}}}
	return s
}

// plainInput turns a caller's packets into an Opus track and events. It implements plain.Handler, so only the
// socket's goroutine uses its transcoder and sink.
type plainInput struct {
	flow        *flow
	receiver    *receiver
	sink        sink
	transcoder  mix.Transcoder
	onConnected func()
}

// plainSSRC identifies the transcoded stream within its flow.
const plainSSRC = 1

func (in *plainInput) init(f *flow, onConnected func()) {
	in.flow, in.receiver, in.onConnected = f, newReceiver(f, audio), onConnected
	r := &route{in: in.receiver, declared: []uint32{plainSSRC}}
	r.payloads[codec.Formats[codec.Opus].PT] = payload{ok: true, format: codec.Opus}
	in.receiver.route.Store(r)
	in.sink = sink{flow: f, ssrc: plainSSRC}
	in.sink.setRoute(r, "")
	in.transcoder.Write = in.forwardPacket
	f.setTracks([]*receiver{in.receiver}, nil)
}

// HandleAudio implements plain.Handler.
func (in *plainInput) HandleAudio(p mix.Packet, ssrc uint32, now time.Time) {
	in.transcoder.Muted = !in.receiver.source.Wanted()
	if !in.transcoder.Push(p, ssrc, now) {
		in.flow.stale.Add(1)
	}
}

func (in *plainInput) forwardPacket(p mix.Packet) {
	const headerSize = 12
	h := forward.Header{PT: codec.Formats[codec.Opus].PT, Seq: p.Seq, TS: p.Timestamp, SSRC: plainSSRC, Payload: p.Payload}
	in.sink.deliver(&h, forward.Arrival{At: in.flow.now(), Level: p.Level, HasLevel: true}, headerSize+len(p.Payload))
}

// HandleKey implements plain.Handler.
func (in *plainInput) HandleKey(key byte) {
	in.flow.events.post(bridge.PeerDTMF{Peer: in.flow.peerID, Key: bridge.Secret(rune(key))})
}

// HandleConnected implements plain.Handler.
func (in *plainInput) HandleConnected() { in.onConnected() }

// HandleRefused implements plain.Handler.
func (in *plainInput) HandleRefused(from netip.Addr) {
	in.flow.events.post(bridge.PeerRefused{Peer: in.flow.peerID, Addr: from})
}

// HandleRejected implements plain.Handler.
func (in *plainInput) HandleRejected(err error) {
	if errors.Is(err, plain.ErrUnexpected) {
		in.flow.unrouted.Add(1)
		return
	}
	in.flow.Rejected(err)
}
