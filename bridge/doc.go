// Package bridge is the room model: participants, publications, commands and events, and the interfaces that
// connect dialects, media and the cluster.
//
// It owns the state of rooms. A room is one goroutine with one bounded mailbox. It applies commands in order and
// pushes events into its members' outboxes. It never blocks: it does no I/O, takes no lock except an outbox's, and
// sends on no channel that can be full. Slow work runs in the requesting client's goroutine, before or after the
// command.
//
// The package imports only the standard library. Signalling protocols (package dialects), the SFU (package media)
// and the cluster (package cluster) import it, never the reverse.
//
// It guarantees this order: all sessions receive a room's events in the same order, and a session receives no
// event older than its snapshot. The goroutine that sends a session's commands also drains it, so the response to
// a command is written before any event that the command caused.
package bridge
