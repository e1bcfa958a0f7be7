-- The largest number of messages that the room was set to store; 0 if only older versions have written its chat.
ALTER TABLE chats ADD COLUMN capacity BIGINT NOT NULL DEFAULT 0;
