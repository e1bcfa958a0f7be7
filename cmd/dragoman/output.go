package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

// outputFlag adds the flag -o, which selects table or JSON output.
func outputFlag(c *cobra.Command, to *string) {
	c.Flags().StringVarP(to, "output", "o", "table", "output format: table or json")
}

// writeOutput writes value as JSON, or the table that fill builds.
func writeOutput(c *cobra.Command, output string, value any, fill func(*table)) error {
	switch output {
	case "json":
		enc := json.NewEncoder(c.OutOrStdout())
		enc.SetIndent("", "  ")
		return enc.Encode(value)
	case "table":
		t := &table{tabwriter.NewWriter(c.OutOrStdout(), 0, 0, 3, ' ', 0)}
		fill(t)
		return t.w.Flush()
	}
	return checkOutput(output)
}

// checkOutput validates the value of the flag -o.
func checkOutput(output string) error {
	if output == "json" || output == "table" {
		return nil
	}
	return usageError{fmt.Errorf("invalid --output %q: expected table or json", output)}
}

// checkOutputFirst makes a command refuse an invalid -o before it changes anything.
func checkOutputFirst(c *cobra.Command) {
	flag, run := c.Flags().Lookup("output"), c.RunE
	if flag == nil || flag.DefValue != "table" || run == nil {
		return
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := checkOutput(flag.Value.String()); err != nil {
			return err
		}
		return run(c, args)
	}
}

// table aligns columns.
type table struct{ w *tabwriter.Writer }

func (t *table) row(cells ...string) {
	for i, c := range cells {
		cells[i] = escapeControl(c, "")
	}
	// A tabwriter keeps its error until Flush.
	_, _ = t.w.Write([]byte(strings.Join(cells, "\t") + "\n"))
}

func yesNo(on bool) string {
	if on {
		return "yes"
	}
	return "no"
}
