package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

const userTransferHelp = `Passes the meetings, rooms and recordings of FROM to TO, which may be an account of another source.
Guests' links, PINs and calendar entries keep working, also after "dragoman user revoke FROM".
Invitees get a mail with the new organizer, unless both accounts have the same address.

A running meeting continues: TO becomes a moderator, and FROM is disconnected. FROM also stops being
an invitee or co-host of these meetings. TO must be in a user file, or have signed in once.`

func userTransfer(n *adminTarget) *cobra.Command {
	var (
		output  string
		restore bool
	)
	c := &cobra.Command{
		Use: "transfer FROM TO", Short: "Pass a user's meetings, rooms and recordings to another account", Args: cobra.ExactArgs(2),
		Long: userTransferHelp, Example: "  dragoman user transfer jane@example.org joe@example.org", ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := client.TransferUser(c.Context(), admin.UserTransfer{From: args[0], To: args[1], RestoreLinks: restore})
			if err != nil {
				return err
			}
			return writeOutput(c, output, r, func(t *table) { writeTransfer(t, r, restore) })
		},
	}
	c.Flags().BoolVar(&restore, "restore-links", false, "also pass the links and PINs that the latest revocation of FROM has ended")
	outputFlag(c, &output)
	return c
}

func writeTransfer(t *table, r admin.UserTransferred, restored bool) {
	t.row(fmt.Sprintf("passed from %s to %s: %s, links and PINs: %d", r.From, r.To, describeOwned(r.Meetings, r.Rooms, r.Recordings), r.Links))
	if r.Mails > 0 {
		t.row(fmt.Sprintf("mails that name the new organizer: %d", r.Mails))
	}
	if len(r.NotNotified) > 0 {
		t.row("warning: no mail could be queued for " + strings.Join(r.NotNotified, ", "))
	}
	if r.Revoked > 0 {
		t.row(fmt.Sprintf("warning: links and PINs that stay revoked: %d; the invitees of their meetings get no mail", r.Revoked))
	}
	if r.Revoked > 0 && !restored {
		t.row("to make them valid again, repeat the command with --restore-links")
	}
	t.row(fmt.Sprintf("to end the old account's logins, delete it at its source and run: dragoman user revoke %s", r.From))
}
