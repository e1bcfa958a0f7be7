package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"
)

func healthcheckCommand() *cobra.Command {
	var (
		ready   bool
		timeout time.Duration
	)
	c := &cobra.Command{
		Use: "healthcheck", Short: "Check whether a node is alive, for container health checks", Args: cobra.NoArgs,
		Long: "Exits with 0 if the node is alive or, with --ready, if it accepts new clients. It prints\n" +
			"only errors.",
	}
	t := nodeFlags(c)
	t.checksHealth = true
	c.Flags().BoolVar(&ready, "ready", false, "check readiness instead of liveness")
	c.Flags().DurationVar(&timeout, "timeout", 3*time.Second, "timeout of the request")
	c.RunE = func(c *cobra.Command, _ []string) error {
		client, err := t.client()
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(c.Context(), timeout)
		defer cancel()
		if ready {
			return client.Health(ctx, "readyz")
		}
		return client.Health(ctx, "livez")
	}
	return c
}
