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

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/all"
	"dragoman/media"
)

// source says which configuration a command is about.
type source struct {
	file     string
	dev      bool
	insecure bool
	flags    *pflag.FlagSet
}

// sourceFlags adds the flags that every command with a configuration has, and one
// for each key.
func sourceFlags(c *cobra.Command) *source {
	s := &source{flags: c.Flags()}
	c.Flags().StringVarP(&s.file, "config", "c", os.Getenv("DRAGOMAN_CONFIG"), "configuration file (DRAGOMAN_CONFIG); none: development mode")
	c.Flags().BoolVar(&s.dev, "dev", false, "development mode: loopback only, anybody may enter (DRAGOMAN_DEV)")
	c.Flags().BoolVar(&s.insecure, "insecure", false, "let development mode listen on other addresses (DRAGOMAN_INSECURE)")
	keyFlags(c)
	return s
}

// sections are the dialects as the configuration has to know them.
func sections() []config.Section {
	var out []config.Section
	for _, e := range all.List() {
		out = append(out, config.Section{Name: e.New().Name(), Listen: e.Listen, Config: e.Config})
	}
	return out
}

func (s *source) load() (*config.Loaded, error) {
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
	return config.Load(o)
}

// again reads the configuration once more, from where it came.
func (s *source) again(log *slog.Logger) (config.Config, error) {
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
		Long: "Runs a node. Without a configuration file it is in development mode: everything on\n" +
			"loopback, and whoever is on this machine may enter any room.\n\n" +
			"The first signal (SIGINT, SIGTERM) drains: no new clients, the meetings that are\n" +
			"running go on for drain.timeout; in a cluster its rooms go on on other nodes. The second\n" +
			"one stops. SIGHUP reads the configuration again and takes what can change while the node\n" +
			"runs, as \"dragoman node reload\" does.\n\n" +
			"Every key of the configuration is an option, too: --help-config lists them.",
	}
	src := sourceFlags(c)
	c.Flags().StringVar(&portsFile, "ports-file", os.Getenv("DRAGOMAN_PORTS_FILE"), "write the addresses that were taken to this file, as JSON (DRAGOMAN_PORTS_FILE)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		lines := newByPart(loaded.Log, c.ErrOrStderr())
		log := slog.New(lines)
		for _, name := range loaded.Unused {
			log.Warn("this variable means nothing", "name", name, "meant", loaded.Suggest(name))
		}
		logWarnings(log, loaded)
		tune(loaded.Runtime)
		server, err := serve.New(loaded.Config, serve.Options{
			Log: log, Version: called(), Read: func() (config.Config, error) { return src.again(log) },
			Tune: func(now config.Config) {
				lines.set(now.Log)
				tune(now.Runtime)
			},
		})
		if err != nil {
			return loaded.Explain(err)
		}
		return stay(c, server, loaded.Config, portsFile, log)
	}
	return c
}

// stay runs a server until it is told to go.
func stay(c *cobra.Command, server *serve.Server, cfg config.Config, portsFile string, log *slog.Logger) error {
	signals, again := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	signal.Notify(again, syscall.SIGHUP)
	defer signal.Stop(signals)
	defer signal.Stop(again)
	ctx, drain := context.WithCancel(c.Context())
	defer drain()
	if err := server.Start(ctx); err != nil {
		return err
	}
	systemd := supervisor{log}
	var tasks sync.WaitGroup
	over, end := context.WithCancel(context.Background())
	defer tasks.Wait()
	defer end()
	tasks.Go(func() { systemd.watch(over, server.Alive) })
	tasks.Go(func() {
		for acts := []func(){func() { systemd.goes(server.StopTimeout()); drain() }, server.SkipDrain}; len(acts) > 0; {
			select {
			case <-signals:
				acts[0]()
				acts = acts[1:]
			case <-again:
				if _, err := server.Reload(over); err != nil {
					log.Error("the configuration is as it was", "err", err)
				}
			case <-over.Done():
				return
			}
		}
	})
	if err := greet(c, server, cfg, portsFile); err != nil {
		_ = server.Close() // what the caller waits for does not come
		return err
	}
	if portsFile != "" {
		defer os.Remove(portsFile) //nolint:errcheck // it says where nobody listens any more
	}
	systemd.ready(server.Ports().HTTP)
	return server.Wait(ctx)
}

// greet says where the server is, to programs and to people.
func greet(c *cobra.Command, server *serve.Server, cfg config.Config, portsFile string) error {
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
	if p, ok := w.(plain); ok {
		w = p.to
	}
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// tune sets what holds for the whole process.
func tune(r config.Runtime) {
	if r.Gomemlimit > 0 {
		debug.SetMemoryLimit(int64(r.Gomemlimit))
	}
	media.Tune(r.Gogc)
}
