-- The call history: one record for each session and node.
CREATE TABLE call_records (
	id      TEXT PRIMARY KEY,
	room    BIGINT NOT NULL, -- a hash of the room's name
	joined  BIGINT NOT NULL,
	seen    BIGINT NOT NULL, -- the end of the session, or the last write while it runs
	account TEXT NOT NULL,   -- empty for a guest
	words   TEXT NOT NULL,   -- the normalized name
	body    TEXT NOT NULL,
	series  TEXT NOT NULL    -- base64, because backups have no binary columns
);
CREATE INDEX call_records_joined ON call_records (joined, id);
CREATE INDEX call_records_room ON call_records (room, joined, id);
CREATE INDEX call_records_account ON call_records (account);

-- The inverted index of call_records.
CREATE TABLE call_terms (
	term   BIGINT NOT NULL, -- a hash of a part of the name, or of a period in which the session ran
	room   BIGINT NOT NULL,
	joined BIGINT NOT NULL,
	id     TEXT NOT NULL REFERENCES call_records (id) ON DELETE CASCADE
);
CREATE INDEX call_terms_joined ON call_terms (term, joined);
CREATE INDEX call_terms_room ON call_terms (term, room, joined);
CREATE INDEX call_terms_id ON call_terms (id);
