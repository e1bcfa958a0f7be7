package livekit

import (
	"log/slog"

	"dragoman/bridge"
)

// Whispers returns the number of received messages that may still turn out to be private.
func (f *Federation) Whispers() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := make(chan int, 1)
	for _, r := range f.rooms {
		r.post(func() { n <- len(r.whispers) })
		return <-n
	}
	return 0
}

// Speak simulates LiveKit reporting the given active speakers.
func (f *Federation) Speak(room bridge.RoomID, server string, who ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.rooms[room]
	r.post(func() { r.peerings[server].reportSpeakers(who) })
}

// quietLog returns a logger that discards its output.
func quietLog() *slog.Logger { return slog.New(slog.DiscardHandler) }
