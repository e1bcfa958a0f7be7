package main

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/media"
	"dragoman/media/recorder/capture"
)

func serveCommand() *cobra.Command {
	var portsFile string
	c := &cobra.Command{
		Use: "serve", Short: "Run a node", Args: cobra.NoArgs,
		Long: "Runs a node. Without a configuration file it runs in development mode: it listens on loopback\n" +
			"only, and any user of this host can join any room.\n\n" +
			"The first SIGINT or SIGTERM starts a drain: no new meetings start, and running ones continue for\n" +
			"drain.timeout; in a cluster the rooms move to other nodes. The remaining clients are then\n" +
			"disconnected. A second signal stops the node immediately. SIGHUP reloads the configuration,\n" +
			"like \"dragoman node reload\".\n\n" +
			"Most configuration keys are also flags; --help-config lists them. Lists of sections, such as rooms,\n" +
			"can be set only in the file.",
	}
	src := sourceFlags(c)
	c.Flags().StringVar(&portsFile, "ports-file", os.Getenv("DRAGOMAN_PORTS_FILE"), "write the bound addresses to this file as JSON (DRAGOMAN_PORTS_FILE)")
	c.RunE = func(c *cobra.Command, _ []string) (err error) {
		defer func() { notifyFailure(err) }()
		loaded, err := src.read()
		if err != nil {
			return err
		}
		lines := newLevelHandler(loaded.Log, c.ErrOrStderr())
		log := slog.New(lines)
		for _, name := range loaded.Unused {
			log.Warn("ignoring unknown environment variable", "name", name, "meant", loaded.Suggest(name))
		}
		logWarnings(log, loaded)
		tuneRuntime(loaded.Runtime)
		server, err := serve.New(loaded.Config, serve.Options{
			Log: log, Version: buildVersion(), Read: func() (config.Config, error) { return src.reload(log) },
			Waiting: systemdNotifier{log}.waiting, MixProgram: capture.OwnProgram(),
			Tune: func(now config.Config) {
				lines.setLevels(now.Log)
				tuneRuntime(now.Runtime)
			},
		})
		if err != nil {
			return loaded.Explain(err)
		}
		return runServer(c, server, loaded.Config, portsFile, log)
	}
	return c
}

// runServer starts a server and handles signals until it has shut down.
func runServer(c *cobra.Command, server *serve.Server, cfg config.Config, portsFile string, log *slog.Logger) error {
	signals, again := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	signal.Notify(again, syscall.SIGHUP)
	defer signal.Stop(signals)
	defer signal.Stop(again)
	ctx, drain := context.WithCancel(c.Context())
	defer drain()
	starting, stopStarting := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stopStarting()
	if err := server.Start(starting); err != nil {
		if starting.Err() != nil {
			return nil // a requested stop is no failure
		}
		return err
	}
	systemd := systemdNotifier{log}
	var tasks sync.WaitGroup
	over, end := context.WithCancel(context.Background())
	defer tasks.Wait()
	defer end()
	tasks.Go(func() { systemd.runWatchdog(over, server.Alive) })
	reload := func() error { return reloadAndLog(over, server, log) }
	if l := listenForReloads(over, log); l != nil {
		tasks.Go(func() { serveReloads(over, l, reload) })
	}
	tasks.Go(func() {
		for acts := []func(){func() { systemd.stopping(server.StopTimeout()); drain() }, server.SkipDrain}; len(acts) > 0; {
			select {
			case <-signals:
				acts[0]()
				acts = acts[1:]
			case <-again:
				_ = reload() // logged
			case <-over.Done():
				return
			}
		}
	})
	if err := announceStart(c, server, cfg, portsFile); err != nil {
		_ = server.Close() // the caller would wait forever for the ports file or the banner
		return err
	}
	if portsFile != "" {
		defer os.Remove(portsFile) //nolint:errcheck // best effort; the addresses are stale
	}
	systemd.ready(server.Ports().HTTP)
	return server.Wait(ctx)
}

// reloadAndLog reloads the configuration, and logs a failure.
func reloadAndLog(ctx context.Context, server *serve.Server, log *slog.Logger) error {
	_, err := server.Reload(ctx)
	if err != nil {
		log.Error("config reload failed; keeping the previous configuration", "err", describeReloadError(err))
	}
	return err
}

// announceStart writes the ports file and, in development mode or on a terminal, the banner.
func announceStart(c *cobra.Command, server *serve.Server, cfg config.Config, portsFile string) error {
	if portsFile != "" {
		if err := server.Ports().WriteFile(portsFile); err != nil {
			return err
		}
	}
	if cfg.Dev || isTerminal(c.OutOrStdout()) {
		return server.WriteBanner(c.OutOrStdout())
	}
	return nil
}

func isTerminal(w io.Writer) bool {
	if p, ok := w.(escapingWriter); ok {
		w = p.to
	}
	f, ok := w.(*os.File)
	return ok && isInteractive(f)
}

// tuneRuntime applies the process-wide runtime settings.
func tuneRuntime(r config.Runtime) {
	if r.Gomemlimit > 0 {
		debug.SetMemoryLimit(int64(r.Gomemlimit))
	} else if total := availableMemory(); total > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(total / 10 * 9)) // the rest is for socket buffers and the program's code
	}
	media.Tune(r.Gogc)
}

// availableMemory returns the memory of the container or the host, in bytes, or 0 if it is unknown.
func availableMemory() uint64 {
	total, _ := memlimit.ApplyFallback(memlimit.FromCgroup, memlimit.FromSystem)() // 0 on error
	return total
}
