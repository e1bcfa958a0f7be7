package livekit

import (
	"log/slog"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

// Speak simulates LiveKit reporting the given active speakers.
func (f *Federation) Speak(room bridge.RoomID, server string, who ...string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.rooms[room]
	r.post(func() { r.peerings[server].reportSpeakers(who) })
}

// quietLog returns a logger that discards its output.
func quietLog() *slog.Logger { return slog.New(slog.DiscardHandler) }

// The notices that tests expect.
var (
	NoticeRefused    = catalog.English().Text(noticeRefused)
	NoticeGap        = catalog.English().Text(noticeGap)
	NoticeDeleted    = catalog.English().Text(noticeDeleted)
	NoticeForceMuted = catalog.English().Text(noticeForceMuted)
)
