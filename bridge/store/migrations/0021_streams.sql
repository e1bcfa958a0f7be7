-- 0: a recording; 1: a stream without a file; 2: a stream with a file.
ALTER TABLE recordings ADD COLUMN stream BIGINT NOT NULL DEFAULT 0;
