package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

func nodeCommand() *cobra.Command {
	c := &cobra.Command{Use: "node", Short: "Manage nodes through the admin API"}
	t := nodeFlags(c)
	c.AddCommand(nodeList(t), nodeFailures(t), nodeDrain(t), nodeUndrain(t), nodeForget(t), nodeReload(t))
	return c
}

func nodeList(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "list", Short: "List the nodes with their clients, load and traffic", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			nodes, err := client.Nodes(c.Context())
			if err != nil {
				return err
			}
			warnOfUnanswered(c, listUnansweredNodes(nodes))
			return writeOutput(c, output, nodes, func(t *table) { writeNodes(t, nodes) })
		},
	}
	outputFlag(c, &output)
	return c
}

func listUnansweredNodes(nodes []admin.Node) (all []admin.Unanswered) {
	for _, n := range nodes {
		if n.Unanswered != "" {
			all = append(all, admin.Unanswered{Node: n.Name, Reason: n.Unanswered, Version: n.Version, LastContact: n.LastContact})
		}
	}
	return all
}

// writeNodes omits the cluster's columns for a single node.
func writeNodes(t *table, nodes []admin.Node) {
	if len(nodes) == 0 { // a single node of the previous release
		t.row("this node is not part of a cluster")
		return
	}
	titles := []string{"NODE", "STATE", "ROOMS", "CLIENTS", "LOAD", "IN", "OUT", "VERSION", "RELAY IN", "RELAY OUT", "LINK", "KEYS", "BROKEN LINKS"}
	if !slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Link != "" }) {
		titles = titles[:slices.Index(titles, "RELAY IN")]
	}
	t.row(titles...)
	for _, n := range nodes {
		rooms, clients, load, in, out, relayIn, relayOut := "-", "-", "-", "-", "-", "-", "-"
		if n.Answers {
			rooms = strconv.Itoa(len(n.Rooms))
		}
		if u := n.Usage; u != nil {
			clients, load = strconv.Itoa(u.Clients), strconv.Itoa(u.LoadPercent)+"%"
			in, out, relayIn, relayOut = formatBitrate(u.BitrateIn), formatBitrate(u.BitrateOut), formatBitrate(u.RelayBitrateIn), formatBitrate(u.RelayBitrateOut)
		} else if n.Answers && n.Level != "" {
			load = strconv.Itoa(n.Percent) + "%"
		}
		cells := []string{
			n.Name, describeNodeState(n), rooms, clients, load, in, out, n.Version, relayIn, relayOut, n.Link,
			cmp.Or(strings.Join(n.Keys, ","), "-"), formatBrokenLinks(n.BrokenLinks),
		}
		t.row(cells[:len(titles)]...)
	}
}

func describeNodeState(n admin.Node) string {
	switch {
	case n.State == admin.NodeLost:
		return "lost since " + n.LastContact.Local().Format(time.DateTime)
	case !n.Answers:
		return n.State + ", unreachable"
	case n.Level != "" && n.Level != "open":
		return n.State + ", " + n.Level
	}
	return n.State
}

func formatBitrate(bitsPerSecond int64) string {
	if bitsPerSecond < 1e6 {
		return fmt.Sprintf("%.0f kbit/s", float64(bitsPerSecond)/1e3)
	}
	return fmt.Sprintf("%.1f Mbit/s", float64(bitsPerSecond)/1e6)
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
		Use: "failures", Short: "List the last 50 clients that each node refused or lost", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			list, err := client.FailureList(c.Context())
			if err != nil {
				return err
			}
			warnOfUnanswered(c, list.Unanswered)
			return writeOutput(c, output, list.Failures, func(t *table) {
				t.row("TIME", "NODE", "DIALECT", "ADDRESS", "NAME", "ROOM", "REASON")
				for _, f := range list.Failures {
					t.row(f.At.Local().Format(time.DateTime), cmp.Or(f.Node, "-"), f.Dialect, f.Remote, shortenCell(f.Name), shortenCell(f.Room), f.Reason)
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func nodeForget(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "forget NODE", Short: "Remove a lost node from the list of nodes", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeNodes,
		Long: "Removes a node that has failed and will not return. Otherwise all views name it for seven days.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			return client.ForgetNode(c.Context(), args[0])
		},
	}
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
