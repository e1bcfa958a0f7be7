package main

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge/directory"
	"dragoman/dialects/admin"
)

func userList(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "list [TEXT]", Short: "List the users", Args: cobra.MaximumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Lists the users of the user files, and the accounts that have signed in or were imported.\n" +
			"TEXT selects those whose ID, name or address contains it.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			all, err := client.Users(c.Context(), strings.Join(args, ""))
			if err != nil {
				return err
			}
			if all.Incomplete {
				c.PrintErrf("warning: only the first %d users are listed; add a text to search for\n", len(all.Users))
			}
			return writeOutput(c, output, all.Users, func(t *table) {
				t.row("USER", "NAME", "MAIL", "ACCOUNT")
				for _, u := range all.Users {
					t.row(string(u.ID), cmp.Or(u.Name, "-"), describeMail(u), describeAccount(u))
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func describeMail(u directory.User) string {
	if u.Unverified {
		return u.Mail + " (unverified)"
	}
	return cmp.Or(u.Mail, "-")
}

func describeAccount(u directory.User) string {
	switch {
	case u.Removed:
		return "removed from the user file"
	case u.Created.IsZero():
		return "no stored profile"
	}
	return "since " + u.Created.Local().Format(time.DateOnly)
}

func userShow(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "show USER", Short: "Show a user with the user's meetings, rooms and recordings", Args: cobra.ExactArgs(1),
		Example: "  dragoman user show jane@example.org", ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			u, err := client.User(c.Context(), args[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, u, func(t *table) { writeUser(t, u) })
		},
	}
	outputFlag(c, &output)
	return c
}

func writeUser(t *table, u admin.UserDetails) {
	t.row("user", string(u.ID))
	t.row("name", cmp.Or(u.Name, "-"))
	t.row("mail", describeMail(u.User))
	t.row("account", describeAccount(u.User))
	if !u.Revoked.IsZero() {
		t.row("revoked", u.Revoked.Local().Format(time.DateTime))
	}
	t.row("owns", describeOwned(len(u.Meetings), len(u.Rooms), u.Recordings.Total))
	writeHeading := func(rows int, titles ...string) {
		if rows > 0 {
			t.row()
			t.row(titles...)
		}
	}
	writeHeading(len(u.Meetings), "MEETING", "TITLE", "DATE", "INVITED")
	for _, m := range u.Meetings {
		t.row(string(m.Room), m.Title, describeDate(m), strconv.Itoa(m.Invited))
	}
	writeHeading(len(u.Rooms), "ROOM", "TITLE")
	for _, r := range u.Rooms {
		t.row(string(r.Room), cmp.Or(r.Title, "-"))
	}
	writeHeading(u.Recordings.Total, "RECORDING", "ROOM", "STARTED", "STATE")
	for _, r := range u.Recordings.Recordings {
		t.row(r.ID, r.Room, r.Created.Local().Format(time.DateTime), string(r.State))
	}
	if older := u.Recordings.Total - len(u.Recordings.Recordings); older > 0 {
		t.row(fmt.Sprintf("and %d older ones", older))
	}
}

func describeOwned(meetings, rooms, recordings int) string {
	return fmt.Sprintf("meetings: %d, rooms: %d, recordings: %d", meetings, rooms, recordings)
}

func describeDate(m admin.OwnedRoom) string {
	date := m.Starts.Local().Format(time.DateTime)
	switch {
	case m.Starts.IsZero() && m.Ended:
		return "(no further dates)"
	case m.Starts.IsZero():
		return "-"
	case m.Ended:
		return date + " (ended)"
	case m.Repeats:
		return date + " (repeats)"
	}
	return date
}
