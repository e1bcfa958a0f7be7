package serve

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/config"
)

const (
	erasureInterval = 5 * time.Second // between checks for new erasures
	// erasureSettleTime is how long the rooms are pruned again after an erasure, because its sessions end later.
	erasureSettleTime = 2 * time.Minute
	expiryInterval    = 10 * time.Minute
)

// retention deletes old data, and applies erasures to the running rooms. Every node runs it, because rooms and
// transcripts are local.
type retention struct {
	s                                  *Server
	chat, meetings, transcripts, calls atomic.Int64 // deleted so far

	// The state of the last pass.
	at       time.Time
	applied  config.Retention
	erased   persist.Erasures
	erasedAt time.Time // when erased last changed

	callsDue time.Time      // of the next pass over the call history
	history  config.History // that the last pass has applied
}

func startRetention(_ context.Context, s *Server) error {
	r := &retention{s: s}
	export(s.metrics, retentionMetrics(), func() *retention { return r })
	s.life.spawn(func(ctx context.Context) {
		for r.run(ctx); bridge.Sleep(ctx, erasureInterval); {
			r.run(ctx)
		}
	})
	return nil
}

// run starts a pass if one is due, or if the configuration or the erasures have changed.
func (r *retention) run(ctx context.Context) {
	defer r.expireCalls(ctx) // erasures are more urgent
	erased, err := r.s.db.Erasures(ctx)
	if err != nil {
		erased = r.erased // the health check reports an unusable database
	}
	ages := r.s.currentConfig().Retention
	if !maps.Equal(erased, r.erased) {
		r.erasedAt = time.Now()
		if m, ok := r.s.mailer.(*notify.Mailer); ok {
			m.Poll() // an erasure queues cancellations
		}
	} else if time.Since(r.at) < expiryInterval && ages == r.applied {
		if time.Since(r.erasedAt) < erasureSettleTime {
			_ = r.pruneRooms(ctx) // the next pass reports a lasting failure
		}
		return
	}
	r.at, r.applied, r.erased = time.Now(), ages, erased
	expire := func(age time.Duration, deleted *atomic.Int64, do func(context.Context, time.Time) (int64, error)) error {
		if age == 0 {
			return nil
		}
		n, err := do(ctx, time.Now().Add(-age))
		deleted.Add(n)
		return err
	}
	err = errors.Join(
		r.pruneRooms(ctx),
		r.s.db.ExpireGrants(ctx),
		r.s.db.ExpireMeetingChats(ctx),
		expire(ages.Chat, &r.chat, r.s.db.ExpireChat),
		expire(ages.Meetings, &r.meetings, r.s.db.ExpireMeetings),
		expire(ages.Transcripts, &r.transcripts, func(_ context.Context, before time.Time) (int64, error) { return r.s.taps.Expire(before) }),
	)
	r.logFailure(ctx, err)
}

// expireCalls deletes old records of the call history, and indexes those without search columns. A backlog is spread
// over consecutive runs.
func (r *retention) expireCalls(ctx context.Context) {
	cfg := r.s.currentConfig().History
	if cfg == r.history && time.Now().Before(r.callsDue) {
		return
	}
	n, err := r.s.db.ExpireCalls(ctx, cfg.Retention)
	r.calls.Add(n)
	indexed, indexErr := r.s.db.IndexCalls(ctx)
	if err = cmp.Or(err, indexErr); n < store.MaxExpiredCalls && indexed < store.MaxIndexedCalls {
		r.history, r.callsDue = cfg, time.Now().Add(expiryInterval)
	}
	r.logFailure(ctx, err)
}

func (r *retention) logFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !r.s.life.closing.Load() {
		r.s.log.Warn("deleting expired data failed; retrying in ten minutes", "err", err)
	}
}

// pruneRooms deletes expired messages, and the messages and names of erased persons, from the running rooms.
func (r *retention) pruneRooms(ctx context.Context) error {
	age, erased := r.applied.Chat, r.erased
	if age == 0 && len(erased) == 0 {
		return nil
	}
	drop := func(m bridge.Said) bool {
		expired := age > 0 && time.Since(m.At) > age
		return expired || len(erased) > 0 && m.At.Before(erased[persist.AccountOf(m.User)])
	}
	if r.s.node != nil {
		r.s.node.PruneMirroredChat(drop)
		r.s.node.AnonymizeMirroredDeparted(erased.Covers)
	}
	return errors.Join(r.s.rooms.PruneChat(ctx, drop), r.s.rooms.AnonymizeDeparted(ctx, erased.Covers))
}

func retentionMetrics() []metric[*retention] {
	type r = *retention
	return []metric[r]{
		newMetric(counter, "expired_messages_total", "Stored chat messages deleted because of retention.chat.", func(s r) int64 { return s.chat.Load() }),
		newMetric(counter, "expired_meetings_total", "Meetings deleted because of retention.meetings.", func(s r) int64 { return s.meetings.Load() }),
		newMetric(counter, "expired_call_records_total", "Records of the call history deleted because of history.retention.", func(s r) int64 { return s.calls.Load() }),
		newMetric(counter, "expired_transcripts_total", "Transcripts deleted because of retention.transcripts.", func(s r) int64 { return s.transcripts.Load() }),
	}
}
