package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

const (
	drainPoll = 500 * time.Millisecond
	// rejoinTime is how long a client needs for a page reload. The last node lets it return to its meeting.
	rejoinTime = 3 * time.Second
)

func nodeDrain(t *adminTarget) *cobra.Command {
	var undo, wait bool
	c := &cobra.Command{
		Use: "drain [NODE]", Short: "Drain a node for maintenance", Args: cobra.MaximumNArgs(1), ValidArgsFunction: t.completeNodes,
		Long: "Drains NODE, by default the node at --url. No new meetings start on it. In a cluster it accepts\n" +
			"no new clients, and its rooms move to other nodes. After drain.timeout its remaining clients are\n" +
			"disconnected, spread over drain.spread, and must reconnect. The process keeps running.",
		RunE: func(c *cobra.Command, args []string) error {
			if undo && wait {
				return usageError{errors.New("--wait cannot be combined with --undrain")}
			}
			return drain(c, t, args, !undo, wait)
		},
	}
	c.Flags().BoolVar(&undo, "undrain", false, "cancel the drain")
	c.Flags().BoolVar(&wait, "wait", false, "show the remaining clients, and return when the last one has left; Ctrl-C does not cancel the drain")
	return c
}

func nodeUndrain(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "undrain [NODE]", Short: "Cancel the drain of a node", Args: cobra.MaximumNArgs(1), ValidArgsFunction: t.completeNodes,
		RunE: func(c *cobra.Command, args []string) error { return drain(c, t, args, false, false) },
	}
}

func drain(c *cobra.Command, t *adminTarget, args []string, on, wait bool) error {
	client, err := t.client()
	if err != nil {
		return err
	}
	name := ""
	if len(args) > 0 {
		name = args[0]
	}
	if err := client.Drain(c.Context(), name, on); err != nil || !on {
		return err
	}
	warnOfUnsharedRecordings(c, client, name)
	if !wait {
		return nil
	}
	// A new client, because the drain has a known result.
	watcher := drainWatcher{client: &ctl.Client{Base: client.Base, Key: client.Key, HTTP: client.HTTP}, command: c, node: name}
	return watcher.wait(c.Context())
}

// drainWatcher implements "node drain --wait".
type drainWatcher struct {
	client  *ctl.Client
	command *cobra.Command
	node    string // name, ID, or empty for the node at --url; the ID after the first response

	progress string    // as last printed
	occupied time.Time // when the node last had a client
}

func (w *drainWatcher) wait(ctx context.Context) error {
	for {
		nodes, err := w.client.NodesWithoutRooms(ctx)
		if err != nil {
			return fmt.Errorf("cannot follow the drain, which continues: %s", err.Error())
		}
		if done, err := w.check(nodes); done || err != nil {
			return err
		}
		if !bridge.Sleep(ctx, drainPoll) {
			return fmt.Errorf("stopped waiting, but the drain continues: %w", ctx.Err())
		}
	}
}

// check reports whether the node has no more clients.
func (w *drainWatcher) check(nodes []admin.Node) (done bool, _ error) {
	i := slices.IndexFunc(nodes, func(n admin.Node) bool { return n.ID == w.node || n.Name == w.node || w.node == "" && n.Self })
	switch {
	case i < 0 && w.progress == "": // a single node of the previous release lists no nodes
		return false, errors.New("cannot follow the drain, which continues: the node at --url is too old to report its clients")
	case i < 0:
		w.command.Println("the node has stopped")
		return true, nil
	}
	n := nodes[i]
	w.node = n.ID
	switch {
	case n.State == admin.NodeLost:
		return false, fmt.Errorf("the drain has failed: %v", listUnansweredNodes(nodes[i : i+1])[0])
	case n.Unanswered == admin.NodeTooOld, n.Usage == nil && n.Unanswered == "": // the previous release reports no usage
		return false, fmt.Errorf("cannot follow the drain, which continues: %s, or the node at --url, is too old to report clients", n.Name)
	case n.Usage == nil:
		w.report(n.Name + " does not respond")
		return false, nil
	case n.Usage.DrainEnds.IsZero():
		return false, fmt.Errorf("the drain of %s was cancelled", n.Name)
	}
	return w.checkClients(n, !slices.ContainsFunc(nodes, func(o admin.Node) bool { return o.Answers && o.State == "up" })), nil
}

func (w *drainWatcher) checkClients(n admin.Node, isLast bool) (done bool) {
	if n.Usage.Clients > 0 {
		w.occupied = time.Now()
		w.report(fmt.Sprintf("clients on %s: %d; it disconnects them from %s", n.Name, n.Usage.Clients, n.Usage.DrainEnds.Local().Format(time.TimeOnly)))
		return false
	}
	if isLast && time.Since(w.occupied) < rejoinTime {
		return false
	}
	w.command.Printf("%s has no clients\n", n.Name)
	return true
}

func (w *drainWatcher) report(progress string) {
	if progress != w.progress {
		w.progress = progress
		w.command.PrintErrln(time.Now().Format(time.TimeOnly), progress)
	}
}
