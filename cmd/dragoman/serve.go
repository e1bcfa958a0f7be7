package main

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"strconv"
	"sync"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/media"
	"dragoman/media/recorder/capture"
)

// configSource holds the flags that select a command's configuration.
type configSource struct {
	file      string
	installed string // the default of file; may be empty
	dev       bool
	insecure  bool
	flags     *pflag.FlagSet
}

// sourceFlags adds the flags that select a configuration. addKeyFlags later adds one flag for each key.
func sourceFlags(c *cobra.Command) *configSource {
	s, without := &configSource{flags: c.Flags()}, "without one, development mode is used"
	if c.Name() != "serve" { // a second node must not open the data of the installed one
		s.installed, without = installedConfig, "default "+installedConfig+", unless flags or variables set keys"
	}
	c.Flags().StringVarP(&s.file, "config", "c", os.Getenv("DRAGOMAN_CONFIG"), "configuration file (DRAGOMAN_CONFIG); "+without)
	c.Flags().BoolVar(&s.dev, "dev", false, "development mode: loopback only, no authentication (DRAGOMAN_DEV)")
	c.Flags().BoolVar(&s.insecure, "insecure", false, "allow development mode on addresses other than loopback (DRAGOMAN_INSECURE)")
	c.Flags().Bool(helpKeys, false, "list the flags that set configuration keys, and exit")
	return s
}

// sections describes all dialects to package config.
func sections() []config.Section { return serve.Sections() }

func (s *configSource) load() (*config.Loaded, error) {
	if installed := findInstalled(s.installed, s.flags); s.file == "" && installed != "" && !describesNode(s.flags) {
		s.file = installed
	}
	o := config.Options{File: s.file, Insecure: s.insecure, Flags: s.flags, Sections: sections()}
	switch dev, said := os.LookupEnv("DRAGOMAN_DEV"); {
	case s.flags.Changed("dev"):
		o.Dev = &s.dev
	case said:
		on, err := strconv.ParseBool(dev)
		if err != nil {
			return nil, config.Problems{{Where: "DRAGOMAN_DEV", Text: "is neither true nor false"}}
		}
		o.Dev = &on
	}
	if on, _ := strconv.ParseBool(os.Getenv("DRAGOMAN_INSECURE")); on && !s.flags.Changed("insecure") {
		o.Insecure = true
	}
	loaded, err := config.Load(o)
	if err == nil {
		warnOfSpreedMode(loaded)
		serve.WarnOfOpenedSite(loaded)
	}
	return loaded, err
}

// reload reads and validates the configuration again, from the same sources.
func (s *configSource) reload(log *slog.Logger) (config.Config, error) {
	loaded, err := s.load()
	if err == nil {
		err = loaded.Explain(serve.Check(loaded.Config))
	}
	if err != nil {
		return config.Config{}, err
	}
	logWarnings(log, loaded)
	return loaded.Config, nil
}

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
	c.RunE = func(c *cobra.Command, _ []string) error {
		loaded, err := src.load()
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
	tasks.Go(func() {
		for acts := []func(){func() { systemd.stopping(server.StopTimeout()); drain() }, server.SkipDrain}; len(acts) > 0; {
			select {
			case <-signals:
				acts[0]()
				acts = acts[1:]
			case <-again:
				if _, err := server.Reload(over); err != nil {
					log.Error("config reload failed; keeping the previous configuration", "err", err)
				}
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
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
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
