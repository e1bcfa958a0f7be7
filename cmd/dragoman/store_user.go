package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cmd/serve"
)

const personHelp = `Each argument is a user ID, as for "dragoman user revoke", or an email address. Name all that belong
to the person. An address and an account imply each other if the identity provider has verified it.
An address also selects a user of any other source, if no other user has it.
--guest selects all guests with that complete name, in the call history and the timelines of recordings.`

func parsePerson(args, guests []string) (p store.Person, err error) {
	if len(args)+len(guests) == 0 {
		return p, usageError{errors.New("no person is named: give a user ID, an email address or --guest NAME")}
	}
	if slices.ContainsFunc(guests, func(name string) bool { return strings.TrimSpace(name) == "" }) {
		return p, usageError{errors.New("invalid --guest: the name is empty")}
	}
	p.Guests = guests
	for _, arg := range args {
		switch {
		case strings.Contains(arg, ":"):
			p.Users = append(p.Users, bridge.UserID(arg))
		case strings.Contains(arg, "@"):
			p.Mails = append(p.Mails, arg)
		default:
			return p, usageError{fmt.Errorf("%q is neither a user ID like file:jdoe nor an email address; name a guest with --guest", arg)}
		}
	}
	return p, nil
}

// personCommand completes a command whose arguments name a person.
func personCommand(c *cobra.Command, do func(*serve.Maintenance, store.Person) error) *cobra.Command {
	c.Args, c.ValidArgsFunction = cobra.ArbitraryArgs, cobra.NoFileCompletions
	c.Long += "\n\n" + personHelp
	src := sourceFlags(c)
	guests := c.Flags().StringArray("guest", nil, "`name` under which the person joined as a guest, in any case; repeatable")
	c.RunE = func(c *cobra.Command, args []string) error {
		who, err := parsePerson(args, *guests)
		if err != nil {
			return err
		}
		return withMaintenance(c, src, func(m *serve.Maintenance) error {
			who = m.ResolvePerson(c.Context(), who)
			if err := do(m, who); err != nil {
				return err
			}
			others, err := m.FindNamesakes(c.Context(), who)
			for _, user := range others {
				c.PrintErrf("not covered: user %q has the same name; if that is the person, add the ID as an argument\n", user)
			}
			return err
		})
	}
	return c
}

func storeExportUser() *cobra.Command {
	c := &cobra.Command{
		Use: "export-user [USER|ADDRESS…]", Short: "Print a person's stored data as JSON",
		Long:    "Prints a person's accounts, meetings, rooms, invitations, chat messages, call history and queued mail.",
		Example: "  dragoman store export-user --config dragoman.yaml file:jdoe jane@example.org > jdoe.json",
	}
	return personCommand(c, func(m *serve.Maintenance, who store.Person) error {
		data, err := m.Export(c.Context(), who)
		if err != nil {
			return fmt.Errorf("export failed: %w", err)
		}
		enc := json.NewEncoder(c.OutOrStdout())
		enc.SetIndent("", "  ")
		return enc.Encode(data)
	})
}

func storeEraseUser() *cobra.Command {
	c := &cobra.Command{
		Use: "erase-user [USER|ADDRESS…]", Short: "Erase a person's stored data",
		Long: "Deletes a person's accounts, chat messages, call history and queued mail, and the meetings and rooms that the\n" +
			"person has created. It removes the person from all other meetings, and revokes the person's logins.\n" +
			"The invitees of upcoming meetings get a cancellation; to keep those, first run \"dragoman user transfer\".\n" +
			"The nodes keep running. If the command fails or is interrupted, run it again.\n" +
			"This cannot be undone; \"dragoman store export-user\" shows the affected records.",
		Example: "  dragoman store erase-user --config dragoman.yaml file:jdoe jane@example.org",
	}
	return personCommand(c, func(m *serve.Maintenance, who store.Person) error {
		erased, err := m.ErasePerson(c.Context(), who)
		if erased.MailError != nil { // also after a failure, because a second run does not find these meetings
			slices.Sort(erased.NotNotified)
			c.PrintErrf("warning: %q get no cancellation: %s\n", slices.Compact(erased.NotNotified), bridge.MessageOf(erased.MailError))
		}
		if err != nil {
			return fmt.Errorf("erasure failed: %w", err)
		}
		covered, counts := erased.Covered, erased.Counts
		names := slices.Concat(covered.Guests, covered.Mails)
		for _, user := range covered.Users {
			names = append(names, string(user))
		}
		if len(counts) == 0 {
			c.Printf("the store has no records of %s\n", strings.Join(names, ", "))
		} else {
			c.Printf("erased %s from %s\n", strings.Join(names, ", "), describeCounts(counts))
		}
		if erased.Cancellations > 0 {
			c.Printf("cancellations queued for a node to send: %d\n", erased.Cancellations)
		}
		return nil
	})
}
