package main

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
)

// Completion asks the node, if one answers soon: a shell waits for it.
const completionTime = time.Second

// names are what a node lists; none, if it cannot be asked.
func (n *node) names(list func(ctx context.Context, client *ctl.Client) []string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(context.Background(), completionTime)
	defer cancel()
	client, err := n.client()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return list(ctx, client), cobra.ShellCompDirectiveNoFileComp
}

func (n *node) completeRooms(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return n.names(func(ctx context.Context, client *ctl.Client) (names []string) {
		if rooms, err := client.Rooms(ctx); err == nil {
			for _, r := range rooms {
				names = append(names, r.ID)
			}
		}
		return names
	})
}

// completePeople completes a room, and then who is in it.
func (n *node) completePeople(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return n.completeRooms(c, args, typed)
	}
	return n.names(func(ctx context.Context, client *ctl.Client) (names []string) {
		if r, err := client.Room(ctx, args[0]); err == nil {
			for _, p := range slices.Concat(r.Participants, r.Hidden) {
				names = append(names, p.Name)
			}
		}
		return names
	})
}

func (n *node) completeNodes(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return n.names(func(ctx context.Context, client *ctl.Client) (names []string) {
		if nodes, err := client.Nodes(ctx); err == nil {
			for _, one := range nodes {
				names = append(names, one.Name)
			}
		}
		return names
	})
}
