-- The numbers with which telephones join rooms.
CREATE TABLE dial_ins (
	id     TEXT PRIMARY KEY,
	room   TEXT NOT NULL UNIQUE,
	stored TEXT REFERENCES rooms (id) ON DELETE CASCADE, -- room, if that is stored; otherwise NULL
	pin    TEXT NOT NULL, -- encrypted
	lobby  BOOLEAN NOT NULL
);
CREATE INDEX dial_ins_stored ON dial_ins (stored);

-- SIP trunks and dispatch rules that were created through an API.
CREATE TABLE call_routes (
	id      TEXT PRIMARY KEY,
	created BIGINT NOT NULL,
	body    TEXT NOT NULL -- encrypted
);
