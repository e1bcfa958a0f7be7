package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/spreed"
)

func configCommand() *cobra.Command {
	c := &cobra.Command{Use: "config", Short: "Create, check, show and document the configuration"}
	c.AddCommand(configShow(), configCheck(), configDocs(), configInit())
	return c
}

func configShow() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "show", Short: "Print the effective configuration and the origin of each value", Args: cobra.NoArgs,
		Long: "Prints the configuration that \"dragoman serve\" would use with the same file, flags and\n" +
			"environment. Each non-default value is annotated with its origin. Secrets are redacted.",
	}
	src := sourceFlags(c)
	src.opensNoStore = true
	c.Flags().StringVarP(&output, "output", "o", "yaml", "output format: yaml or json")
	c.RunE = func(c *cobra.Command, _ []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		switch output {
		case "yaml":
			return loaded.WriteYAML(c.OutOrStdout())
		case "json":
			return loaded.WriteJSON(c.OutOrStdout())
		}
		return usageError{fmt.Errorf("invalid --output %q: expected yaml or json", output)}
	}
	return c
}

func configCheck() *cobra.Command {
	c := &cobra.Command{
		Use: "check [FILE]", Short: "Validate a configuration and report all errors", Args: cobra.MaximumNArgs(1),
	}
	src := sourceFlags(c)
	src.opensNoStore = true
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 1 {
			src.file = args[0]
		}
		site, err := src.findSite()
		if err != nil {
			return err
		}
		loaded, err := src.loadSite(&site)
		if err != nil {
			return err
		}
		if src.file != "" && !site.isInstalled {
			acceptInstalledStore(loaded, site.installed.listSettings(src.flags))
		}
		if err := serve.Check(loaded.Config); err != nil {
			return loaded.Explain(err)
		}
		for _, name := range loaded.Unused {
			c.PrintErrln(unknownVariableWarning(loaded, name))
		}
		if serve.LacksLiveKitKeys(&loaded.Config) {
			loaded.Warn("dialects.livekit.keys", "is empty, so no LiveKit client can join: add an API key, or disable the dialect")
		}
		warnOfMissingCertificates(loaded)
		for _, w := range loaded.Warnings {
			c.PrintErrln("warning:", w.Error())
		}
		what := "the default configuration of development mode is"
		if src.file != "" {
			what = src.file + " is"
		} else if !loaded.Dev {
			what = "the configuration from variables and flags is"
		}
		verdict := "valid"
		if len(loaded.Warnings) > 0 {
			verdict = "valid, but see the warnings"
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "%s %s\n", what, verdict)
		return err
	}
	return c
}

// acceptInstalledStore lets a file without a store pass the check if the installed node's variables or flags provide one.
// Such a file is usually about to replace the installed one.
func acceptInstalledStore(loaded *config.Loaded, settings map[string]override) {
	for _, key := range []string{"data_dir", "store_url", "store_temporary"} {
		o := settings[key]
		if isOn, _ := strconv.ParseBool(o.value); o.value == "" || key == "store_temporary" && !isOn || loaded.RequireStore() == nil {
			continue
		}
		loaded.Store.Temporary = true
		loaded.Warn("data_dir", "is missing, so the file is valid only with the installed node's "+o.name)
	}
}

func configDocs() *cobra.Command {
	return &cobra.Command{
		Use: "docs", Short: "Print the reference of all configuration keys as Markdown", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return config.WriteReference(c.OutOrStdout(), sections())
		},
	}
}

// warnOfSpreedMode warns of a users.mode with which no user can log in. serve.Check reports an invalid section.
func warnOfSpreedMode(loaded *config.Loaded) {
	cfg := spreed.DefaultConfig()
	enabled := slices.ContainsFunc(loaded.Dialects, func(d config.Dialect) bool { return d.Name == spreed.Name && d.Enabled })
	if !enabled || loaded.Section(spreed.Name)(&cfg) != nil {
		return
	}
	if text := cfg.Users.ModeWarning(); text != "" {
		loaded.Warn("dialects.spreed.users.mode", text)
	}
}

// warnOfMissingCertificates only warns, because a configuration may be checked on another host than its node's.
func warnOfMissingCertificates(loaded *config.Loaded) {
	for _, f := range []struct{ key, name string }{
		{"tls.cert_file", loaded.TLS.CertFile},
		{"tls.key_file", loaded.TLS.KeyFile},
		{"media.turn.cert_file", loaded.Media.TURN.CertFile},
		{"media.turn.key_file", loaded.Media.TURN.KeyFile},
	} {
		if _, err := os.Stat(f.name); f.name != "" && errors.Is(err, os.ErrNotExist) {
			loaded.Warn(f.key, "names a file that does not exist on this host")
		}
	}
}

func logWarnings(log *slog.Logger, loaded *config.Loaded) {
	for _, w := range loaded.Warnings {
		log.Warn("configuration warning", "where", w.Where, "key", w.Path, "problem", w.Text)
	}
}

// unknownVariableWarning describes an environment variable that matches no key.
func unknownVariableWarning(loaded *config.Loaded, name string) string {
	if meant := loaded.Suggest(name); meant != "" {
		return name + " is not a known variable and is ignored; did you mean " + meant + "?"
	}
	return name + " is not a known variable and is ignored"
}
