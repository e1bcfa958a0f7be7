package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/cmd/serve"
	"dragoman/config"
)

// configSource holds the flags that select a command's configuration.
type configSource struct {
	file     string
	dir      string // see config.Options.Dir
	dev      bool
	insecure bool
	flags    *pflag.FlagSet
	command  *cobra.Command
	warn     func(...any) // prints a line to standard error
	// opensNoStore makes --data-dir and store.url ordinary keys. Otherwise they select a store that is not the site's.
	opensNoStore bool
	// acceptsDev lets a user who cannot read the site's configuration continue in development mode, with a warning.
	acceptsDev bool
	// acceptsForbidden lets a user who may not read the installed file continue without it.
	acceptsForbidden bool
	// checksHealth leaves it to read to report an unreadable file of the container's node.
	checksHealth bool
	// needs selects the installed node's variables and flags that the command cannot do without, apart from those of the
	// store. It may be nil.
	needs func(name string) bool
}

// sourceFlags adds the flags that select a configuration. addKeyFlags later adds one flag for each key.
func sourceFlags(c *cobra.Command) *configSource {
	s, without := &configSource{flags: c.Flags(), command: c, warn: c.PrintErrln}, "default: the installed node's, usually "+installedConfig
	if c.Name() == "serve" {
		without = "without one, development mode is used"
	}
	c.Flags().StringVarP(&s.file, "config", "c", os.Getenv("DRAGOMAN_CONFIG"), "configuration file (DRAGOMAN_CONFIG); "+without)
	c.Flags().BoolVar(&s.dev, "dev", false, "development mode: loopback only, no authentication (DRAGOMAN_DEV)")
	c.Flags().BoolVar(&s.insecure, "insecure", false, "allow development mode on addresses other than loopback (DRAGOMAN_INSECURE)")
	c.Flags().Bool(helpKeys, false, "list the flags that set configuration keys, and exit")
	return s
}

// sections describes all dialects to package config.
func sections() []config.Section { return serve.Sections() }

// load returns the configuration for a command other than serve. If that is the installed node's, it includes the
// node's variables and flags.
func (s *configSource) load() (*config.Loaded, error) {
	site, err := s.findSite()
	if err != nil {
		return nil, err
	}
	return s.loadSite(&site)
}

// loadSite is load for the result of findSite.
func (s *configSource) loadSite(site *foundSite) (*config.Loaded, error) {
	if len(site.unknown) > 0 {
		s.warn("warning: not using all variables and flags of the installed node, because these cannot be determined:", strings.Join(site.unknown, ", "))
	}
	loaded, err := s.read()
	if err != nil || !site.hasHiddenSettings() {
		return loaded, err
	}
	if !s.opensNoStore && !site.isNamed && !hasRunningNode(loaded.Config) {
		return nil, errors.New(site.explainHiddenSettings() + ", and no node is using the store of " + site.installed.describe() +
			": run the command as root, or confirm that store with --config or --data-dir")
	}
	s.warn("warning:", site.explainHiddenSettings())
	return loaded, nil
}

func hasRunningNode(cfg config.Config) bool {
	nodes, _ := serve.PingStore(context.Background(), cfg, true) // none after an error
	return len(nodes) > 0
}

// readDev returns the value of --dev or DRAGOMAN_DEV, or nil if neither is set.
func (s *configSource) readDev() (*bool, error) {
	text, isSet := os.LookupEnv("DRAGOMAN_DEV")
	switch on, err := strconv.ParseBool(text); {
	case s.flags.Changed("dev"):
		return &s.dev, nil
	case !isSet:
		return nil, nil
	case err != nil:
		return nil, config.Problems{{Where: "DRAGOMAN_DEV", Text: "is neither true nor false"}}
	default:
		return &on, nil
	}
}

// read returns the configuration of the selected file, the flags and the variables. serve uses only these, because a
// second node must not open the data of the installed one.
func (s *configSource) read() (*config.Loaded, error) {
	dev, err := s.readDev()
	if err != nil {
		return nil, err
	}
	o := config.Options{File: s.file, Dir: s.dir, Dev: dev, Insecure: s.insecure, Flags: s.flags, Sections: sections()}
	if on, _ := strconv.ParseBool(os.Getenv("DRAGOMAN_INSECURE")); on && !s.flags.Changed("insecure") {
		o.Insecure = true
	}
	loaded, err := config.Load(o)
	if err == nil {
		warnOfSpreedMode(loaded)
		serve.CloseSite(loaded)
	}
	return loaded, err
}

// reload reads and validates the configuration again, from the same sources.
func (s *configSource) reload(log *slog.Logger) (config.Config, error) {
	loaded, err := s.read()
	if err == nil {
		err = loaded.Explain(serve.Check(loaded.Config))
	}
	if err != nil {
		return config.Config{}, err
	}
	logWarnings(log, loaded)
	return loaded.Config, nil
}
