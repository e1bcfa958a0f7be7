-- The address at which new nodes join a member.
ALTER TABLE cluster_members ADD COLUMN gossip TEXT NOT NULL DEFAULT '';

-- Identifies the running database to which the row was written. It differs in a copy.
ALTER TABLE cluster_members ADD COLUMN instance TEXT NOT NULL DEFAULT '';

-- 1 if the node is of a version that may have no row in cluster_members.
ALTER TABLE open_nodes ADD COLUMN older BIGINT NOT NULL DEFAULT 1;
