package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/notify"
)

func tokenWebhook() *cobra.Command {
	var convert bool
	c := &cobra.Command{
		Use: "webhook", Short: "Generate a secret for a webhook", Args: cobra.NoArgs,
		Long: "Generates a secret of the form whsec_…, which the Standard Webhooks libraries require. Set it as\n" +
			"webhooks[].secret, and give it to the receiver. The secret is not stored.",
		Example: "  dragoman token webhook > webhook.secret\n  dragoman token webhook --convert < webhook.secret",
		RunE: func(c *cobra.Command, _ []string) error {
			secret := notify.NewSecret()
			if convert {
				existing, err := firstLine(c.InOrStdin())
				if err != nil {
					return err
				}
				if existing == "" {
					return errors.New("no secret on standard input")
				}
				secret = notify.StandardSecret(bridge.Secret(existing))
			}
			_, err := fmt.Fprintln(c.OutOrStdout(), string(secret))
			return err
		},
	}
	c.Flags().BoolVar(&convert, "convert", false, "read an existing secret from standard input, and print the same key as whsec_…")
	return c
}
