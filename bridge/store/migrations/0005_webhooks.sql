-- The rooms that are reported to webhook receivers. Locking the row excludes other updates of a room.
CREATE TABLE webhook_rooms (
	room    TEXT PRIMARY KEY,
	number  BIGINT NOT NULL, -- of the last numbered event
	updated BIGINT NOT NULL
);

-- The runs of a room on a node. The node renews expires.
CREATE TABLE webhook_instances (
	id      TEXT PRIMARY KEY,
	room    TEXT NOT NULL,
	started BIGINT NOT NULL,
	expires BIGINT NOT NULL,
	version BIGINT NOT NULL,
	retired BIGINT NOT NULL -- 1 after a handover
);
CREATE INDEX webhook_instances_room ON webhook_instances (room);

-- The reported settings, participants and publications of an instance.
CREATE TABLE webhook_entries (
	instance TEXT NOT NULL REFERENCES webhook_instances (id) ON DELETE CASCADE,
	name     TEXT NOT NULL,
	body     TEXT NOT NULL,
	PRIMARY KEY (instance, name)
);

-- One queue for each receiver and room that has undelivered events.
CREATE TABLE webhook_queues (
	receiver TEXT NOT NULL,
	room     TEXT NOT NULL,
	head     BIGINT NOT NULL, -- position of the last delivered event
	tail     BIGINT NOT NULL, -- position of the last queued event
	due      BIGINT NOT NULL, -- when the queue may be taken
	lease    TEXT NOT NULL,
	tries    BIGINT NOT NULL, -- failed attempts for the first event
	PRIMARY KEY (receiver, room)
);

CREATE TABLE webhook_events (
	receiver TEXT NOT NULL,
	room     TEXT NOT NULL,
	place    BIGINT NOT NULL, -- position in the queue
	id       TEXT NOT NULL,
	type     TEXT NOT NULL,
	body     TEXT NOT NULL,
	accounts TEXT NOT NULL, -- whose personal data the body contains, separated by spaces
	queued   BIGINT NOT NULL,
	PRIMARY KEY (receiver, room, place),
	FOREIGN KEY (receiver, room) REFERENCES webhook_queues (receiver, room) ON DELETE CASCADE
);
