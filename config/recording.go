package config

import "dragoman/bridge"

// Recording is the recording of clients' signalling as transcripts, for "dragoman replay" and the dashboard.
// Secrets are redacted; names and chat are not. Media is never recorded.
type Recording struct {
	// Directory for transcript files. Empty: recording to files is disabled.
	Dir string
	// Dialects to record from startup. The admin API and the dashboard can start and stop recordings at run time.
	// Empty: none.
	Dialects []string
	// Rooms to record from startup. Empty: none.
	Rooms []string
	// Maximum size of one transcript file. A recording stops when one of its files reaches it. Must be positive.
	FileSize Size
	// Maximum total size of the transcripts in dir. Recordings stop when it is reached; only
	// retention.transcripts deletes files. Must be positive.
	TotalSize Size
	// Maximum number of concurrent recordings and live views. 0: none is allowed.
	Taps int
	// Memory buffer of each recording or live view. One that overflows its buffer stops, so that clients are never
	// delayed. Must be positive.
	Buffer Size
	// Enable live views of one client's signalling, including chat, in the dashboard and the admin API. Read-only
	// keys cannot open them. Enabled in development mode.
	Live bool
	// Size of the recent frames buffered for each connection if live is enabled. A live view starts with these
	// frames. 0: it shows only new frames.
	History Size
}

func (r Recording) check(p *Problems) {
	if r.Dir == "" && len(r.Dialects)+len(r.Rooms) > 0 {
		p.addf("recording.dir", "is missing: recording.dialects and recording.rooms need a directory to write to")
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
