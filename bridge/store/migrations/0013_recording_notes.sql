-- The account that had stored the recorded room.
ALTER TABLE recordings ADD COLUMN owner TEXT NOT NULL DEFAULT '';
CREATE INDEX recordings_owner ON recordings (owner);
CREATE INDEX recordings_account ON recordings (account);

-- The timelines of recordings: chat, captions, speakers and cuts.
CREATE TABLE recording_notes (
	recording   TEXT NOT NULL REFERENCES recordings (id) ON DELETE CASCADE,
	id          TEXT NOT NULL,
	kind        TEXT NOT NULL,
	participant TEXT NOT NULL,
	account     TEXT NOT NULL,
	at          BIGINT NOT NULL,
	body        TEXT NOT NULL,
	PRIMARY KEY (recording, id)
);
