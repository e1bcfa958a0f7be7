package config

import "dragoman/bridge"

// Transcripts is the capture of clients' signalling, for "dragoman replay" and the dashboard. A tap writes the
// transcripts of a dialect or a room. Secrets and chat texts are redacted; names are not.
type Transcripts struct {
	// Directory for transcript files. Empty: no files are written.
	Dir string
	// Dialects to tap from startup. The admin API and the dashboard can start and stop taps at run time.
	// Empty: none.
	Dialects []string
	// Rooms to tap from startup. Empty: none.
	Rooms []string
	// Maximum size of one transcript file. A tap stops when one of its files reaches it. It also limits the memory
	// in which each node holds the meeting of a tapped room. Must be positive.
	FileSize Size
	// Maximum total size of the transcripts in dir. Taps stop when it is reached; only
	// retention.transcripts deletes files. Must be positive.
	TotalSize Size
	// Maximum number of concurrent taps and live views. 0: none is allowed.
	Taps int
	// Memory buffer of each tap or live view. One that overflows its buffer stops, so that clients are never
	// delayed. Must be positive.
	Buffer Size
	// Enable live views of one client's signalling in the dashboard and the admin API. Read-only
	// keys cannot open them. Enabled in development mode.
	Live bool
	// Size of the recent frames buffered for each connection if live is enabled. A live view starts with these
	// frames. 0: it shows only new frames.
	History Size
	// Show chat texts, including private messages, in transcripts and live views. If false, placeholders replace them.
	VerbatimChat bool
}

func (t Transcripts) check(p *Problems) {
	if t.Dir == "" && len(t.Dialects)+len(t.Rooms) > 0 {
		p.addf("transcripts.dir", "is missing: transcripts.dialects and transcripts.rooms need a directory to write to")
	}
	for _, name := range t.Rooms {
		if _, err := bridge.Normalize(name); err != nil {
			p.addf("transcripts.rooms", "%s", bridge.MessageOf(err))
		}
	}
	if n := len(t.Dialects) + len(t.Rooms); n > max(t.Taps, 0) {
		p.addf("transcripts.taps", "is less than the %d taps in transcripts.dialects and transcripts.rooms", n)
	}
	p.positive("transcripts.file_size", int64(t.FileSize))
	p.positive("transcripts.total_size", int64(t.TotalSize))
	p.positive("transcripts.buffer", int64(t.Buffer))
	p.notNegative("transcripts.taps", int64(t.Taps))
	p.notNegative("transcripts.history", int64(t.History))
}
