package serve

import (
	"context"
	"time"

	"dragoman/bridge"
)

// budgets enforces config.Budget.
type budgets struct{ memory, activeRecordings, recordings, mails, cancellations, changes *bridge.Quota }

// accountsPerAddress is the number of accounts' hourly budgets that one address has.
const accountsPerAddress = 4

func startBudgets(_ context.Context, s *Server) error {
	s.budgets = budgets{
		memory: &bridge.Quota{
			Limit:   func() int { return int(s.currentConfig().Budget.Memory) },
			Refusal: "the rooms that one account or address has created use too much memory (budget.memory)",
		},
		activeRecordings: &bridge.Quota{
			Limit:   func() int { return s.currentConfig().Budget.ActiveRecordings },
			Refusal: "your account or address has too many unfinished recordings (budget.active_recordings)",
		},
		recordings: &bridge.Quota{
			Limit: func() int { return s.currentConfig().Budget.RecordingsPerHour }, Window: time.Hour, Shared: accountsPerAddress,
			Refusal: "your account or address has started too many recordings (budget.recordings_per_hour): try again later",
		},
		mails: &bridge.Quota{
			Limit: func() int { return s.currentConfig().Budget.MailsPerHour }, Window: time.Hour, Shared: accountsPerAddress,
			Refusal: "your account or address has sent too many mails (budget.mails_per_hour): try again later",
		},
		cancellations: &bridge.Quota{
			Limit: func() int { return s.currentConfig().Budget.CancellationsPerHour }, Window: time.Hour,
			Refusal: "your account has sent too many cancellations (budget.cancellations_per_hour)",
		},
		changes: &bridge.Quota{
			Limit: func() int { return s.currentConfig().Budget.ChangesPerHour }, Window: time.Hour, Shared: accountsPerAddress,
			Refusal: "your account or address has made too many changes (budget.changes_per_hour): try again later",
		},
	}
	export(s.metrics, budgetMetrics(), func() budgets { return s.budgets })
	return nil
}

func budgetMetrics() []metric[budgets] {
	type b = budgets
	return []metric[b]{
		newMetric(counter, "budget_memory_refused_total", "Rooms, commands and joins refused because of budget.memory.", func(s b) uint64 { return s.memory.Refused() }),
		newMetric(counter, "budget_active_recordings_refused_total", "Recordings refused because of budget.active_recordings.", func(s b) uint64 { return s.activeRecordings.Refused() }),
		newMetric(counter, "budget_recordings_refused_total", "Recordings refused because of budget.recordings_per_hour.", func(s b) uint64 { return s.recordings.Refused() }),
		newMetric(counter, "budget_mails_refused_total", "Requests whose mails were refused because of budget.mails_per_hour.", func(s b) uint64 { return s.mails.Refused() }),
		newMetric(counter, "budget_cancellations_refused_total", "Requests whose mails were refused because of budget.cancellations_per_hour.", func(s b) uint64 { return s.cancellations.Refused() }),
		newMetric(counter, "budget_changes_refused_total", "Requests refused because of budget.changes_per_hour.", func(s b) uint64 { return s.changes.Refused() }),
	}
}
