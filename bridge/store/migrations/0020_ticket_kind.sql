-- A persist.TicketKind; empty for a ticket that was stored without one.
ALTER TABLE tickets ADD COLUMN kind TEXT NOT NULL DEFAULT '';
