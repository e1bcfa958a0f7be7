package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func breakoutCommand() *cobra.Command {
	c := &cobra.Command{Use: "breakout", Short: "Split a room into breakout rooms"}
	t := nodeFlags(c)
	c.AddCommand(breakoutOpen(t), breakoutList(t), breakoutAssign(t), breakoutMessage(t), breakoutClose(t))
	return c
}

func breakoutOpen(n *adminTarget) *cobra.Command {
	var (
		output string
		groups []string
		q      admin.OpenBreakouts
	)
	c := &cobra.Command{
		Use: "open ROOM", Short: "Open breakout rooms", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Opens breakout rooms, which replace any that are open. Give either --count or --group. WHO is a display\n" +
			"name, or an ID from \"dragoman room show\".",
		Example: "  dragoman breakout open class --count 3 --duration 15m\n  dragoman breakout open class --group Red=Ann,Ben --group Blue=Cem,Dora",
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("count") == (len(groups) > 0) {
				return usageError{errors.New("give either --count or --group")}
			}
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := client.Room(c.Context(), args[0])
			if err != nil {
				return err
			}
			if q.Groups, err = parseGroups(r, groups); err != nil {
				return err
			}
			b, err := client.OpenBreakouts(c.Context(), args[0], q)
			if err != nil {
				return err
			}
			for _, p := range b.Unmoved {
				c.PrintErrf("warning: %q stays in the main room: it is on another server\n", p.Name)
			}
			return writeOutput(c, output, b, func(t *table) { writeBreakouts(t, b) })
		},
	}
	f := c.Flags()
	f.IntVar(&q.Count, "count", 0, "open this many breakout rooms, and distribute all participants except moderators evenly")
	f.StringArrayVar(&groups, "group", nil, "open a breakout room: NAME or NAME=WHO,WHO…; repeat the flag for each")
	f.BoolVar(&q.Distribute, "distribute", false, "with --group: distribute the remaining participants, except moderators, evenly")
	f.StringVar(&q.Duration, "duration", "", "close the breakout rooms after this time, such as 15m")
	outputFlag(c, &output)
	return c
}

// allParticipantsOf returns a room with the participants of the whole meeting.
func allParticipantsOf(room string, b admin.Breakouts) admin.Room {
	r := admin.Room{ID: room, Participants: slices.Concat(b.Main, b.Returning)}
	for _, g := range b.Groups {
		r.Participants = append(r.Participants, g.Participants...)
	}
	return r
}

// parseGroups converts the values of --group.
func parseGroups(r admin.Room, flags []string) (groups []admin.GroupSpec, err error) {
	for _, text := range flags {
		name, members, _ := strings.Cut(text, "=")
		g := admin.GroupSpec{Name: name}
		for _, who := range strings.FieldsFunc(members, func(r rune) bool { return r == ',' }) {
			id, err := findParticipant(r, strings.TrimSpace(who))
			if err != nil {
				return nil, err
			}
			g.Participants = append(g.Participants, id)
		}
		groups = append(groups, g)
	}
	return groups, nil
}

func breakoutList(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "list ROOM", Short: "List a room's breakout rooms and their participants", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			b, err := client.Breakouts(c.Context(), args[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, b, func(t *table) { writeBreakouts(t, b) })
		},
	}
	outputFlag(c, &output)
	return c
}

func writeBreakouts(t *table, b admin.Breakouts) {
	if len(b.Groups) == 0 {
		t.row("No breakout rooms are open.")
		return
	}
	names := map[string]string{}
	for _, p := range allParticipantsOf("", b).Participants {
		names[p.ID] = p.Name
	}
	present := func(all []admin.Participant) string {
		var list []string
		for _, p := range all {
			list = append(list, p.Name)
		}
		return strings.Join(list, ", ")
	}
	t.row("GROUP", "ASSIGNED", "PRESENT", "ID")
	for _, g := range b.Groups {
		var assigned []string
		for _, id := range g.Assigned {
			assigned = append(assigned, names[id])
		}
		t.row(g.Name, strings.Join(assigned, ", "), present(g.Participants), g.ID)
	}
	t.row("(main room)", "", present(b.Main), "")
	if b.Ends != nil {
		t.row()
		t.row("ends", b.Ends.Local().Format(time.DateTime))
	}
}

func breakoutAssign(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "assign ROOM WHO [GROUP]", Short: "Move a participant to a breakout room, or back to the main room", Args: cobra.RangeArgs(2, 3),
		Long: "Moves a participant to the breakout room GROUP or, without GROUP, to the main room. WHO and GROUP are\n" +
			"names, or IDs from \"dragoman breakout list -o json\".",
		ValidArgsFunction: t.completeRooms,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			b, err := client.Breakouts(c.Context(), args[0])
			if err != nil {
				return err
			}
			var q admin.Assignment
			if q.Participant, err = findParticipant(allParticipantsOf(args[0], b), args[1]); err == nil && len(args) > 2 {
				q.Group, err = findGroup(b, args[2])
			}
			if err != nil {
				return err
			}
			return client.AssignBreakout(c.Context(), args[0], q)
		},
	}
}

// findGroup finds a breakout room by ID or name. An ambiguous name is an error.
func findGroup(b admin.Breakouts, group string) (string, error) {
	var found []string
	for _, g := range b.Groups {
		if g.ID == group || g.Name == group {
			found = append(found, g.ID)
		}
	}
	switch len(found) {
	case 0:
		return "", &ctl.Refusal{Status: 404, Message: fmt.Sprintf("there is no breakout room %q: list them with \"dragoman breakout list\"", group)}
	case 1:
		return found[0], nil
	}
	return "", usageError{fmt.Errorf("%d breakout rooms are named %q: specify one by ID: %s", len(found), group, strings.Join(found, ", "))}
}

func breakoutMessage(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "message ROOM TEXT", Short: "Send a message to the main room and all breakout rooms", Args: cobra.ExactArgs(2),
		ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			return client.MessageBreakouts(c.Context(), args[0], args[1])
		}),
	}
}

func breakoutClose(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "close ROOM", Short: "Close the breakout rooms and return their participants to the main room", Args: cobra.ExactArgs(1),
		ValidArgsFunction: t.completeRooms,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			return client.CloseBreakouts(c.Context(), args[0])
		},
	}
}
