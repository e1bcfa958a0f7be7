-- The operator's links and room codes. The room need not be stored.
CREATE TABLE grants (
	id      TEXT PRIMARY KEY,
	room    TEXT NOT NULL,
	ticket  TEXT NOT NULL, -- the credential's hash in the tickets table
	kind    TEXT NOT NULL,
	role    BIGINT NOT NULL,
	realm   TEXT NOT NULL,
	issuer  TEXT NOT NULL,
	issued  BIGINT NOT NULL,
	expires BIGINT NOT NULL -- that of the ticket
);
CREATE INDEX grants_room ON grants (room, issued);
