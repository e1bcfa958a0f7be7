package config

// Budget is the share of this node that one account or one IP address may use. IPv6 addresses are grouped by /64.
type Budget struct {
	// Memory of the rooms that one account or address has created: their chat, documents and past participants. The
	// rooms of the operator and of LiveKit applications do not count. 0: no limit.
	Memory Size
	// Recordings of one account or address that are being captured, composed or uploaded. Keep it below
	// recorder.max_active. 0: no limit.
	ActiveRecordings int
	// Recordings that one account may start per hour. An address may start four times as many. 0: no limit.
	RecordingsPerHour int
	// Mails that one account may cause per hour, without cancellations. An address may cause four times as many. 0: no limit.
	MailsPerHour int
	// Mails about cancelled meetings and withdrawn invitations per account and hour. It only keeps an account from sending bulk
	// mail as cancellations. 0: no limit.
	CancellationsPerHour int
	// Rooms, meetings and links that one account may create on the lobby's home page per hour. An address has four times as many.
	// An account may also sign in this often. 0: no limit.
	ChangesPerHour int
}

func defaultBudget() Budget {
	return Budget{Memory: 64 << 20, ActiveRecordings: 32, RecordingsPerHour: 100, MailsPerHour: 3000, CancellationsPerHour: 10_000, ChangesPerHour: 500}
}

func (b Budget) check(p *Problems) {
	p.notNegative("budget.active_recordings", int64(b.ActiveRecordings))
	p.notNegative("budget.recordings_per_hour", int64(b.RecordingsPerHour))
	p.notNegative("budget.mails_per_hour", int64(b.MailsPerHour))
	p.notNegative("budget.cancellations_per_hour", int64(b.CancellationsPerHour))
	p.notNegative("budget.changes_per_hour", int64(b.ChangesPerHour))
}
