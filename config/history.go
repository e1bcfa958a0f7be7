package config

import "time"

// History is the call history, which stores each participant's name, client and call quality. All nodes of a
// cluster need the same value.
type History struct {
	// Time for which a session's record is stored, such as 14d, which "config init" and development mode set. At
	// least 1h. 0: the history is off, and existing records expire after the previous retention.
	Retention time.Duration
}

const devHistoryRetention = 14 * 24 * time.Hour
