-- Recordings of audio and video. Their files are in a directory or in S3.
CREATE TABLE recordings (
	id        TEXT PRIMARY KEY,
	room      TEXT NOT NULL,
	label     TEXT NOT NULL, -- the group
	tag       TEXT NOT NULL, -- the key
	dialect   TEXT NOT NULL,
	claim     TEXT UNIQUE, -- room and key while the capture runs; otherwise NULL
	location  TEXT UNIQUE, -- NULL until the file's name is known
	phase     TEXT NOT NULL, -- running, ending, unrepaired, done or deleted
	files     BIGINT NOT NULL,
	volume    TEXT NOT NULL,
	holder    TEXT NOT NULL,
	expires   BIGINT NOT NULL, -- of the holder's lease
	account   TEXT NOT NULL, -- of the user that started it
	user_id   TEXT NOT NULL,
	user_name TEXT NOT NULL,
	created   BIGINT NOT NULL,
	updated   BIGINT NOT NULL,
	body      TEXT NOT NULL
);
CREATE INDEX recordings_room ON recordings (room, created);
CREATE INDEX recordings_label ON recordings (label, created);
CREATE INDEX recordings_phase ON recordings (phase, updated);
