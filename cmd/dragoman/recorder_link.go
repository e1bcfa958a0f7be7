package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func recorderLink(t *adminTarget) *cobra.Command {
	var in admin.RecordingLinkRequest
	var revoke string
	c := &cobra.Command{
		Use: "link ID", Short: "Print a link that plays a recording", Args: cobra.ExactArgs(1),
		RunE: t.runWithClient(func(c *cobra.Command, client *ctl.Client, args []string) error {
			switch revokes := c.Flags().Changed("revoke"); {
			case revokes && in.ValidFor != "":
				return usageError{errors.New("give either --valid-for or --revoke")}
			case revoke == "all":
				return client.RevokeRecordingLinks(c.Context(), args[0])
			case revokes:
				return client.RevokeRecordingLink(c.Context(), args[0], revoke[strings.LastIndex(revoke, "=")+1:])
			}
			link, err := client.RecordingLink(c.Context(), args[0], in)
			if err == nil {
				_, err = fmt.Fprintln(c.OutOrStdout(), link.URL)
			}
			return err
		}),
	}
	c.Flags().StringVar(&in.ValidFor, "valid-for", "", "lifetime of the link, such as 48h (default: recorder.link_life)")
	c.Flags().StringVar(&revoke, "revoke", "", `revoke this link instead, or "all"`)
	return c
}
