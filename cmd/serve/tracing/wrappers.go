package tracing

import (
	"context"
	"strings"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"dragoman/bridge"
)

// participantRef links a join to the peer connections that follow it.
type participantRef struct {
	room        bridge.RoomID
	participant bridge.ParticipantID
}

// Host wraps h to record its joins.
func (t *Tracer) Host(h bridge.Host) bridge.Host {
	if t == nil {
		return h
	}
	return tracedHost{h, t}
}

// tracedHost records a span for each join.
type tracedHost struct {
	bridge.Host
	tracer *Tracer
}

// Join implements bridge.Host.
func (h tracedHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if req.Kind == bridge.Service { // the server's own observers
		return h.Host.Join(ctx, req)
	}
	ctx, span := h.tracer.spans.Start(ctx, "join", trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
		roomKey.String(strings.ToValidUTF8(string(req.Room), "?")), // protobuf would refuse the whole batch
		attribute.String("dragoman.dialect", req.Dialect),
	))
	session, err := h.Host.Join(ctx, req)
	if err == nil {
		at := &session.At
		span.SetAttributes(participantKey.String(at.Self.ID.String()), attribute.Bool("dragoman.waiting", at.Waiting))
		h.tracer.joins.Add(participantRef{at.Room.ID, at.Self.ID}, span.SpanContext())
	}
	endSpan(span, err)
	return session, err
}

// Media wraps m to record its negotiations.
func (t *Tracer) Media(m bridge.Media) bridge.Media {
	if t == nil {
		return m
	}
	return tracedMedia{m, t}
}

// tracedMedia records a span for each peer connection, from its creation until DTLS is up.
// Packets do not pass through it.
type tracedMedia struct {
	bridge.Media
	tracer *Tracer
}

// NewPeer implements bridge.Media.
func (m tracedMedia) NewPeer(ctx context.Context, cfg bridge.PeerConfig) (bridge.Peer, error) {
	join, _ := m.tracer.joins.Get(participantRef{cfg.Room, cfg.Owner})
	ctx, span := m.tracer.spans.Start(trace.ContextWithSpanContext(ctx, join), "negotiation", trace.WithAttributes(
		roomKey.String(string(cfg.Room)), participantKey.String(cfg.Owner.String()), attribute.String("dragoman.peer", cfg.ID.String()),
	))
	p, notify := &tracedPeer{tracer: m.tracer, span: span}, cfg.Notify
	cfg.Notify = func(e bridge.Event) {
		if changed, ok := e.(bridge.PeerChanged); ok {
			p.changed(changed.State)
		}
		notify(e)
	}
	var err error
	if p.Peer, err = m.Media.NewPeer(ctx, cfg); err != nil {
		p.finish("failed", err)
		return nil, err
	}
	return p, nil
}

// tracedPeer records each step of offer and answer, renegotiations included.
type tracedPeer struct {
	bridge.Peer
	tracer   *Tracer
	span     trace.Span
	finished sync.Once
}

func (p *tracedPeer) changed(state bridge.PeerState) {
	switch state {
	case bridge.PeerConnected:
		p.finish("connected", nil)
	case bridge.PeerFailed:
		p.finish("failed", &bridge.Error{Code: bridge.Unavailable})
	}
}

func (p *tracedPeer) finish(outcome string, err error) {
	p.finished.Do(func() {
		p.span.SetAttributes(attribute.String("dragoman.outcome", outcome))
		endSpan(p.span, err)
	})
}

func (p *tracedPeer) step(ctx context.Context, name string, do func(context.Context) (bridge.SDP, error)) (bridge.SDP, error) {
	ctx, span := p.tracer.spans.Start(trace.ContextWithSpan(ctx, p.span), name)
	sdp, err := do(ctx)
	endSpan(span, err)
	return sdp, err
}

// Offer implements bridge.Peer.
func (p *tracedPeer) Offer(ctx context.Context) (bridge.SDP, error) {
	return p.step(ctx, "offer", p.Peer.Offer)
}

// Answer implements bridge.Peer.
func (p *tracedPeer) Answer(ctx context.Context, offer bridge.SDP) (bridge.SDP, error) {
	return p.step(ctx, "answer", func(ctx context.Context) (bridge.SDP, error) { return p.Peer.Answer(ctx, offer) })
}

// Accept implements bridge.Peer.
func (p *tracedPeer) Accept(ctx context.Context, answer bridge.SDP) error {
	_, err := p.step(ctx, "accept", func(ctx context.Context) (bridge.SDP, error) { return "", p.Peer.Accept(ctx, answer) })
	return err
}

// Restart implements bridge.Peer.
func (p *tracedPeer) Restart(ctx context.Context) (bridge.SDP, error) {
	return p.step(ctx, "restart", p.Peer.Restart)
}

// Close implements bridge.Peer.
func (p *tracedPeer) Close() error {
	p.finish("closed", nil)
	return p.Peer.Close()
}
