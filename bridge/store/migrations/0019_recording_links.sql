-- The links that users have shared. A row is only for listing: the link's key is valid without it.
CREATE TABLE recording_links (
	recording TEXT NOT NULL REFERENCES recordings (id) ON DELETE CASCADE,
	issued    BIGINT NOT NULL, -- in nanoseconds
	expires   BIGINT NOT NULL,
	account   TEXT NOT NULL,
	PRIMARY KEY (recording, issued)
);
