package main

import (
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"dragoman/cmd/bench"
)

func benchCommand() *cobra.Command {
	var (
		options bench.Options
		output  string
		names   []string
		known   []string
	)
	scenarios := append(bench.Scenarios(), bench.Soak())
	for _, s := range scenarios {
		known = append(known, s.Name)
	}
	c := &cobra.Command{
		Use: "bench", Short: "Measure the cost of media forwarding on this host", Args: cobra.NoArgs,
		Long: "Starts the media engine in a separate process and sends real media through it over loopback.\n" +
			"Prints a table, plots of CPU time and latency, and an estimate of how many participants the host\n" +
			"can carry. Compare figures only within one run, not between hosts.\n\nScenarios: " + strings.Join(known, "; ") + ".",
		RunE: func(c *cobra.Command, _ []string) error {
			for _, name := range names {
				at := slices.Index(known, name)
				if at < 0 {
					return usageError{fmt.Errorf("unknown scenario %q: choose from %s", name, strings.Join(known, "; "))}
				}
				options.Scenarios = append(options.Scenarios, scenarios[at])
			}
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			options.Progress = func(line string) { c.PrintErrln(line) }
			report, err := bench.Run(ctx, options)
			if err != nil {
				return err
			}
			if output == "table" {
				_, err = report.WriteTo(c.OutOrStdout())
				return err
			}
			return writeOutput(c, output, report, nil)
		},
	}
	f := c.Flags()
	f.DurationVar(&options.Duration, "duration", 0, "measurement time of each scenario (default 10s)")
	f.IntVar(&options.Bitrate, "bitrate", 0, "bitrate of each camera, in bit/s (default 1500000)")
	f.StringVar(&options.LiveKit, "livekit", "", "path of a LiveKit server binary to compare with")
	f.StringVar(&options.Previous, "previous", "", "path of another Dragoman binary to compare with, such as the previous release")
	f.IntVar(&options.Rounds, "rounds", 0, "number of rounds, in alternating order of the servers; the report shows the medians (default 1)")
	f.StringVar(&options.Profile, "profile", "", "write a CPU profile of the engine to this file")
	f.StringVar(&options.Heap, "heap", "", "write a heap profile of the engine to this file at the end")
	f.StringVar(&options.Engine, "engine", "", "media engine: auto or portable (default auto)")
	f.StringArrayVar(&names, "scenario", nil, "run only the named scenario; may be repeated (default all but the last)")
	outputFlag(c, &output)
	return c
}
