-- The rooms in the configuration of each running node of a cluster. Each node renews its row.
CREATE TABLE node_rooms (
	id           TEXT PRIMARY KEY, -- changes with body
	cluster_name TEXT NOT NULL,
	node         TEXT NOT NULL,
	name         TEXT NOT NULL,
	body         TEXT NOT NULL, -- encrypted
	renewed      BIGINT NOT NULL
);

-- The definitions that configurations have had.
CREATE TABLE room_definitions (
	digest TEXT PRIMARY KEY,
	room   TEXT NOT NULL,
	since  BIGINT NOT NULL, -- orders the definitions of a room
	seen   BIGINT NOT NULL
);
