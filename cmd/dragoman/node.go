package main

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

func nodeCommand() *cobra.Command {
	c := &cobra.Command{Use: "node", Short: "Manage nodes through the admin API"}
	t := nodeFlags(c)
	c.AddCommand(nodeList(t), nodeFailures(t), nodeDrain(t), nodeUndrain(t), nodeReload(t))
	return c
}

func nodeList(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "list", Short: "List the nodes of the cluster", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			nodes, err := client.Nodes(c.Context())
			if err != nil {
				return err
			}
			return writeOutput(c, output, nodes, func(t *table) {
				if len(nodes) == 0 {
					t.row("this node is not part of a cluster")
					return
				}
				t.row("NODE", "STATE", "ROOMS", "LOAD", "LINK", "VERSION", "KEYS", "BROKEN LINKS")
				for _, one := range nodes {
					state := one.State
					if one.Level != "" && one.Level != "open" {
						state += ", " + one.Level
					}
					if !one.Answers {
						state += ", unreachable"
					}
					t.row(one.Name, state, strconv.Itoa(len(one.Rooms)), strconv.Itoa(one.Load), one.Link, one.Version,
						cmp.Or(strings.Join(one.Keys, ","), "-"), formatBrokenLinks(one.BrokenLinks))
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func formatBrokenLinks(links []admin.BrokenLink) string {
	var all []string
	for _, l := range links {
		if l.Via == "" {
			all = append(all, l.Node+" down")
		} else {
			all = append(all, l.Node+" via "+l.Via)
		}
	}
	return cmp.Or(strings.Join(all, ", "), "-")
}

func nodeFailures(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "failures", Short: "List the last 50 clients that a node refused or lost", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			failures, err := client.Failures(c.Context())
			if err != nil {
				return err
			}
			return writeOutput(c, output, failures, func(t *table) {
				t.row("TIME", "DIALECT", "ADDRESS", "NAME", "ROOM", "REASON")
				for _, f := range failures {
					t.row(f.At.Local().Format(time.DateTime), f.Dialect, f.Remote, shortenCell(f.Name), shortenCell(f.Room), f.Reason)
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func nodeDrain(t *adminTarget) *cobra.Command {
	var undo bool
	c := &cobra.Command{
		Use: "drain [NODE]", Short: "Drain a node for maintenance", Args: cobra.MaximumNArgs(1), ValidArgsFunction: t.completeNodes,
		Long: "Drains NODE, by default the node at --url. No new meetings start on it. In a cluster it accepts\n" +
			"no new clients, and its rooms move to other nodes. After drain.timeout its remaining clients are\n" +
			"disconnected, spread over drain.spread, and must reconnect. The process keeps running.",
		RunE: func(c *cobra.Command, args []string) error { return drain(c, t, args, !undo) },
	}
	c.Flags().BoolVar(&undo, "undrain", false, "cancel the drain")
	return c
}

func nodeUndrain(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "undrain [NODE]", Short: "Cancel the drain of a node", Args: cobra.MaximumNArgs(1), ValidArgsFunction: t.completeNodes,
		RunE: func(c *cobra.Command, args []string) error { return drain(c, t, args, false) },
	}
}

func drain(c *cobra.Command, t *adminTarget, args []string, on bool) error {
	client, err := t.client()
	if err != nil {
		return err
	}
	name := ""
	if len(args) > 0 {
		name = args[0]
	}
	if err = client.Drain(c.Context(), name, on); err == nil && on {
		warnOfUnsharedRecordings(c, client, name)
	}
	return err
}

func nodeReload(n *adminTarget) *cobra.Command {
	var output string
	var systemd bool
	c := &cobra.Command{
		Use: "reload", Short: "Reload a node's configuration", Args: cobra.NoArgs,
		Long: "Reloads the configuration and the cluster key file of the node at --url, like SIGHUP. Prints which\n" +
			"changes were applied and which need a restart, and the rooms that were added, changed and removed.\n" +
			"An invalid configuration changes nothing.",
		RunE: func(c *cobra.Command, _ []string) error {
			if systemd {
				return reloadService(c.Context())
			}
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := client.Reload(c.Context())
			if err != nil {
				return err
			}
			return writeOutput(c, output, r, func(t *table) {
				if len(r.Taken)+len(r.Restart) == 0 {
					t.row("nothing has changed")
				}
				for _, key := range r.Taken {
					t.row("applied", key)
				}
				for _, room := range r.Rooms {
					t.row("room "+room.Change, strings.TrimSuffix(string(room.Room)+": "+room.Details(), ": "))
				}
				for _, key := range r.Restart {
					t.row("needs a restart", key)
				}
			})
		},
	}
	c.Flags().BoolVar(&systemd, "systemd", false, "for ExecReload=: reload the unit's main process, without an admin key, and print only errors")
	outputFlag(c, &output)
	return c
}
