package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

func roomAccess(t *adminTarget) *cobra.Command {
	var output, revoke string
	c := &cobra.Command{
		Use: "access ROOM", Short: "List who can enter a room, or revoke a grant", Args: cobra.ExactArgs(1),
		Long: "Lists the room's passwords, links, invitations, PINs and keys without their secrets, and the participants that use each.\n" +
			"Revoking a grant also disconnects its participants on all nodes.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			if c.Flags().Changed("revoke") {
				return client.RevokeGrant(c.Context(), args[0], revoke)
			}
			grants, err := client.Grants(c.Context(), args[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, grants, func(t *table) {
				if len(grants) == 0 {
					t.row("there are no grants for " + args[0] + `; check the name with "dragoman room list"`)
					return
				}
				t.row("ID", "KIND", "HOLDER", "ROLE", "ISSUER", "EXPIRES", "STATE", "PRESENT")
				for _, g := range grants {
					t.row(grantCells(g)...)
				}
			})
		},
		ValidArgsFunction: t.completeRooms,
	}
	c.Flags().StringVar(&revoke, "revoke", "", "revoke the grant with this `id` instead of listing")
	outputFlag(c, &output)
	return c
}

func grantCells(g admin.Grant) []string {
	var expires string
	if !g.Expires.IsZero() {
		expires = g.Expires.Local().Format(time.DateTime)
	}
	var present []string
	for _, s := range g.Sessions {
		present = append(present, cmp.Or(s.Name, s.ID.String()))
	}
	cells := []string{string(g.ID), string(g.Kind), g.Holder, g.Role, g.Issuer, expires, string(g.State), strings.Join(present, ", ")}
	for i, cell := range cells {
		cells[i] = cmp.Or(cell, "-")
	}
	return cells
}

func roomInvite(t *adminTarget) *cobra.Command {
	var validFor time.Duration
	var revoke string
	c := &cobra.Command{
		Use: "invite ROOM", Short: "Create an invitation code for a LiveKit or k3k room", Args: cobra.ExactArgs(1),
		Long: "Prints an invitation code. A client of any dialect sends it as the room's password.\n" +
			"The room need not exist yet: until the code expires, a room that a client creates under that name requires an invitation.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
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
		ValidArgsFunction: t.completeRooms,
	}
	c.Flags().DurationVar(&validFor, "valid-for", 24*time.Hour, "time until the code expires")
	c.Flags().StringVar(&revoke, "revoke", "", "invalidate this `code` instead of creating one")
	return c
}

func roomLink(t *adminTarget) *cobra.Command {
	var (
		moderator bool
		validFor  time.Duration
		revoke    string
	)
	c := &cobra.Command{
		Use: "link ROOM", Short: "Create a guest or moderator link to a room", Args: cobra.ExactArgs(1),
		Long: "Prints a link to the lobby page that replaces the room's password. A guest still passes the waiting room.\n" +
			"The link starts with http.public_url.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			if c.Flags().Changed("revoke") {
				return client.RevokeLink(c.Context(), args[0], revoke[strings.LastIndex(revoke, "=")+1:])
			}
			link, err := client.Link(c.Context(), args[0], admin.LinkRequest{Moderator: moderator, ValidFor: validFor.String()})
			if err == nil {
				_, err = fmt.Fprintln(c.OutOrStdout(), link.URL)
			}
			return err
		},
		ValidArgsFunction: t.completeRooms,
	}
	c.Flags().BoolVar(&moderator, "moderator", false, "grant the moderator role")
	c.Flags().DurationVar(&validFor, "valid-for", 7*24*time.Hour, "time until the link expires; 0 for never")
	c.Flags().StringVar(&revoke, "revoke", "", "invalidate this `link` instead of creating one")
	return c
}
