package store

import (
	"context"
	"database/sql/driver"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

// slowConnect is the time after which the first host of an attempt counts as unresponsive.
const slowConnect = time.Second

// hostRotation connects to the hosts of a URL, and starts with another one after a slow attempt. pgx always starts with
// the first, so every connection would wait for a former primary that has lost power.
type hostRotation struct {
	orders []driver.Connector // one for each host, which it tries first
	turn   atomic.Uint64
}

func newHostRotation(cfg pgx.ConnConfig) *hostRotation {
	r := &hostRotation{}
	all := append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...)
	for i, first := range all {
		if i > 0 && first.Host == all[i-1].Host && first.Port == all[i-1].Port {
			continue // sslmode=prefer lists each host again without TLS
		}
		cfg.Host, cfg.Port, cfg.TLSConfig = first.Host, first.Port, first.TLSConfig
		cfg.Fallbacks = slices.Concat(all[i+1:], all[:i])
		r.orders = append(r.orders, stdlib.GetConnector(cfg))
	}
	return r
}

// Connect implements driver.Connector.
func (r *hostRotation) Connect(ctx context.Context) (driver.Conn, error) {
	turn := r.turn.Load()
	defer time.AfterFunc(slowConnect, func() { r.turn.CompareAndSwap(turn, turn+1) }).Stop()
	return r.orders[turn%uint64(len(r.orders))].Connect(ctx)
}

// Driver implements driver.Connector.
func (r *hostRotation) Driver() driver.Driver { return r.orders[0].Driver() }
