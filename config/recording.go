package config

import "dragoman/bridge"

// Recording is the signalling of this node's clients as transcripts, for "dragoman replay" and
// the dashboard. Secrets are hidden in them; names and chat are not. Media is never recorded.
type Recording struct {
	// Where transcripts are written. Empty: nothing can be recorded to files.
	Dir string
	// Dialects that are recorded from the start. The admin API and the dashboard switch recordings on and off.
	Dialects []string
	// Rooms that are recorded from the start.
	Rooms []string
	// A recording stops when one of its files would grow beyond this.
	FileSize Size
	// Recordings stop when the transcripts in dir would together grow beyond this. None is deleted.
	TotalSize Size
	// Recordings and live views of a client at the same time.
	Taps int
	// What each of them may hold in memory. One that falls further behind stops; no client waits for it.
	Buffer Size
	// The dashboard and the admin API show what one client says and is told, chat included, to keys that are not read-only. It is on in development mode.
	Live bool
	// With live: how much of the latest frames of every connection is kept in memory, so that the live view of a client begins with them. 0: it begins when it is opened.
	History Size
}

func (r Recording) check(p *Problems) {
	if r.Dir == "" && len(r.Dialects)+len(r.Rooms) > 0 {
		p.addf("recording.dir", "is missing: recording.dialects and recording.rooms need a folder to write to")
	}
	for _, name := range r.Rooms {
		if _, err := bridge.Normalize(name); err != nil {
			p.addf("recording.rooms", "%s", bridge.MessageOf(err))
		}
	}
	if n := len(r.Dialects) + len(r.Rooms); n > max(r.Taps, 0) {
		p.addf("recording.taps", "is less than the %d recordings in recording.dialects and recording.rooms", n)
	}
	p.positive("recording.file_size", int64(r.FileSize))
	p.positive("recording.total_size", int64(r.TotalSize))
	p.positive("recording.buffer", int64(r.Buffer))
	p.notNegative("recording.taps", int64(r.Taps))
	p.notNegative("recording.history", int64(r.History))
}
