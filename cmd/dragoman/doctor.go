package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"dragoman/cmd/doctor"
)

func doctorCommand() *cobra.Command {
	var output, user, keyFile, mailTo string
	c := &cobra.Command{
		Use: "doctor", Short: "Diagnose the configuration, network and dependencies of a node", Args: cobra.NoArgs,
		Long: "Checks whether a node with this configuration works on this host, and suggests fixes. The node\n" +
			"need not be running. It connects through http.public_url as a client would, probes every advertised\n" +
			"media and TURN address, and contacts the database, identity provider, mail server, cluster seeds\n" +
			"and LiveKit servers. It also checks certificates, DNS records, secret files, the disk, the clock and\n" +
			"system limits, and whether a running node's configuration is out of date. It changes no data,\n" +
			"and sends no mail without --mail-to.\n\n" +
			"Started as root, it runs the checks as the node's user: --user, the container's user, the user of\n" +
			"the systemd unit that runs this configuration, or the owner of data_dir. It also uses that unit's\n" +
			"variables and flags.",
	}
	src := sourceFlags(c)
	src.opensNoStore, src.needs = true, concernsAdminListener
	outputFlag(c, &output)
	c.Flags().StringVar(&user, "user", "", "name or ID of the user that runs the node")
	c.Flags().StringVar(&mailTo, "mail-to", "", "address to send a test mail to")
	c.Flags().StringVar(&keyFile, "key-file", os.Getenv("DRAGOMAN_ADMIN_KEY_FILE"),
		"file with an admin key of the running node (DRAGOMAN_ADMIN_KEY_FILE); or put the key in DRAGOMAN_ADMIN_KEY")
	c.RunE = func(c *cobra.Command, _ []string) error {
		key, err := readAdminKey(keyFile)
		if err != nil {
			return err
		}
		site, err := src.findSite()
		if err != nil {
			return err
		}
		o := doctor.Options{Load: src.read, Flags: c.Flags(), IsService: site.isService(), User: user, AdminKey: key, MailTo: mailTo}
		found, err := doctor.Run(c.Context(), o)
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
