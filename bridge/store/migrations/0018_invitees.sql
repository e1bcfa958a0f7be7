-- The pseudonym of the invitee whose first personal link this invite replaces; empty for any other invite.
ALTER TABLE invites ADD COLUMN invitee TEXT NOT NULL DEFAULT '';
