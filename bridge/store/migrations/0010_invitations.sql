-- The grants of dial-in PINs and of invitees. The times are NULL in the rows that older versions write.
ALTER TABLE dial_ins ADD COLUMN realm TEXT NOT NULL DEFAULT '';
ALTER TABLE dial_ins ADD COLUMN issuer TEXT NOT NULL DEFAULT '';
ALTER TABLE dial_ins ADD COLUMN issued BIGINT;

ALTER TABLE attendees ADD COLUMN grant_id TEXT NOT NULL DEFAULT '';
ALTER TABLE attendees ADD COLUMN invited BIGINT;
