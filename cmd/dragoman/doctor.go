package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"dragoman/cmd/doctor"
)

func doctorCommand() *cobra.Command {
	var output, user string
	c := &cobra.Command{
		Use: "doctor", Short: "Diagnose the configuration, network and dependencies of a node", Args: cobra.NoArgs,
		Long: "Checks whether a node with this configuration works on this host, and suggests fixes. The node\n" +
			"need not be running. It connects through http.public_url as a client would, probes every advertised\n" +
			"media and TURN address, and contacts the database, identity provider, mail server, cluster seeds\n" +
			"and LiveKit servers. It also checks certificates, DNS records, secret files, the disk, the clock and\n" +
			"system limits, and whether a running node's configuration is out of date. It changes no data.\n\n" +
			"Started as root, it runs the checks as the node's user: --user, the user of the systemd unit that\n" +
			"runs this configuration, or the owner of data_dir.",
	}
	src := sourceFlags(c)
	outputFlag(c, &output)
	c.Flags().StringVar(&user, "user", "", "name or ID of the user that runs the node")
	c.RunE = func(c *cobra.Command, _ []string) error {
		found, err := runDoctor(c.Context(), src, user)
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

// runDoctor switches to the node's user, and runs the checks.
func runDoctor(ctx context.Context, src *configSource, user string) ([]doctor.Finding, error) {
	loaded, err := src.load()
	if err != nil {
		return nil, err
	}
	if user, err = doctor.SwitchUser(loaded, user); err != nil {
		return nil, err
	}
	if user == "" {
		return doctor.Run(ctx, loaded)
	}
	var found []doctor.Finding
	if loaded, err = src.load(); err == nil { // this user may be unable to read the files
		found, err = doctor.Run(ctx, loaded)
	}
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; give this user access to the file and its directories, for example with chown", err)
	}
	if err != nil {
		return nil, fmt.Errorf("the node cannot start as user %s: %w", user, err)
	}
	return found, nil
}
