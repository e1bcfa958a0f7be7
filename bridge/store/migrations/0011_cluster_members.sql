-- The running nodes of clusters, and their side of a partition. Each renews its row.
CREATE TABLE cluster_members (
	id           TEXT PRIMARY KEY,
	cluster_name TEXT NOT NULL,
	reaches      BIGINT NOT NULL,
	oldest       TEXT NOT NULL,
	draining     BIGINT NOT NULL,
	renewed      BIGINT NOT NULL
);
