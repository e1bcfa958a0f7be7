package main

import (
	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

// warnOfUnanswered names the nodes whose data a command's output lacks.
func warnOfUnanswered(c *cobra.Command, nodes []admin.Unanswered) {
	for _, n := range nodes {
		c.PrintErrln("warning: the result is incomplete: " + escapeControl(n.String(), ""))
	}
}
