package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

const tapPoll = 250 * time.Millisecond

// tapper implements "dragoman tap".
type tapper struct {
	client    *ctl.Client
	room, out string
	idle      time.Duration

	verbatimChat bool
}

func tapCommand() *cobra.Command {
	var t tapper
	c := &cobra.Command{
		Use: "tap ROOM", Short: "Record a room's next meeting on all nodes as one transcript", Args: cobra.ExactArgs(1),
		Long: "Records the signalling of all clients of a room, in all dialects and on all nodes, until the last\n" +
			"participant has left or you press Ctrl-C. Start it before the first client connects. The node needs\n" +
			"transcripts.dir, and keeps a copy there. The file has names, but no media. Placeholders replace chat texts,\n" +
			"the server's links and the credentials that clients have used.",
		Example: "  dragoman tap team --out team.jsonl",
	}
	c.Flags().StringVar(&t.out, "out", "", "file to write the transcript to")
	c.Flags().DurationVar(&t.idle, "idle", 5*time.Second, "stop when the room has been empty this long after a meeting; 0: only at Ctrl-C")
	verbatimChatFlag(c, &t.verbatimChat)
	requireFlags(c, "out")
	node := nodeFlags(c)
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if t.client, err = node.client(); err != nil {
			return err
		}
		t.room = args[0]
		return t.run(c)
	}
	return c
}

func verbatimChatFlag(c *cobra.Command, value *bool) {
	c.Flags().BoolVar(value, "verbatim-chat", false, "store chat texts, including private messages, instead of placeholders")
}

func (t *tapper) run(c *cobra.Command) error {
	file, err := os.CreateTemp(filepath.Dir(t.out), ".tap-*") // an invalid path must fail before the meeting
	if err != nil {
		return err
	}
	defer func() { _ = errors.Join(file.Close(), os.Remove(file.Name())) }() // unless it was renamed
	name, err := t.record(c)
	if err != nil {
		return err
	}
	if err := t.client.DownloadTranscript(context.WithoutCancel(c.Context()), name, file); err != nil {
		return fmt.Errorf("cannot download %s from the node's transcripts.dir: %w", name, err)
	}
	if err := errors.Join(file.Sync(), os.Rename(file.Name(), t.out)); err != nil {
		return err
	}
	c.Printf("wrote %s\n", t.out)
	return nil
}

// record runs the tap, and returns the name of the transcript on the node.
func (t *tapper) record(c *cobra.Command) (string, error) {
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if _, err := t.switchTap(c, true); err != nil {
		return "", err
	}
	if present, _ := t.isOccupied(ctx); present { // the transcript shows it too
		c.PrintErrln("warning: the room is not empty; a meeting that began before its tap cannot be replayed")
	}
	c.PrintErrf("recording room %s; press Ctrl-C to stop\n", t.room)
	t.awaitEnd(ctx, c)
	stop()
	name, err := t.switchTap(c, false)
	if err == nil && name == "" {
		err = fmt.Errorf("no transcript was written: no client used room %s while the tap ran", t.room)
	}
	return name, err
}

func (t *tapper) switchTap(c *cobra.Command, on bool) (file string, err error) {
	q := admin.TapRequest{Selection: admin.Selection{Room: t.room}, On: on, Meeting: true, VerbatimChat: t.verbatimChat}
	result, err := t.client.Tap(context.WithoutCancel(c.Context()), q)
	for _, warning := range result.Warnings {
		c.PrintErrln("warning: " + escapeControl(warning, ""))
	}
	return result.Meeting, err
}

// isOccupied reports whether the room has participants.
func (t *tapper) isOccupied(ctx context.Context) (bool, error) {
	room, err := t.client.Room(ctx, t.room)
	if refusal, ok := errors.AsType[*ctl.Refusal](err); ok && refusal.Status == http.StatusNotFound {
		return false, nil
	}
	return len(room.Participants) > 0, err
}

// awaitEnd returns when a meeting has taken place, or ctx is done.
func (t *tapper) awaitEnd(ctx context.Context, c *cobra.Command) {
	tick := time.NewTicker(tapPoll)
	defer tick.Stop()
	var occupied time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		switch present, err := t.isOccupied(ctx); {
		case present && occupied.IsZero():
			c.PrintErrln("the meeting has started")
			fallthrough
		case present, err != nil && !occupied.IsZero(): // the meeting may outlast an outage
			occupied = time.Now()
		case t.idle > 0 && !occupied.IsZero() && time.Since(occupied) >= t.idle:
			return
		}
	}
}
