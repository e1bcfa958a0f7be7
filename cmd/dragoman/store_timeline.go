package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"dragoman/cmd/serve"
)

func storeAcceptTimeline() *cobra.Command {
	c := &cobra.Command{
		Use: "accept-timeline", Short: "Make the nodes use an older copy of the PostgreSQL database", Args: cobra.NoArgs,
		Long: "After a failover, the nodes refuse a PostgreSQL server on an earlier timeline. This command marks the only\n" +
			"writable server in store.url as the current one, and so gives up the changes that it lacks. Run it once,\n" +
			"on any node's host. From then on, the nodes refuse the servers that it replaces.\n\n" +
			"Running nodes store their rooms' state, chat clearings and revocations in the copy again. To keep the copy as\n" +
			"it is, stop all nodes first; revoked links then work again.",
	}
	src := sourceFlags(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		server, err := serve.AcceptTimeline(c.Context(), loaded.Config)
		if err != nil {
			return fmt.Errorf("cannot accept the timeline: %w", err)
		}
		c.Printf("accepted %v\nrunning nodes use it within seconds, and store their rooms' state, chat clearings and revocations in it again\n", server)
		return nil
	}
	return c
}
