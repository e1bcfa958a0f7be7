package livekit

import (
	"context"
	"time"

	"dragoman/bridge"
)

// host wraps the dialects' Host so that a join triggers a scan immediately.
type host struct {
	bridge.Host
	federation *Federation
}

// Host wraps next for use by dialects, so that the federation learns of joins on this node.
func (f *Federation) Host(next bridge.Host) bridge.Host {
	if len(f.servers) == 0 {
		return next
	}
	return host{Host: next, federation: f}
}

// Join implements bridge.Host.
func (h host) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	s, err := h.Host.Join(ctx, req)
	if err == nil && !req.Kind.Hidden() {
		h.federation.recordArrival(req.Room, s.At.Self.ID)
	}
	return s, err
}

// Resume implements bridge.Host.
func (h host) Resume(ctx context.Context, token bridge.ResumeToken) (*bridge.Session, error) {
	s, err := h.Host.Resume(ctx, token)
	if err == nil {
		signal(h.federation.wake)
	}
	return s, err
}

// arrival identifies a participant who has joined on this node.
type arrival struct {
	room bridge.RoomID
	who  bridge.ParticipantID
}

// maxArrivals limits the number of recorded arrivals.
const maxArrivals = 4096

// recordArrival records that a participant has joined on this node.
func (f *Federation) recordArrival(room bridge.RoomID, who bridge.ParticipantID) {
	f.mu.Lock()
	if len(f.arrivals) < maxArrivals {
		f.arrivals[arrival{room, who}] = time.Now()
	}
	f.mu.Unlock()
	signal(f.wake)
}

// joinedSince reports whether a participant has joined on this node after the given time.
func (f *Federation) joinedSince(room bridge.RoomID, who bridge.ParticipantID, at time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.arrivals[arrival{room, who}].After(at)
}
