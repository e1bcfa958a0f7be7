-- Fences the checkpoint of a room against an owner that has not read the latest one. The room need not be stored.
CREATE TABLE room_epochs (
	room   TEXT PRIMARY KEY,
	epoch  BIGINT NOT NULL, -- grows with each write, and is at least its time in microseconds
	closed BIGINT NOT NULL  -- the rooms of this name that were created until then are over; in nanoseconds
);
CREATE INDEX room_epochs_epoch ON room_epochs (epoch);
