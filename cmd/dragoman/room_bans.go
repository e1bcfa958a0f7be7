package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func roomBans(t *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "bans ROOM", Short: "List the bans of a room", Args: cobra.ExactArgs(1),
		Long: "Lists each banned person, what the ban applies to, and how long it lasts. The room need not be running.\n" +
			"\"address only\" marks a ban without other evidence, which affects all unknown guests at that IP address.\n" +
			"With other evidence, the address counts until the meeting ends, unless the ban has no name and no author.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			list, err := client.Bans(c.Context(), args[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, list.Bans, func(t *table) {
				if len(list.Bans) == 0 {
					t.row("there are no bans in " + args[0])
					return
				}
				t.row("ID", "NAME", "TIME", "BY", "APPLIES TO", "LASTS")
				for _, b := range list.Bans {
					t.row(banCells(b)...)
				}
				if list.Redacted {
					t.row("a read-only key gets no names")
				}
			})
		},
		ValidArgsFunction: t.completeRooms,
	}
	outputFlag(c, &output)
	return c
}

func banCells(b admin.Ban) []string {
	at, until := "-", "until lifted"
	if !b.At.IsZero() {
		at = b.At.Local().Format(time.DateTime)
	}
	if b.Until == admin.UntilMeetingEnd {
		until = "for this meeting"
	}
	evidence := strings.Join(b.Evidence, ", ")
	if b.Account != "" {
		evidence = strings.Replace(evidence, "account", "account "+string(b.Account), 1)
	}
	if b.AddressOnly {
		evidence = "address only"
	}
	return []string{string(b.ID), cmp.Or(b.Name, "-"), at, cmp.Or(b.By, "-"), cmp.Or(evidence, "-"), until}
}

func roomUnban(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "unban ROOM [BAN]", Short: "Lift one ban, or all bans in a room", Args: cobra.RangeArgs(1, 2),
		Long: "Lifts one ban. BAN is a name or an ID from \"dragoman room bans\". Without BAN, all bans of the room are lifted.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			if len(args) == 1 {
				return client.LiftBans(c.Context(), args[0])
			}
			list, err := client.Bans(c.Context(), args[0])
			if err != nil {
				return err
			}
			id, err := findBan(list, args[0], args[1])
			if err != nil {
				return err
			}
			return client.LiftBan(c.Context(), args[0], id)
		},
		ValidArgsFunction: t.completeBans,
	}
}

// findBan returns the ID of the ban with an ID or a name. An ID has precedence, because guests choose their names.
func findBan(list admin.Bans, room, which string) (string, error) {
	if list.Redacted {
		return "", &ctl.Refusal{Status: http.StatusForbidden, Message: "this key is read-only"}
	}
	var found []string
	for _, b := range list.Bans {
		if string(b.ID) == which {
			return which, nil
		}
		if b.Name == which && which != "" {
			found = append(found, string(b.ID))
		}
	}
	switch len(found) {
	case 0:
		return "", &ctl.Refusal{Status: http.StatusNotFound, Message: fmt.Sprintf("room %s has no ban %q: list the bans with \"dragoman room bans\"", room, which)}
	case 1:
		return found[0], nil
	}
	return "", usageError{fmt.Errorf("%d bans have the name %q in room %s: specify one by ID: %s", len(found), which, room, strings.Join(found, ", "))}
}

func (t *adminTarget) completeBans(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return t.completeRooms(c, args, typed)
	}
	return t.completeFrom(func(ctx context.Context, client *ctl.Client) (ids []string) {
		list, _ := client.Bans(ctx, args[0]) // completion reports no errors
		for _, b := range list.Bans {
			ids = append(ids, string(b.ID))
		}
		return ids
	})
}
