-- The use of each dialect by day, client and version; see package usage.
CREATE TABLE client_counts (
	dialect     TEXT NOT NULL,
	day         BIGINT NOT NULL, -- days since 1970, in UTC
	request     TEXT NOT NULL,   -- empty, except in the row of an unsupported request
	client      TEXT NOT NULL,
	version     TEXT NOT NULL,
	ordinal     BIGINT NOT NULL, -- usage.Row.Rank
	sessions    BIGINT NOT NULL,
	api_calls   BIGINT NOT NULL,
	unsupported BIGINT NOT NULL,
	last_use    BIGINT NOT NULL, -- seconds since 1970; 0: none
	PRIMARY KEY (dialect, day, request, client, version)
);

-- The filters of the call history. client is empty in a record that an older version has written, until it is indexed.
ALTER TABLE call_records ADD COLUMN dialect TEXT NOT NULL DEFAULT '';
ALTER TABLE call_records ADD COLUMN client TEXT NOT NULL DEFAULT '';
ALTER TABLE call_records ADD COLUMN version TEXT NOT NULL DEFAULT '';
CREATE INDEX call_records_dialect ON call_records (dialect, joined, id);
CREATE INDEX call_records_client ON call_records (client, joined, id, dialect, version);
