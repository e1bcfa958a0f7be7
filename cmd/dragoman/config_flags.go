package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/config"
)

// ofKey marks the options that stand for keys of the configuration. There are more than a
// hundred, so that help lists them only when it is asked for them.
const ofKey = "dragoman_key"

const helpKeys = "help-config"

// keyFlags adds an option for each key.
func keyFlags(c *cobra.Command) {
	keys := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.AddFlags(keys, sections())
	keys.VisitAll(func(f *pflag.Flag) { f.Annotations = map[string][]string{ofKey: nil} })
	c.Flags().AddFlagSet(keys)
	c.Flags().Bool(helpKeys, false, "list the options of all configuration keys, and end")
	for name, choices := range config.Choices(sections()) {
		// The only error is of a flag that there is not.
		_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp))
	}
}

// hideKeys leaves the options of keys out of the help of a command.
func hideKeys(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if _, is := f.Annotations[ofKey]; is {
			f.Hidden = true
		}
	})
}

// answerKeys makes a command list the options of keys instead of what it does, where it is
// asked for them.
func answerKeys(c *cobra.Command) {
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
		_, err := fmt.Fprintf(c.OutOrStdout(), "Options for the keys of the configuration (dragoman config docs explains them all):\n\n%s",
			strings.TrimLeft(keys.FlagUsagesWrapped(100), "\n"))
		return err
	}
}
