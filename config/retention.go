package config

import "time"

// Retention is the age at which data is deleted, such as 90d or 12h. All nodes of a cluster need the same values.
type Retention struct {
	// Age at which chat messages are deleted from the store and from running rooms. At least 1h. 0: never.
	Chat time.Duration
	// Time after its end, and its last change, at which a scheduled meeting is deleted with its room, invitations
	// and chat. At least 1h. 0: never.
	Meetings time.Duration
	// Age at which complete transcripts in transcripts.dir are deleted. At least 1h. 0: never.
	Transcripts time.Duration
}

func (r Retention) check(p *Problems) {
	checkAge(p, "retention.chat", r.Chat)
	checkAge(p, "retention.meetings", r.Meetings)
	checkAge(p, "retention.transcripts", r.Transcripts)
}

func checkAge(p *Problems, key string, age time.Duration) {
	if age != 0 && age < time.Hour {
		p.addf(key, "is less than 1h: m means minutes; write days as 90d")
	}
}
