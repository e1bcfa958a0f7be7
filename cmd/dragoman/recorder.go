package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func recorderCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "recorder", Short: "Record meetings' audio and video through the admin API",
		Example: "  dragoman recorder start standup\n  dragoman recorder stop standup\n  dragoman recorder list\n  dragoman recorder download ID",
	}
	t := nodeFlags(c)
	c.AddCommand(recorderStart(t), recorderControl(t, recording.Stop, "Stop"), recorderControl(t, recording.Pause, "Pause"),
		recorderControl(t, recording.Resume, "Resume"), recorderRetry(t), recorderList(t), recorderShow(t), recorderDownload(t),
		recorderLink(t), recorderMove(t), recorderDelete(t))
	return c
}

// runWithClient returns a command's RunE.
func (t *adminTarget) runWithClient(run func(c *cobra.Command, client *ctl.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		client, err := t.client()
		if err != nil {
			return err
		}
		return run(c, client, args)
	}
}

func recorderStart(t *adminTarget) *cobra.Command {
	var in admin.StartRecording
	var participant string
	c := &cobra.Command{
		Use: "start ROOM", Short: "Start recording a room, and print the recording's ID", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if in.Room = args[0]; participant != "" && in.Participant.UnmarshalText([]byte(participant)) != nil {
				return usageError{errors.New(`invalid --participant: expected an ID from "dragoman room show"`)}
			}
			started, err := client.StartRecording(c.Context(), in)
			if err == nil {
				_, err = fmt.Fprintln(c.OutOrStdout(), started.ID)
			}
			return err
		}),
	}
	f := c.Flags()
	f.StringVar(&participant, "participant", "", "ID of the only participant to record")
	f.BoolVar(&in.AudioOnly, "audio-only", false, "record no video")
	f.StringVar((*string)(&in.Layout), "layout", "", "grid, speaker or single-speaker (default: grid)")
	f.StringVar((*string)(&in.Format), "format", "", "mp4, webm, ogg or mp3 (default: mp4, or ogg with --audio-only)")
	f.StringVar(&in.Path, "path", "", "name of the file, relative to recorder.dir or the bucket")
	return c
}

func recorderControl(t *adminTarget, action recording.Action, verb string) *cobra.Command {
	return &cobra.Command{
		Use: string(action) + " ID|ROOM", Short: verb + " a recording, or all recordings of a room", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			running, err := client.Recordings(c.Context(), recording.Filter{Room: bridge.RoomID(args[0]), Running: true})
			if err != nil {
				return err
			}
			if args[0] == "" || running.Total == 0 { // a room's name may be a UUID too
				running.Recordings = []admin.MediaRecording{{ID: cmp.Or(args[0], "-")}}
			}
			for _, r := range running.Recordings {
				_, failed := client.ControlRecording(c.Context(), r.ID, action)
				err = errors.Join(err, failed)
			}
			return err
		}),
	}
}

func recorderList(n *adminTarget) *cobra.Command {
	var output string
	var f recording.Filter
	c := &cobra.Command{
		Use: "list [ROOM]", Short: "List the recordings, newest first", Args: cobra.MaximumNArgs(1), ValidArgsFunction: n.completeRooms,
		RunE: n.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if len(args) > 0 {
				f.Room = bridge.RoomID(args[0])
			}
			all, err := client.Recordings(c.Context(), f)
			if err != nil {
				return err
			}
			if !all.Enabled {
				return errors.New("recording is disabled on this node: set recorder.dir")
			}
			if more := all.Total - f.Offset - len(all.Recordings); more > 0 {
				c.PrintErrf("%d older recordings are not listed; use --offset\n", more)
			}
			return writeOutput(c, output, all.Recordings, func(t *table) { listRecordings(t, all.Recordings...) })
		}),
	}
	c.Flags().IntVar(&f.Offset, "offset", 0, "number of recordings to skip")
	outputFlag(c, &output)
	return c
}

func listRecordings(t *table, all ...admin.MediaRecording) {
	t.row("ID", "ROOM", "STATE", "STARTED", "LENGTH", "FILES", "REASON")
	for _, r := range all {
		state, length := string(r.State), "–"
		if r.Paused {
			state = "paused"
		}
		if r.Seconds > 0 {
			length = formatLength(r.Seconds)
		}
		t.row(r.ID, describeRoomName(r.Room, cmp.Or(r.RoomTitle, r.Title)), state, formatTime(r.Created), length, strconv.Itoa(len(r.Files)), describeReason(r))
	}
}

// describeRoomName adds the title to the name of a scheduled meeting's room, which is a UUID.
func describeRoomName(room, title string) string {
	if title == "" || new(bridge.UUID).UnmarshalText([]byte(room)) != nil {
		return room
	}
	return room + " (" + title + ")"
}

// describeReason returns a recording's progress, its reason, and its longest loss.
func describeReason(r admin.MediaRecording) string {
	text := strings.Trim(describeProgress(r)+"; "+r.Reason, "; ")
	if len(r.Losses) > 0 {
		l := slices.MaxFunc(r.Losses, func(a, b admin.RecordingLoss) int { return cmp.Compare(a.Seconds, b.Seconds) })
		text += fmt.Sprintf("; no %s of %s for %s from %s: %s", nameLostTrack(l), nameLossOwner(l), formatLength(l.Seconds), formatTime(l.Start), l.Reason)
	}
	if len(r.Losses) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(r.Losses)-1)
	}
	return cmp.Or(strings.TrimPrefix(text, "; "), "–")
}

func listLosses(t *table, losses []admin.RecordingLoss) {
	if len(losses) > 0 {
		t.row()
		t.row("MISSING", "PARTICIPANT", "FROM", "LENGTH", "CAUSE")
	}
	for _, l := range losses {
		t.row(nameLostTrack(l), nameLossOwner(l), formatTime(l.Start), formatLength(l.Seconds), l.Reason)
	}
}

func nameLostTrack(l admin.RecordingLoss) string {
	if l.Screen {
		return "screen " + l.Track
	}
	return l.Track
}

func nameLossOwner(l admin.RecordingLoss) string { return cmp.Or(l.Name, l.Participant.String()) }

func formatLength(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
}

// describeProgress returns the current or next work on a recording, or "" if there is none.
func describeProgress(r admin.MediaRecording) string {
	switch p, wait := r.Progress, time.Until(r.RetryAt).Round(time.Second); {
	case p.RemainingSeconds > 0:
		return fmt.Sprintf("%s, %d%%, about %s left", p.Step, p.Percent, time.Duration(p.RemainingSeconds)*time.Second)
	case p.Step != "":
		return fmt.Sprintf("%s, %d%%", p.Step, p.Percent)
	case wait > 0:
		return "retry in " + wait.String()
	case !r.RetryAt.IsZero():
		return "retry pending"
	}
	return ""
}

func recorderRetry(n *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "retry ID", Short: "Try again to compose and store a recording that has no result", Args: cobra.ExactArgs(1),
		RunE: n.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			_, err := client.ControlRecording(c.Context(), args[0], recording.Retry)
			if err == nil {
				c.PrintErrf("queued; see the progress with: dragoman recorder show %s\n", args[0])
			}
			return err
		}),
	}
}

func recorderShow(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "show ID", Short: "Show a recording and its files", Args: cobra.ExactArgs(1),
		RunE: n.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			r, err := client.Recording(c.Context(), args[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, r, func(t *table) {
				losses := r.Losses
				r.Losses = nil // they get their own table
				listRecordings(t, r)
				listLosses(t, losses)
				t.row()
				t.row("FILE", "TYPE", "BYTES")
				for _, f := range r.Files {
					t.row(f.Name, f.Type, strconv.FormatInt(f.Size, 10))
				}
			})
		}),
	}
	outputFlag(c, &output)
	return c
}

func recorderDownload(t *adminTarget) *cobra.Command {
	var out string
	c := &cobra.Command{
		Use: "download ID [FILE]", Short: "Download a recording's main file, or another one of its files", Args: cobra.RangeArgs(1, 2),
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			r, err := client.Recording(c.Context(), args[0])
			switch {
			case err != nil:
				return err
			case len(r.Files) == 0:
				return fmt.Errorf("the recording has no files: its state is %s", r.State)
			}
			name := append(args, r.Files[0].Name)[1]
			out = cmp.Or(out, filepath.Base(name))
			file, err := createPrivateFile(out)
			if err != nil {
				return err
			}
			if err := errors.Join(client.DownloadRecording(c.Context(), r.ID, name, file), file.Close()); err != nil {
				return errors.Join(err, os.Remove(out))
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), out)
			return err
		}),
	}
	c.Flags().StringVar(&out, "out", "", "file to write; it must not exist (default: the file's name, in the current directory)")
	return c
}

func recorderDelete(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "delete ID", Short: "Delete a finished recording and its files", Args: cobra.ExactArgs(1),
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			return client.DeleteRecording(c.Context(), args[0])
		}),
	}
}
