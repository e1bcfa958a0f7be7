package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func liveCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "live", Short: "Stream meetings to the public, by RTMP and HLS",
		Long: "Streams one picture of a meeting to its watch page, to RTMP servers, or as HLS files. It needs recorder.streaming.\n" +
			`To send video into a meeting by WHIP, see "dragoman stream-key".`,
		Example: "  dragoman live start townhall --watch\n  dragoman live link townhall\n" +
			"  dragoman live add townhall --rtmp-file youtube.txt\n  dragoman live stop townhall",
	}
	t := nodeFlags(c)
	c.AddCommand(liveStart(t), liveAdd(t), liveLayout(t), liveStop(t), liveList(t), liveShow(t), liveLink(t), liveDelete(t),
		liveControl(t, "remove", "End outputs of a stream; a stream ends with its last output", func(ids []string) admin.LiveStreamChange {
			return admin.LiveStreamChange{Remove: ids}
		}),
		liveControl(t, "pause", "Disconnect RTMP outputs until they are resumed", func(ids []string) admin.LiveStreamChange {
			return admin.LiveStreamChange{Pause: ids}
		}),
		liveControl(t, "resume", "Connect paused RTMP outputs again", func(ids []string) admin.LiveStreamChange {
			return admin.LiveStreamChange{Resume: ids}
		}))
	return c
}

// findLiveStreams returns the running streams of a room, or else the stream with an ID.
func findLiveStreams(c *cobra.Command, client *ctl.Client, name string) ([]admin.LiveStream, error) {
	name = cmp.Or(name, "-") // an empty filter would select all rooms
	running, err := client.LiveStreams(c.Context(), recording.Filter{Room: bridge.RoomID(name), Running: true})
	if err != nil || running.Total > 0 { // a room's name may be a UUID too
		return running.Streams, err
	}
	var id bridge.UUID
	if id.UnmarshalText([]byte(name)) != nil {
		name = "-" // a room's link must not reach the node's log as a path
	}
	one, err := client.LiveStream(c.Context(), name)
	return []admin.LiveStream{one}, err
}

// findLiveStream is findLiveStreams for one stream. Of a room's streams, it prefers the shared one.
func findLiveStream(c *cobra.Command, client *ctl.Client, name string) (admin.LiveStream, error) {
	all, err := findLiveStreams(c, client, name)
	if err != nil {
		return admin.LiveStream{}, err
	}
	shared := slices.IndexFunc(all, func(s admin.LiveStream) bool { return s.Shared })
	if shared < 0 && len(all) > 1 {
		return admin.LiveStream{}, fmt.Errorf(`the room has %d streams: give an ID from "dragoman live list"`, len(all))
	}
	return all[max(shared, 0)], nil
}

// changeLiveStream applies a change to the stream that findLiveStream finds.
func changeLiveStream(c *cobra.Command, client *ctl.Client, name string, change admin.LiveStreamChange) error {
	s, err := findLiveStream(c, client, name)
	if err == nil {
		_, err = client.ChangeLiveStream(c.Context(), s.ID, change)
	}
	return err
}

func liveControl(t *adminTarget, verb, help string, toChange func(ids []string) admin.LiveStreamChange) *cobra.Command {
	return &cobra.Command{
		Use: verb + " ID|ROOM OUTPUT...", Short: help, Args: cobra.MinimumNArgs(2), ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			return changeLiveStream(c, client, args[0], toChange(args[1:]))
		}),
	}
}

func liveLayout(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "layout ID|ROOM LAYOUT", Short: "Change a stream's layout to grid, speaker or single-speaker", Args: cobra.ExactArgs(2), ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if args[1] == "" {
				return usageError{errors.New("the layout is empty: expected grid, speaker or single-speaker")}
			}
			return changeLiveStream(c, client, args[0], admin.LiveStreamChange{Layout: recording.Layout(args[1])})
		}),
	}
}

func liveStop(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "stop ID|ROOM", Short: "Stop a stream, or all streams of a room", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			all, err := findLiveStreams(c, client, args[0])
			if err != nil {
				return err
			}
			for _, s := range all {
				err = errors.Join(err, client.StopLiveStream(c.Context(), s.ID))
			}
			return err
		}),
	}
}

func liveDelete(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "delete ID", Short: "Delete a finished stream and its HLS files", Args: cobra.ExactArgs(1),
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			return client.DeleteLiveStream(c.Context(), args[0])
		}),
	}
}

func liveList(n *adminTarget) *cobra.Command {
	var output string
	var f recording.Filter
	c := &cobra.Command{
		Use: "list [ROOM]", Short: "List the streams, newest first", Args: cobra.MaximumNArgs(1), ValidArgsFunction: n.completeRooms,
		RunE: n.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if len(args) > 0 {
				f.Room = bridge.RoomID(args[0])
			}
			all, err := client.LiveStreams(c.Context(), f)
			if err != nil {
				return err
			}
			if len(all.Kinds) == 0 && all.Total == 0 {
				return errors.New(all.Reason)
			}
			if more := all.Total - f.Offset - len(all.Streams); more > 0 {
				c.PrintErrf("%d older streams are not listed; use --offset\n", more)
			}
			return writeOutput(c, output, all.Streams, func(t *table) { listLiveStreams(t, all.Streams...) })
		}),
	}
	c.Flags().IntVar(&f.Offset, "offset", 0, "number of streams to skip")
	c.Flags().BoolVar(&f.Running, "running", false, "list only the running streams")
	outputFlag(c, &output)
	return c
}

func listLiveStreams(t *table, all ...admin.LiveStream) {
	t.row("ID", "ROOM", "STATE", "STARTED", "LAYOUT", "OUTPUTS", "REASON")
	for _, s := range all {
		var outputs []string
		for _, o := range s.Outputs {
			outputs = append(outputs, string(o.Kind)+" "+describeOutputState(o))
		}
		state := string(s.State)
		if s.Paused {
			state = "paused"
		}
		t.row(s.ID, describeRoomName(s.Room, cmp.Or(s.RoomTitle, s.Title)), state, formatTime(s.Created), string(s.Layout), strings.Join(outputs, ", "), cmp.Or(s.Reason, "–"))
	}
}

func describeOutputState(o admin.LiveOutput) string {
	if o.State.Running() && o.Reason != "" {
		return "retrying"
	}
	return string(o.State)
}

func liveShow(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "show ID|ROOM", Short: "Show a stream and its outputs", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		RunE: n.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			s, err := findLiveStream(c, client, args[0])
			if err != nil {
				return err
			}
			return writeLiveStream(c, output, s)
		}),
	}
	outputFlag(c, &output)
	return c
}

func writeLiveStream(c *cobra.Command, output string, s admin.LiveStream) error {
	return writeOutput(c, output, s, func(t *table) {
		listLiveStreams(t, s)
		t.row()
		t.row("OUTPUT", "KIND", "STATE", "RETRIES", "ADDRESS", "REASON")
		for _, o := range s.Outputs {
			t.row(o.ID, string(o.Kind), describeOutputState(o), strconv.Itoa(o.Retries), cmp.Or(o.Address, "–"), cmp.Or(o.Reason, "–"))
		}
	})
}

func liveLink(t *adminTarget) *cobra.Command {
	var revoke, playlist bool
	c := &cobra.Command{
		Use: "link ROOM", Short: "Print the link to a room's watch page", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if revoke {
				return client.RevokeWatchLink(c.Context(), args[0])
			}
			link, err := client.WatchLink(c.Context(), args[0])
			if err != nil {
				return err
			}
			if playlist {
				link.URL = link.Playlist
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), link.URL)
			return err
		}),
	}
	c.Flags().BoolVar(&playlist, "playlist", false, "print the URL for HLS players, such as VLC")
	c.Flags().BoolVar(&revoke, "revoke", false, "revoke the link instead; the next one is different")
	c.MarkFlagsMutuallyExclusive("playlist", "revoke")
	return c
}
