package config

// Budget is the share of this node that one account or one IP address may use. IPv6 addresses are grouped by /64.
type Budget struct {
	// Memory of the rooms that one account or address has created: their chat, documents and past participants. The
	// operator's rooms do not count. 0: no limit.
	Memory Size
	// Recordings of one account or address that are being captured, composed or uploaded. Keep it below
	// recorder.max_active. 0: no limit.
	ActiveRecordings int
	// Recordings that one account may start per hour. An address may start four times as many. 0: no limit.
	RecordingsPerHour int
	// Mails that one account may cause per hour. An address may cause four times as many. 0: no limit.
	MailsPerHour int
	// Sign-ins and changes on the lobby's home page per account and hour. An address has four times as many. 0: no limit.
	ChangesPerHour int
}

func defaultBudget() Budget {
	return Budget{Memory: 64 << 20, ActiveRecordings: 32, RecordingsPerHour: 100, MailsPerHour: 1000, ChangesPerHour: 500}
}

func (b Budget) check(p *Problems) {
	p.notNegative("budget.active_recordings", int64(b.ActiveRecordings))
	p.notNegative("budget.recordings_per_hour", int64(b.RecordingsPerHour))
	p.notNegative("budget.mails_per_hour", int64(b.MailsPerHour))
	p.notNegative("budget.changes_per_hour", int64(b.ChangesPerHour))
}
