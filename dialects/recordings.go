package dialects

import (
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// A RecordingNotifier is a Notifier whose webhooks also report recordings.
type RecordingNotifier interface {
	Notifier
	// RenderRecordingWebhook converts a recording's new state to any number of messages. It is called once in the
	// cluster for each state of each recording, whichever dialect has started it, also if the recording's node has
	// died. It must be safe for concurrent use.
	RenderRecordingWebhook(r recording.Recording) []persist.WebhookMessage
}

// A RecordingPlanner is a Dialect whose clients define automatic recordings; see recording.Service.SetPlan.
type RecordingPlanner interface {
	Dialect
	// PlanRecordings returns the recordings that a plan starts after a change. It is called on the room's owner for
	// Joined, Published and PublicationChanged; Participant is the joiner or the publisher. Each request needs a Key,
	// and is started at most once in a meeting. PlanRecordings must be safe for concurrent use.
	PlanRecordings(plan []byte, c persist.RoomChange) []recording.Request
}
