package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/k3k"
	"dragoman/media/live/output"
)

func importK3K() *cobra.Command {
	var database, tenant string
	var o k3k.ImportOptions
	c := &cobra.Command{
		Use: "k3k [FILE…]", Short: "Import users, events, rooms and invites from an OpenTalk controller", Args: cobra.ArbitraryArgs,
		Long: "Imports a whole site from the controller's PostgreSQL database, which is only read, or files with its\n" +
			"responses to GET /v1/events, /v1/rooms and /v1/rooms/ID/invites. IDs, passwords and invite codes are\n" +
			"preserved, so old links keep working. A repeated import applies what has changed on the controller since\n" +
			"the last one, and lists the changes and deletions on Dragoman that it leaves alone. With --database, it\n" +
			"also deletes the imported items that the controller no longer has.",
		Example: "  dragoman import k3k --config dragoman.yaml --database postgres://reader@db.example.org/opentalk --dry-run\n" +
			"  dragoman import k3k --config dragoman.yaml events.json rooms.json invites.json",
	}
	src := sourceFlags(c)
	c.Flags().StringVar(&database, "database", "", "`URL` of the controller's database; put the password in PGPASSWORD or ~/.pgpass")
	c.Flags().StringVar(&tenant, "tenant", "", "`ID` of the tenant to import, if the database has several")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "print the summary, but write nothing")
	c.Flags().BoolVar(&o.Overwrite, "overwrite", false, "also undo the changes, deletions and erasures of imported items on Dragoman")
	c.RunE = func(c *cobra.Command, files []string) error {
		if (database == "") == (len(files) == 0) || database == "" && tenant != "" {
			return usageError{errors.New("pass either files, or --database and optionally --tenant")}
		}
		loaded, err := src.load()
		if err != nil {
			return err
		}
		var site k3k.Site
		if database == "" {
			site.Items, err = readLists(files)
		} else if o.UserOf, err = serve.UserOfSubject(c.Context(), loaded.Config); err == nil {
			site, err = readOpenTalk(c.Context(), database, tenant)
		}
		if err != nil {
			return err
		}
		o.TrustMail, o.Progress = loaded.OIDC.TrustMail, importProgress(c)
		o.CheckDestination = checkDestinationWith(loaded.Recorder)
		return withOwnedStore(c, loaded, o.DryRun, func(env dialects.Env) error {
			env.Config = loaded.Section("k3k")
			done, err := k3k.Import(c.Context(), env, site, o)
			printImported(c, done, site, o.DryRun)
			if err != nil {
				return fmt.Errorf("the import stopped; run it again to continue: %w", err)
			}
			if len(done.Skipped) > 0 {
				return fmt.Errorf("%d of %d items were skipped", len(done.Skipped), done.Total)
			}
			return nil
		})
	}
	return c
}

func readOpenTalk(ctx context.Context, url, tenant string) (k3k.Site, error) {
	cfg, err := pgx.ParseConfig(url)
	if err != nil { // not reported: it might quote the password
		return k3k.Site{}, usageError{errors.New("invalid --database: expected a URL like postgres://USER@HOST/DATABASE")}
	}
	if cfg.ConnectTimeout == 0 {
		cfg.ConnectTimeout = 10 * time.Second
	}
	db := stdlib.OpenDB(*cfg)
	site, err := k3k.ReadDatabase(ctx, db, tenant)
	if err := errors.Join(err, db.Close()); err != nil {
		return site, fmt.Errorf("cannot read the OpenTalk database, so nothing was imported: %w", err)
	}
	return site, nil
}

// checkDestinationWith returns a function that checks a stream URL against recorder.stream_hosts.
func checkDestinationWith(r config.Recorder) func(context.Context, bridge.Secret) error {
	return func(ctx context.Context, url bridge.Secret) error {
		policy, err := serve.StreamDestinations(r)
		if err != nil {
			return err
		}
		destination, err := output.ParseURL(url)
		if err != nil {
			return err
		}
		return policy.Check(ctx, destination)
	}
}

// importProgress returns a function that prints the progress of a long import.
func importProgress(c *cobra.Command) func(done, total int) {
	sometimes := rate.Sometimes{Interval: 2 * time.Second}
	return func(done, total int) {
		if done%100 == 0 {
			sometimes.Do(func() { c.PrintErrf("%d of %d items\n", done, total) })
		}
	}
}

func printImported(c *cobra.Command, done k3k.Imported, site k3k.Site, dryRun bool) {
	printEach(c, "created: ", done.Created) // first, because this list can be long
	for _, why := range done.Skipped {
		c.PrintErrln(escapeControl(why, ""))
	}
	if site.MayBeLiveKit {
		c.PrintErrln("note: if the site's web frontend is 2.0 to 2.8, the k3k dialect needs frontend_version")
	}
	for _, room := range done.Encrypted {
		c.Printf("room %s has end-to-end encryption, which is not imported\n", escapeControl(room, ""))
	}
	printEach(c, "streaming targets cannot start yet: ", done.RefusedHosts)
	printEach(c, "left alone: ", done.LeftAlone)
	printEach(c, "replaced with the controller's version: ", done.Replaced)
	printEach(c, "deleted on the controller, and so on Dragoman: ", done.Deleted)
	c.Printf("events: %d, rooms without an event: %d, invites: %d, already present: %d\n", done.Events, done.Rooms, done.Invites, done.Present)
	for _, line := range []struct {
		label string
		count int
	}{
		{"users", done.Users},
		{"users who get no mail until a login verifies their address (see oidc.trust_mail)", done.Unverified},
		{"dial-in numbers", done.DialIns},
		{"streaming targets", done.Targets},
		{"changed dates of series", done.Exceptions},
		{"updated", done.Updated},
		{"deleted", len(done.Deleted)},
		{"differences left alone", len(done.LeftAlone)},
		{"rooms that their owners get at the next login with a verified mail address", done.Pending},
		{"recordings and other assets, not imported", site.Assets},
	} {
		if line.count > 0 {
			c.Printf("%s: %d\n", line.label, line.count)
		}
	}
	if dryRun {
		c.Println("dry run: nothing was written")
	}
}

func printEach(c *cobra.Command, prefix string, items []string) {
	for _, item := range items {
		c.Println(prefix + escapeControl(item, ""))
	}
}
