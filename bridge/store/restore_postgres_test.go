//go:build smoke || long

package store_test

import (
	"testing"

	"dragoman/bridge/store"
)

// PostgreSQL refuses to delete from a published table that has no primary key.
func TestRestoreUnderLogicalReplication(t *testing.T) {
	to := newPostgresDatabase(t)
	exec(t, to, `CREATE PUBLICATION everything FOR ALL TABLES`)
	ok(t, restore(t, backUp(t, open(t, engines[0].url(t))), to, key, store.RestoreOptions{}))
}

// Building the index of a large table can take longer than the operator permits a statement.
func TestRestoreIgnoresStatementTimeout(t *testing.T) {
	to := newPostgresDatabase(t)
	exec(t, to, `CREATE FUNCTION refuse_timeout() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT current_setting('statement_timeout') = '0', 'the statement has a timeout'; END $$;
		DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET statement_timeout = 60000', current_database()); END $$;
		CREATE EVENT TRIGGER refuse_timeout ON ddl_command_start WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION refuse_timeout()`)
	ok(t, restore(t, backUp(t, open(t, engines[0].url(t))), to, key, store.RestoreOptions{}))
}
