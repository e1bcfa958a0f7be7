package main

import (
	"github.com/spf13/cobra"
)

func roomRemoved(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "removed", Short: "List the data of rooms that have left the configuration", Args: cobra.NoArgs,
		Long: "Lists the rooms that no running node has in its configuration, and whose data is still stored.\n" +
			"Configure or create such a room to use its data again, or delete the data with \"room purge\".",
		RunE: func(c *cobra.Command, _ []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			rooms, err := client.RemovedRooms(c.Context())
			if err != nil {
				return err
			}
			return writeOutput(c, output, rooms, func(t *table) {
				t.row("ROOM", "DATA")
				for _, r := range rooms {
					t.row(string(r.Room), r.String())
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func roomPurge(n *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "purge ROOM", Short: "Delete the chat, bans, peerings and credentials of a removed room", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			return client.PurgeRoom(c.Context(), args[0])
		},
	}
}
