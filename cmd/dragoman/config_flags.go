package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/config"
)

// ofKey is the annotation of flags that set configuration keys. There are more than a hundred, so only
// --help-config lists them.
const ofKey = "dragoman_key"

const helpKeys = "help-config"

// addKeyFlags adds a flag for each configuration key to the commands that have --help-config. The commands share the
// flags, because only one command runs and creating them is slow.
func addKeyFlags(root *cobra.Command) {
	keys := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(keys, sections())
	annotations := map[string][]string{ofKey: nil}
	keys.VisitAll(func(f *pflag.Flag) { f.Annotations = annotations })
	choices := config.Choices(sections())
	walk(root, func(c *cobra.Command) {
		if c.Flags().Lookup(helpKeys) == nil {
			return
		}
		c.Flags().AddFlagSet(keys)
		for name, values := range choices {
			// This fails if another command has registered the shared flag.
			_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
		}
	})
}

// hideKeys hides the flags of configuration keys from a command's help.
func hideKeys(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if _, is := f.Annotations[ofKey]; is {
			f.Hidden = true
		}
	})
}

// plainSwitch hides the method IsBoolFlag, for which pflag appends "[=true|false]" to a flag's name in the help.
type plainSwitch struct{ pflag.Value }

// hideBoolValues keeps that suffix only for flags that are true by default.
func hideBoolValues(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" && f.DefValue != "true" {
			f.Value = plainSwitch{f.Value}
		}
	})
}

// handleHelpConfig makes a command list the flags of configuration keys, instead of running, if --help-config is
// given.
func handleHelpConfig(c *cobra.Command) {
	asked := c.Flags().Lookup(helpKeys)
	if asked == nil {
		return
	}
	do := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if asked.Value.String() != "true" {
			return do(c, args)
		}
		keys := pflag.NewFlagSet("", pflag.ContinueOnError)
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if _, is := f.Annotations[ofKey]; is {
				keys.AddFlag(f)
			}
		})
		hideBoolValues(keys)
		_, err := fmt.Fprintf(c.OutOrStdout(), "Flags for configuration keys (\"dragoman config docs\" prints the full descriptions):\n\n%s",
			strings.TrimLeft(keys.FlagUsagesWrapped(100), "\n"))
		return err
	}
}
