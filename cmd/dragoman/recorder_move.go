package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
)

func recorderMove(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "move NODE", Short: "Move the recordings that only NODE has to the node at --url", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeNodes,
		Long: "Moves the files of finished recordings from NODE's recorder.dir to that of the node at --url, and\n" +
			"prints their IDs. Both nodes must be running. Links and downloads keep working. After an\n" +
			"interruption, run the command again.",
		Example: "  dragoman node drain node2\n  dragoman recorder move node2",
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			return moveRecordings(c, client, args[0])
		}),
	}
}

// moveRecordings tries each recording once, and succeeds only if none is left.
func moveRecordings(c *cobra.Command, client *ctl.Client, node string) error {
	for tried := map[string]bool{}; ; {
		left, err := client.UnsharedRecordings(c.Context(), node)
		if err != nil || left.Total == 0 {
			return err
		}
		before := len(tried)
		for _, r := range left.Recordings {
			if tried[r.ID] {
				continue
			}
			tried[r.ID] = true
			if err := client.MoveRecording(c.Context(), r.ID); err != nil {
				c.PrintErrf("%s: %s\n", r.ID, escapeControl(err.Error(), ""))
			} else {
				c.Println(r.ID)
			}
		}
		if len(tried) == before {
			return fmt.Errorf("recordings that are still only on %s: %d", node, left.Total)
		}
	}
}

// warnOfUnsharedRecordings reports the recordings that a cluster would lose with a node; "" is the node at --url.
func warnOfUnsharedRecordings(c *cobra.Command, client *ctl.Client, node string) {
	list, err := client.UnsharedRecordings(c.Context(), node)
	refusal, refused := errors.AsType[*ctl.Refusal](err)
	switch {
	case refused && refusal.Status == http.StatusNotImplemented: // no cluster, or no recorder
	case err != nil:
		c.PrintErrf("cannot count the recordings that only this node has: %v\n", err)
	case list.Total > 0:
		c.PrintErrf("recordings that only this node has: %d\nThey are unavailable while it is stopped. Before you remove it, run on another node: "+
			"dragoman recorder move %s\n", list.Total, cmp.Or(node, "NODE"))
	}
}
