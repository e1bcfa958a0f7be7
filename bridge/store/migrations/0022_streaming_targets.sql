-- The RTMP destinations that the owners of rooms have saved.
CREATE TABLE streaming_targets (
	id          TEXT PRIMARY KEY,
	room        TEXT NOT NULL REFERENCES rooms (id) ON DELETE CASCADE,
	ordinal     BIGINT NOT NULL,
	name        TEXT NOT NULL,
	public_url  TEXT NOT NULL,
	destination TEXT NOT NULL -- the endpoint and the key, encrypted
);
CREATE INDEX streaming_targets_room ON streaming_targets (room, ordinal);
