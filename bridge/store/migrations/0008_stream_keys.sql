-- The bearer tokens of WHIP encoders and WHEP players. The room need not be stored.
CREATE TABLE stream_keys (
	id      TEXT PRIMARY KEY,
	hash    TEXT NOT NULL UNIQUE,
	room    TEXT NOT NULL,
	dialect TEXT NOT NULL,
	created BIGINT NOT NULL,
	expires BIGINT NOT NULL, -- negative: never
	body    TEXT NOT NULL
);
CREATE INDEX stream_keys_room ON stream_keys (room, created);
