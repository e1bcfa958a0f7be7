-- The nodes that have the store open. Each renews its row.
CREATE TABLE open_nodes (
	id      TEXT PRIMARY KEY,
	name    TEXT NOT NULL,
	key_id  TEXT NOT NULL, -- identifies the node's store.key
	expires BIGINT NOT NULL
);

-- Locks between nodes.
CREATE TABLE leases (
	name    TEXT PRIMARY KEY,
	holder  TEXT NOT NULL,
	expires BIGINT NOT NULL
);

-- ACME accounts, certificates and pending challenges.
CREATE TABLE acme_files (
	name     TEXT PRIMARY KEY,
	value    TEXT NOT NULL, -- encrypted
	modified BIGINT NOT NULL
);

-- Recently erased accounts, whose chat messages running rooms must delete too.
CREATE TABLE erasures (
	account TEXT PRIMARY KEY,
	at      BIGINT NOT NULL
);

CREATE INDEX messages_at ON messages (at);
