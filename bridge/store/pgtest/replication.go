package pgtest

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// AwaitReplay waits until a standby has all that its primary has committed so far.
func (s *Server) AwaitReplay(ctx context.Context, primary *Server) error {
	var position string
	if err := primary.query(ctx, &position, `SELECT pg_current_wal_flush_lsn()::text`); err != nil {
		return err
	}
	return s.awaitTrue(ctx, `SELECT pg_last_wal_replay_lsn() >= $1::text::pg_lsn`, position)
}

// StopReplication disconnects a standby from its primary, so that it lacks all later commits.
func (s *Server) StopReplication(ctx context.Context) error {
	if err := s.exec(ctx, `ALTER SYSTEM SET primary_conninfo = ''`, `SELECT pg_reload_conf()`); err != nil {
		return err
	}
	return s.awaitTrue(ctx, `SELECT NOT EXISTS (SELECT FROM pg_stat_wal_receiver)`)
}

func (s *Server) awaitTrue(ctx context.Context, query string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for ; ; <-time.After(20 * time.Millisecond) {
		var holds bool
		if err := s.query(ctx, &holds, query, args...); err != nil || holds {
			return err
		}
	}
}

func (s *Server) query(ctx context.Context, result any, query string, args ...any) error {
	c, err := pgx.Connect(ctx, s.url("postgres"))
	if err != nil {
		return err
	}
	defer c.Close(ctx) //nolint:errcheck // the connection is no longer needed
	return c.QueryRow(ctx, query, args...).Scan(result)
}
