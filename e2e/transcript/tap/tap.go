// Package tap is the released import path of [dragoman/dialects/transcript/tap].
package tap

import "dragoman/dialects/transcript/tap"

type (
	// Config is [tap.Config].
	Config = tap.Config
	// Hub is [tap.Hub].
	Hub = tap.Hub
	// Stats is [tap.Stats].
	Stats = tap.Stats
)

// New calls [tap.New].
func New(cfg Config) *Hub { return tap.New(cfg) }
