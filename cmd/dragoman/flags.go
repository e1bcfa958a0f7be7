package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// explainFlagError makes err a usage error. It points from a secret's name to the flag that reads it from a file.
func explainFlagError(c *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if f := c.Flag(unknown.GetSpecifiedName() + "-file"); f != nil {
			err = fmt.Errorf("%w; did you mean --%s?", err, f.Name)
		}
	}
	return usageError{err}
}

// acceptDays lets a command's flags for lifetimes take days, as configuration keys do.
func acceptDays(c *cobra.Command) {
	for _, name := range []string{"valid-for", "life", "refuse-undated"} {
		if f := c.Flags().Lookup(name); f != nil {
			f.Value = daysValue{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0" // the help omits only this form
			}
		}
	}
}

// daysValue wraps the value of a duration flag.
type daysValue struct{ pflag.Value }

// Set implements pflag.Value.
func (v daysValue) Set(text string) error {
	number, isDays := strings.CutSuffix(text, "d")
	if n, err := strconv.ParseUint(number, 10, 16); isDays && err == nil {
		text = fmt.Sprintf("%dh", 24*n)
	}
	return v.Value.Set(text)
}
