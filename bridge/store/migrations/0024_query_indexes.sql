-- A dispatcher finds the queues that are due without reading those that wait.
CREATE INDEX webhook_queues_due ON webhook_queues (receiver, due, room);

-- A user's meetings include the cancelled ones, which are in no calendar.
CREATE INDEX meetings_creator ON meetings (creator);
