package serve

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/cluster"
)

const (
	heldCheckInterval = 5 * time.Second
	heldWarning       = `mail and webhooks from a restored or copied store are held; run "dragoman store queue release" to send them, or "dragoman store queue discard"`
)

// holdCopiedQueues keeps a node on a copy of a store from sending the original's mail and webhooks.
func holdCopiedQueues(ctx context.Context, s *Server) error {
	if err := s.db.HoldQueuesIfMoved(ctx); err != nil || !s.cfg.Cluster.Enabled() {
		return err
	}
	if queued, err := s.db.HasQueued(ctx); err != nil || !queued {
		return err
	}
	if copied, err := cluster.FindsOriginal(ctx, s.cfg.Cluster, s.network, s.listMembers); err != nil || !copied {
		return err
	}
	return s.db.HoldQueues(ctx)
}

// watchHeldQueues reports held mail and webhooks until there are none. It releases them when this node has replaced
// the original, as after a disaster.
func watchHeldQueues(ctx context.Context, s *Server) error {
	return s.runStoreStep(ctx, func() error { return startHeldWatch(ctx, s) })
}

func startHeldWatch(ctx context.Context, s *Server) error {
	held, err := s.db.Held(ctx)
	if err != nil {
		return err
	}
	if held.Total() == 0 {
		return s.db.RecordPublicURL(ctx, s.cfg.HTTP.PublicURL)
	}
	isOriginalURL := held.PublicURL == s.cfg.HTTP.PublicURL
	if held.PublicURL == "" {
		if isOriginalURL, err = s.db.HeldMailLinksTo(ctx, s.cfg.HTTP.PublicURL); err != nil {
			return err
		}
	}
	s.db.held.Store(int64(held.Total()))
	s.life.spawn(func(ctx context.Context) {
		warnings := rate.Sometimes{Interval: time.Hour}
		for delay := time.Duration(0); held.Total() > 0 && bridge.Sleep(ctx, delay); delay = heldCheckInterval {
			warnings.Do(func() { s.log.Warn(heldWarning, "mails", held.Mails, "webhooks", held.Webhooks, "rooms", held.Rooms) })
			if isOriginalURL && s.respondsAtPublicURL(ctx) && s.db.ReleaseHeld(ctx) == nil {
				s.log.Info("held mail and webhooks released: the original's public URL leads to this node")
			}
			if now, err := s.db.Held(ctx); err == nil { // the health check reports an unusable database
				held = now
			}
			s.db.held.Store(int64(held.Total()))
		}
		_ = s.db.RecordPublicURL(ctx, s.cfg.HTTP.PublicURL) // the next start repeats it
		if m, ok := s.mailer.(*notify.Mailer); ok {
			m.Poll()
		}
	})
	return nil
}

// respondsAtPublicURL reports whether a request to http.public_url arrives at this process.
func (e *env) respondsAtPublicURL(ctx context.Context) bool {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(e.cfg.HTTP.PublicURL, "/")+WhoamiPath, http.NoBody)
	if err != nil {
		return false
	}
	client := http.Client{Timeout: heldCheckInterval, Transport: &http.Transport{DialContext: e.network.Dial, DisableKeepAlives: true}}
	response, err := client.Do(q)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	var seen Whoami
	return json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&seen) == nil && seen.Node == e.process
}

func heldMetrics() []metric[int64] {
	return []metric[int64]{
		newMetric(gauge, "store_held_records", "Mails, webhook events and reports of ended meetings that a restored or copied store holds back.", func(n int64) int64 { return n }),
	}
}
