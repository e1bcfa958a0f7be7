package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func roomPeerings(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "peerings [ROOM]", Short: "List the rooms that are federated with LiveKit", Args: cobra.MaximumNArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Lists the rooms that are federated with a room on a LiveKit server, with one row per node.\n" +
			"IN is the number of LiveKit participants that the node imports. OUT is the number of its\n" +
			"participants that are connected to LiveKit, out of those that should be. A further line shows\n" +
			"an error, packet loss, or a budget that limits the video.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			list, err := client.PeeringList(c.Context())
			if err != nil {
				return err
			}
			warnOfUnanswered(c, list.Unanswered)
			all := list.Peerings
			if len(args) > 0 {
				all = slices.DeleteFunc(all, func(p admin.Peering) bool { return p.Room != args[0] })
			}
			return writeOutput(c, output, all, func(t *table) { listPeerings(t, all) })
		},
	}
	outputFlag(c, &output)
	return c
}

func listPeerings(t *table, all []admin.Peering) {
	t.row("ROOM", "SERVER", "ROOM THERE", "WHY", "STATE", "SINCE", "IN", "OUT", "VIEWS", "NODE")
	for _, p := range all {
		t.row(p.Room, p.Server, p.Theirs, p.Origin, p.State, formatTime(p.Since),
			strconv.Itoa(p.In), fmt.Sprintf("%d of %d", p.Puppets, p.Out), strconv.Itoa(p.Views), cmp.Or(p.Node, "–"))
		for _, line := range []string{p.Error, describeLink("receiving", p.LossIn, p.BudgetIn), describeLink("sending", p.LossOut, p.BudgetOut)} {
			if line != "" {
				t.row("", "", "", "", "→ "+line)
			}
		}
	}
}

// describeLink returns the loss and the budget of one direction, or "" if it has neither.
func describeLink(direction string, loss float64, budget int) string {
	if loss < 0.001 && budget == 0 {
		return ""
	}
	line := fmt.Sprintf("%s: %.1f %% loss", direction, 100*loss)
	if budget > 0 {
		line += fmt.Sprintf(", limited to %d kbit/s", budget/1000)
	}
	return line
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return "–"
	}
	return t.Local().Format(time.DateTime)
}

func roomPeer(t *adminTarget) *cobra.Command {
	var server, theirs string
	c := &cobra.Command{
		Use: "peer ROOM --server NAME", Short: "Federate a room with a room on a LiveKit server", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		Long: "Federates a room with a room on one of the servers in the configuration key livekit. The peering\n" +
			"is stored with the room, and applies to all nodes of a cluster.",
		RunE: func(c *cobra.Command, args []string) error {
			return withServer(c.Context(), t, server, func(client *ctl.Client, server string) error {
				return client.Peer(c.Context(), args[0], server, theirs)
			})
		},
	}
	serverFlag(c, &server)
	c.Flags().StringVar(&theirs, "room", "", "name of the room on the LiveKit server (default from livekit[].room)")
	return c
}

func roomUnpeer(t *adminTarget) *cobra.Command {
	var server string
	c := &cobra.Command{
		Use: "unpeer ROOM --server NAME", Short: "End a room's federation with a LiveKit server", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		Long: "Ends a room's federation with a LiveKit server. A peering that comes from the configuration\n" +
			"stays disabled until the room ends.",
		RunE: func(c *cobra.Command, args []string) error {
			return withServer(c.Context(), t, server, func(client *ctl.Client, server string) error {
				return client.Unpeer(c.Context(), args[0], server)
			})
		},
	}
	serverFlag(c, &server)
	return c
}

func serverFlag(c *cobra.Command, server *string) {
	c.Flags().StringVar(server, "server", "", "name of the LiveKit server (livekit[].name); optional if only one is configured")
}

// withServer calls do with the name of a configured LiveKit server. named may be empty if only one is configured.
func withServer(ctx context.Context, t *adminTarget, named string, do func(client *ctl.Client, server string) error) error {
	client, err := t.client()
	if err != nil {
		return err
	}
	server, err := resolveServer(ctx, client, named)
	if err != nil {
		return err
	}
	return do(client, server)
}

// resolveServer returns named or, if that is empty, the only configured server.
func resolveServer(ctx context.Context, client *ctl.Client, named string) (string, error) {
	if named != "" {
		return named, nil
	}
	servers, _, err := client.Peerings(ctx)
	switch {
	case err != nil:
		return "", err
	case len(servers) == 0:
		return "", errors.New("the node has no LiveKit server: add one to the configuration key livekit")
	case len(servers) > 1:
		return "", usageError{fmt.Errorf("--server is missing: choose from %s", strings.Join(servers, ", "))}
	}
	return servers[0], nil
}
