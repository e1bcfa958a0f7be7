package main

import (
	"github.com/spf13/cobra"

	"dragoman/bridge/persist"
	"dragoman/dialects/admin"
)

func roomDialIn(n *adminTarget) *cobra.Command {
	var q admin.DialInRequest
	var newPIN, remove bool
	var output string
	c := &cobra.Command{
		Use: "dial-in ROOM", Short: "Give a room an ID and a PIN for telephone calls", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Prints the room's dial-in ID and PIN, and creates them if the room has none. The room need not exist yet.\n" +
			"The PIN replaces the room's password and invitation.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			if remove {
				return client.DeleteDialIn(c.Context(), args[0])
			}
			if newPIN {
				q.PIN = persist.NewDialInNumber()
			}
			d, err := client.SetDialIn(c.Context(), args[0], q)
			if err != nil {
				return err
			}
			return writeOutput(c, output, d, func(t *table) {
				t.row("NUMBER", "ID", "PIN")
				t.row(d.Number, d.ID, d.PIN)
			})
		},
	}
	c.Flags().StringVar(&q.ID, "id", "", "use these ten `digits` as the ID")
	c.Flags().BoolVar(&newPIN, "new-pin", false, "replace the PIN")
	c.Flags().BoolVar(&remove, "delete", false, "delete the ID and the PIN")
	c.MarkFlagsMutuallyExclusive("delete", "id")
	c.MarkFlagsMutuallyExclusive("delete", "new-pin")
	outputFlag(c, &output)
	return c
}
