// Dragoman is a conferencing bridge: clients of several conferencing protocols connect to it and meet in the same
// rooms. This package is its command line.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/spf13/cobra"

	"dragoman/cluster/livekit/quiet"
	"dragoman/cmd/bench"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/media/recorder/capture"
)

func main() {
	capture.ServeMix()
	quiet.SDK() // Dragoman logs the SDK's failures itself
	// "dragoman bench" runs this program again as the engine under test.
	if ran, err := bench.Engine(); ran {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(exitFailed)
		}
		return
	}
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// The exit codes.
const (
	exitOK          = 0
	exitFailed      = 1
	exitUsage       = 2
	exitConfig      = 3
	exitNotFound    = 4
	exitRefused     = 5
	exitUnreachable = 6
)

const exitCodes = `Exit codes:

  0  success
  1  failure; see the error message
  2  invalid command line
  3  invalid configuration
  4  room, participant, node or file not found
  5  access denied: the admin key is missing, invalid or read-only
  6  cannot connect to the node or server, or no response to a query; nothing was changed
`

// usageError is an error in the command line.
type usageError struct{ error }

// Unwrap returns the cause.
func (e usageError) Unwrap() error { return e.error }

// run is main with its arguments and output streams as parameters.
func run(args []string, stdout, stderr io.Writer) int {
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(escapingWriter{stdout})
	root.SetErr(stderr)
	err := root.ExecuteContext(context.Background())
	if err != nil {
		fmt.Fprintf(escapingWriter{stderr}, "dragoman: %s\n", explainError(err)) //nolint:errcheck // a failure to write to stderr cannot be reported
	}
	return exitCode(err)
}

func exitCode(err error) int {
	if err == nil {
		return exitOK
	}
	if _, ok := errors.AsType[usageError](err); ok {
		return exitUsage
	}
	if _, ok := errors.AsType[config.Problems](err); ok {
		return exitConfig
	}
	if _, ok := errors.AsType[*ctl.Unreachable](err); ok {
		return exitUnreachable
	}
	if r, ok := errors.AsType[*ctl.Refusal](err); ok {
		switch r.Status {
		case http.StatusUnauthorized, http.StatusForbidden:
			return exitRefused
		case http.StatusNotFound:
			return exitNotFound
		}
	}
	if errors.Is(err, os.ErrNotExist) {
		return exitNotFound
	}
	return exitFailed
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "dragoman",
		Short: "A conferencing bridge for clients of several protocols",
		Long: "Dragoman is a conferencing bridge. Clients of several conferencing protocols connect to it\n" +
			"and meet in the same rooms, with audio and video.\n\n" +
			"Start with \"dragoman serve\": without a configuration it listens on loopback only.",
		Version:       buildVersion(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetFlagErrorFunc(explainFlagError)
	addCommands(root)
	strictArgs(root)
	addKeyFlags(root)
	walk(root, handleHelpConfig)
	walk(root, acceptDays)
	walk(root, checkOutputFirst)
	help := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		hideKeys(c)
		hideBoolValues(c.Flags())
		help(c, args)
	})
	return root
}

// strictArgs turns argument errors into usage errors. It also makes an unknown subcommand an error, where cobra
// would print the group's help.
func strictArgs(c *cobra.Command) {
	if c.HasSubCommands() && c.RunE == nil {
		c.SuggestionsMinimumDistance = 2
		c.Args = func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			hint := ""
			if near := c.SuggestionsFor(args[0]); len(near) > 0 {
				hint = "; did you mean " + near[0] + "?"
			}
			return fmt.Errorf("unknown command %q%s", args[0], hint)
		}
		c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
	}
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				return usageError{fmt.Errorf("%w\n%s", err, c.UseLine())}
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		strictArgs(sub)
	}
}

// requireFlags makes each missing flag a usage error.
func requireFlags(c *cobra.Command, names ...string) {
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		for _, name := range names {
			if !c.Flags().Changed(name) {
				return usageError{fmt.Errorf("--%s is missing\n%s", name, c.UseLine())}
			}
		}
		return nil
	}
}
