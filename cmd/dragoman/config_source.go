package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/cmd/doctor"
	"dragoman/cmd/serve"
	"dragoman/config"
)

// configSource holds the flags that select a command's configuration.
type configSource struct {
	file     string
	dev      bool
	insecure bool
	flags    *pflag.FlagSet
	root     string       // see findSite
	warn     func(...any) // prints a line to standard error
	// opensNoStore makes --data-dir and store.url ordinary keys. Otherwise they select a store that is not the site's.
	opensNoStore bool
	// acceptsDev lets a user who cannot read the site's configuration continue in development mode, with a warning.
	acceptsDev bool
}

// sourceFlags adds the flags that select a configuration. addKeyFlags later adds one flag for each key.
func sourceFlags(c *cobra.Command) *configSource {
	s, without := &configSource{flags: c.Flags(), root: "/", warn: c.PrintErrln}, "default: the installed node's, usually "+installedConfig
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
	site, isNamed := findSite(s.root), s.file != "" || s.flags.Changed("data-dir")
	if err := s.selectFile(site); err != nil {
		return nil, err
	}
	isSite := site.file != "" && isSameFile(s.file, site.file) && (s.opensNoStore || site.findOtherStore(s.flags) == "")
	if isSite && site.isStarted {
		if err := s.adoptSettings(site); err != nil {
			return nil, err
		}
	}
	loaded, err := s.read()
	if err != nil || !isSite || site.Unreadable == "" {
		return loaded, err
	}
	problem := "cannot read " + strings.ReplaceAll(site.Unreadable, doctor.Unknown, "…") + ", which may set keys of the installed node"
	if !s.opensNoStore && !isNamed && !hasRunningNode(loaded.Config) {
		return nil, errors.New(problem + ", and no node is using the store of " + s.file + ": run the command as root, or confirm that store with --config")
	}
	s.warn("warning:", problem)
	return loaded, nil
}

func hasRunningNode(cfg config.Config) bool {
	nodes, _ := serve.PingStore(context.Background(), cfg, true) // none after an error
	return len(nodes) > 0
}

// selectFile selects the site's file, unless the command names a file, a mode or another store.
func (s *configSource) selectFile(site installedSite) error {
	dev, err := s.readDev()
	isSitesMode := !s.flags.Changed("dev") && os.Getenv("DRAGOMAN_DEV") == site.Variables["DRAGOMAN_DEV"]
	namesMode := dev != nil && (*dev || !isSitesMode) // false selects a configuration of only variables and flags
	if err != nil || namesMode || site.file == "" || s.file != "" || namesConfig(s.flags) {
		return err
	}
	if by := site.findOtherStore(s.flags); by != "" && !s.opensNoStore {
		s.warn("not using " + site.file + ", because " + by + " names another store")
		return nil
	}
	switch {
	case site.unreadable == nil:
		s.file = site.file
	case s.acceptsDev:
		s.warn("warning: using development mode, because the configuration of the installed node is unreadable:", site.unreadable)
	default:
		return fmt.Errorf("%w; for development mode, pass --dev", site.explainUnreadable())
	}
	return nil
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
	o := config.Options{File: s.file, Dev: dev, Insecure: s.insecure, Flags: s.flags, Sections: sections()}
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
