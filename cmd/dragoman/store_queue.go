package main

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"dragoman/bridge/store"
	"dragoman/cmd/serve"
)

// heldNotice follows the restore of a backup with queued records. Failed invitations share their table with queued mail.
const heldNotice = `the backup may have queued mail or webhooks, which are held unless the node can verify that it replaces the original; ` +
	`after the start, check with "dragoman store queue show", and send them with "dragoman store queue release"`

func isQueue(c store.Count) bool {
	return c.Table == "letters" || c.Table == "webhook_events" || c.Table == "webhook_instances"
}

func storeQueue() *cobra.Command {
	c := &cobra.Command{
		Use: "queue", Short: "Manage the mail and webhooks that a copy of a store holds back",
		Long: "A restored or copied store does not send the mail and webhooks that the original had queued, until\n" +
			"the original's http.public_url leads to one of its nodes. New mail and webhooks are sent as usual.",
	}
	ifMoved, none := (*store.DB).HoldQueuesIfMoved, func(*store.DB, context.Context) error { return nil }
	c.AddCommand(
		queueCommand("show", "Count the held mail and webhooks", "held", ifMoved, none),
		queueCommand("hold", "Hold all queued mail and webhooks, before the first start on a disk snapshot", "held", (*store.DB).HoldQueues, none),
		queueCommand("release", "Send the held mail and webhooks", "released", ifMoved, (*store.DB).ReleaseHeld),
		queueCommand("discard", "Delete the held mail and webhooks", "deleted", ifMoved, (*store.DB).DiscardHeld),
	)
	return c
}

// queueCommand returns a command that runs hold, counts the held records, and applies a change to them.
func queueCommand(use, short, done string, hold, change func(*store.DB, context.Context) error) *cobra.Command {
	var output string
	c := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs}
	src := sourceFlags(c)
	outputFlag(c, &output)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := checkOutput(output); err != nil {
			return err
		}
		return withMaintenance(c, src, func(m *serve.Maintenance) error {
			if err := hold(m.DB, c.Context()); err != nil {
				return err
			}
			held, err := m.Held(c.Context())
			if err != nil {
				return err
			}
			if err := change(m.DB, c.Context()); err != nil {
				return err
			}
			return writeOutput(c, output, held, func(t *table) {
				t.row(done+" mails", strconv.Itoa(held.Mails))
				t.row(done+" webhooks", strconv.Itoa(held.Webhooks))
				t.row(done+" reports of running rooms", strconv.Itoa(held.Rooms))
			})
		})
	}
	return c
}
