-- Fences the checkpoint of a room against an owner that has not read the latest one. The room need not be stored.
CREATE TABLE room_epochs (
	room    TEXT NOT NULL,
	scope   TEXT NOT NULL,   -- the cluster; empty for changes of the stored room, which apply to all clusters
	epoch   BIGINT NOT NULL, -- grows with each write, and is at least its time in microseconds
	closed  BIGINT NOT NULL, -- the rooms of this name that were created until then are over; in nanoseconds
	rekeyed BIGINT NOT NULL, -- when the stored room's passwords last changed; in nanoseconds
	PRIMARY KEY (room, scope)
);
CREATE INDEX room_epochs_epoch ON room_epochs (epoch);
