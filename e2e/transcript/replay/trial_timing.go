package replay

import (
	"context"

	"dragoman/dialects/transcript"
)

// Timings holds the times that the server took for the clients of a replay.
type Timings struct{}

type timing struct{}

func (t *trial) keepPace(context.Context, *transcript.Step) {}
func (t *trial) timeStep(*transcript.Step)                  {}
func (t *trial) timeFrame(*trialConn, *receivedFrame)       {}
func (t *trial) finishTiming()                              {}
