package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

func roomInvite(n *adminTarget) *cobra.Command {
	var validFor time.Duration
	var revoke string
	c := &cobra.Command{
		Use: "invite ROOM", Short: "Create an invitation code for a LiveKit or k3k room", Args: cobra.ExactArgs(1),
		Long: "Prints an invitation code. A client of any dialect sends it as the room's password.\n" +
			"The room need not exist yet: until the code expires, a room that a client creates under that name requires an invitation.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			if c.Flags().Changed("revoke") {
				return client.RevokeInvite(c.Context(), args[0], revoke)
			}
			invite, err := client.Invite(c.Context(), args[0], validFor)
			if err == nil {
				_, err = fmt.Fprintln(c.OutOrStdout(), invite.Code)
			}
			return err
		},
		ValidArgsFunction: n.completeRooms,
	}
	c.Flags().DurationVar(&validFor, "valid-for", 24*time.Hour, "time until the code expires")
	c.Flags().StringVar(&revoke, "revoke", "", "invalidate this `code` instead of creating one")
	return c
}

func roomUnban(n *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "unban ROOM", Short: "Lift all bans in a room", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			return client.LiftBans(c.Context(), args[0])
		},
		ValidArgsFunction: n.completeRooms,
	}
}
