package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/cmd/ctl"
	"dragoman/config/textfile"
	"dragoman/dialects/admin"
)

const (
	maxURLFile = 32 << 10

	liveOutputsHelp = "An RTMP URL has its stream key at the end, as in rtmp://live.example.org/app/KEY. It is never an argument, which other\n" +
		"users and the shell's history would see. The command waits until the new outputs are active, and fails if one does not start."
)

// outputStartTimeout covers the start of the picture, and an RTMP connection or the first segment. Tests raise it.
var outputStartTimeout = 30 * time.Second

// liveOutputFlags holds the flags that name new outputs.
type liveOutputFlags struct {
	admin.NewLiveOutputs
	urlFile, output string
}

func (o *liveOutputFlags) register(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&o.Watch, "watch", false, "stream to the room's watch page")
	f.StringVar(&o.urlFile, "rtmp-file", "", `file with one RTMP or RTMPS URL on each line; "-" reads standard input, or prompts for a URL`)
	f.StringVar(&o.HLS, "hls", "", "write HLS with this playlist, relative to recorder.dir or the bucket")
	outputFlag(c, &o.output)
}

// read fills in the URLs.
func (o *liveOutputFlags) read(c *cobra.Command) error {
	switch {
	case strings.Contains(o.urlFile, "://"): // the error of a missing file would print the key
		return usageError{errors.New("--rtmp-file takes a file or -, not a URL: an argument is visible to other users")}
	case o.urlFile == "" && !o.Watch && o.HLS == "":
		return usageError{errors.New("no output: give --watch, --rtmp-file or --hls")}
	case o.urlFile == "":
		return nil
	}
	text, err := readURLFile(c, o.urlFile)
	if err != nil {
		return err
	}
	for line := range strings.Lines(text) {
		if line = textfile.TrimBlank(line); line != "" && line[0] != '#' {
			o.URLs = append(o.URLs, line)
		}
	}
	if len(o.URLs) == 0 {
		return usageError{errors.New("--rtmp-file has no URL")}
	}
	return nil
}

func readURLFile(c *cobra.Command, name string) (string, error) {
	if name != "-" {
		return textfile.Read(name)
	}
	if in, ok := c.InOrStdin().(*os.File); ok && isInteractive(in) {
		typed, err := promptSecrets(c, in, "URL", "RTMP URL with its stream key: ")
		return strings.Join(typed, ""), err
	}
	data, err := textfile.ReadAll(c.InOrStdin(), "standard input", maxURLFile)
	if err != nil {
		return "", err
	}
	return textfile.Decode(data)
}

func liveStart(t *adminTarget) *cobra.Command {
	var in admin.StartLiveStream
	var outputs liveOutputFlags
	c := &cobra.Command{
		Use: "start ROOM", Short: "Start a room's stream, or add outputs to it", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		Long: "Starts the stream that the operator shares with the room's moderators, or adds outputs to it. The participants are notified.\n\n" + liveOutputsHelp,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if err := outputs.read(c); err != nil {
				return err
			}
			in.Room, in.NewLiveOutputs = args[0], outputs.NewLiveOutputs
			before, err := client.LiveStreams(c.Context(), recording.Filter{Room: bridge.RoomID(in.Room), Running: true})
			if err != nil {
				return err
			}
			started, err := client.StartLiveStream(c.Context(), in)
			if err != nil {
				return err
			}
			return awaitOutputs(c, client, outputs.output, started, before.Streams...)
		}),
	}
	outputs.register(c)
	c.Flags().StringVar((*string)(&in.Layout), "layout", "", "grid, speaker or single-speaker (default: grid)")
	c.Flags().BoolVar(&in.Record, "record", false, "also record the stream to a file")
	return c
}

func liveAdd(t *adminTarget) *cobra.Command {
	var outputs liveOutputFlags
	c := &cobra.Command{
		Use: "add ID|ROOM", Short: "Add outputs to a running stream", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		Long: "Adds outputs to a running stream.\n\n" + liveOutputsHelp,
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			if err := outputs.read(c); err != nil {
				return err
			}
			before, err := findLiveStream(c, client, args[0])
			if err != nil {
				return err
			}
			changed, err := client.ChangeLiveStream(c.Context(), before.ID, admin.LiveStreamChange{NewLiveOutputs: outputs.NewLiveOutputs})
			if err != nil {
				return err
			}
			return awaitOutputs(c, client, outputs.output, changed, before)
		}),
	}
	outputs.register(c)
	return c
}

// awaitOutputs prints a stream when its new outputs have started. It returns an error for each that has not. before has the
// streams as they were before the request.
func awaitOutputs(c *cobra.Command, client *ctl.Client, format string, s admin.LiveStream, before ...admin.LiveStream) (err error) {
	var old []admin.LiveOutput
	for _, b := range before {
		if b.ID == s.ID {
			old = b.Outputs
		}
	}
	isOld := func(o admin.LiveOutput) bool { // an ended output is replaced by a new one with its ID
		return slices.ContainsFunc(old, func(p admin.LiveOutput) bool { return p.ID == o.ID && (p.State.Running() || p.Ended.Equal(o.Ended)) })
	}
	isPending := func(o admin.LiveOutput) bool { return o.State == bridge.OutputStarting && !isOld(o) }
	for end := time.Now().Add(outputStartTimeout); slices.ContainsFunc(s.Outputs, isPending) && time.Now().Before(end); {
		bridge.Sleep(c.Context(), 200*time.Millisecond) // the request reports the end of the context
		if s, err = client.LiveStream(c.Context(), s.ID); err != nil {
			return err
		}
	}
	err = writeLiveStream(c, format, s)
	for _, o := range s.Outputs {
		if !isOld(o) && o.State != bridge.OutputActive {
			err = errors.Join(err, fmt.Errorf("the %s output has not started: %s", o.Kind, strings.TrimSuffix(string(o.State)+": "+o.Reason, ": ")))
		}
	}
	return err
}
