package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"dragoman/cmd/doctor"
)

func doctorCommand() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "doctor", Short: "Diagnose the configuration, network and dependencies of a node", Args: cobra.NoArgs,
		Long: "Checks whether a node with this configuration works on this host, and suggests fixes. The node\n" +
			"need not be running. It connects through http.public_url as a client would, probes every advertised\n" +
			"media and TURN address, and contacts the database, identity provider, mail server, cluster seeds\n" +
			"and LiveKit servers. It also checks the certificate, secret files, clock and system limits.",
	}
	src := sourceFlags(c)
	outputFlag(c, &output)
	c.RunE = func(c *cobra.Command, _ []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		found, err := doctor.Run(c.Context(), loaded)
		if err != nil {
			return err
		}
		failed := 0
		for _, f := range found {
			if f.Grade == "fail" {
				failed++
			}
		}
		err = writeOutput(c, output, found, func(t *table) {
			for _, f := range found {
				t.row(f.Grade, f.What, f.Text)
				if f.Advice != "" {
					t.row("", "", "→ "+f.Advice)
				}
			}
		})
		if err == nil && failed > 0 {
			err = fmt.Errorf("%d of %d checks failed", failed, len(found))
		}
		return err
	}
	return c
}
