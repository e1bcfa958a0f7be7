package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge/store"
	"dragoman/bridge/store/staging"
	"dragoman/cluster"
	"dragoman/cmd/serve"
)

func storeCommand() *cobra.Command {
	c := &cobra.Command{Use: "store", Short: "Back up, restore and maintain the database"}
	c.AddCommand(storeBackup(), storeRestore(), storeCheck(), storeQueue(), storeRotateKey(), storeExportUser(), storeEraseUser())
	c.AddCommand(storeAcceptTimeline())
	return c
}

// withMaintenance opens the store of a command's configuration.
func withMaintenance(c *cobra.Command, src *configSource, use func(*serve.Maintenance) error) error {
	loaded, err := src.load()
	if err != nil {
		return err
	}
	if local := c.Flag("from-data-dir"); local != nil && local.Value.String() == "true" {
		loaded.Store.URL, loaded.Cluster = "", cluster.DefaultSettings()
	}
	m, err := serve.OpenMaintenance(c.Context(), loaded.Config)
	if err != nil {
		return err
	}
	return errors.Join(use(m), m.Close())
}

func storeBackup() *cobra.Command {
	c := &cobra.Command{
		Use: "backup FILE", Short: "Write a backup of the store", Args: cobra.ExactArgs(1),
		Long: "Writes a consistent snapshot of the store, while the nodes keep running. The file can be restored\n" +
			"into SQLite or PostgreSQL. It contains the keys that decrypt it, so protect it like store.key.\n" +
			"An existing FILE is replaced only by a complete backup. With -, it is written to standard output.",
		Example: "  dragoman store backup --config /etc/dragoman/dragoman.yaml /var/backups/dragoman.backup",
	}
	src := sourceFlags(c)
	c.Flags().Bool("from-data-dir", false, "back up the SQLite store in data_dir, although store.url is set")
	c.RunE = func(c *cobra.Command, args []string) error {
		return withMaintenance(c, src, func(m *serve.Maintenance) error {
			var counts store.Counts
			err := writeBinary(c, args[0], func(to io.Writer) (err error) {
				counts, err = m.WriteBackup(c.Context(), to)
				return err
			})
			if err != nil {
				return fmt.Errorf("backup failed: %w", err)
			}
			c.PrintErrln("backed up", describeCounts(counts))
			return nil
		})
	}
	return c
}

// writeBinary writes to standard output if name is "-". Otherwise it replaces a file atomically, with mode 0600.
func writeBinary(c *cobra.Command, name string, write func(io.Writer) error) error {
	if out := c.OutOrStdout(); name == "-" {
		if escaping, ok := out.(escapingWriter); ok {
			out = escaping.to
		}
		if isTerminal(out) {
			return usageError{errors.New("standard output is a terminal: redirect it, or name a file")}
		}
		return write(out)
	}
	if err := checkReplaceable(name); err != nil {
		return err
	}
	f, err := staging.Create(name)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Install()
	}
	return errors.Join(err, f.Discard())
}

// checkReplaceable refuses to overwrite anything but an empty file or an earlier backup.
func checkReplaceable(name string) error {
	info, err := os.Stat(name)
	if errors.Is(err, os.ErrNotExist) || err == nil && info.Mode().IsRegular() && info.Size() == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err := store.ReadBackup(f); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s exists and is not a backup: choose another file name", name)
}

// openBinary opens a file, or standard input if name is "-".
func openBinary(c *cobra.Command, name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(c.InOrStdin()), nil
	}
	return os.Open(name)
}

func describeCounts(counts store.Counts) string {
	if len(counts) == 0 {
		return "0 records"
	}
	var parts []string
	for _, n := range counts {
		parts = append(parts, fmt.Sprintf("%s %d", n.Table, n.Records))
	}
	return fmt.Sprintf("%d records: %s", counts.Total(), strings.Join(parts, ", "))
}

func storeRestore() *cobra.Command {
	var replace bool
	var user string
	c := &cobra.Command{
		Use: "restore FILE", Short: "Restore a backup into the configured store", Args: cobra.ExactArgs(1),
		Long: "Restores a backup into the configured SQLite or PostgreSQL store, and encrypts it with the configured\n" +
			"key, which may differ from the original. All nodes must be stopped. A failed restore changes nothing.\n" +
			"Access that the replaced store has revoked stays revoked; the command lists it.\n" +
			"If it is interrupted, run it again with --replace. With -, the backup is read from standard input.",
		Example: "  dragoman store restore --config /etc/dragoman/dragoman.yaml /var/backups/dragoman.backup",
	}
	src := sourceFlags(c)
	c.Flags().BoolVar(&replace, "replace", false, "delete the records that the store has")
	c.Flags().StringVar(&user, "user", "", "name or ID of the user that runs the node and will own new files")
	c.RunE = func(c *cobra.Command, args []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		in, err := openBinary(c, args[0])
		if err != nil {
			return err
		}
		defer in.Close()
		b, err := store.ReadBackup(in)
		if err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		setOwner, unowned, err := prepareOwnership(loaded, listStoreFiles(loaded.Config), user)
		if err != nil {
			return err
		}
		counts, err := serve.Restore(c.Context(), loaded.Config, b, store.RestoreOptions{Replace: replace, SetOwner: setOwner})
		if errors.Is(err, store.ErrNotEmpty) {
			err = fmt.Errorf("%w; pass --replace to delete them", err)
		}
		if err != nil {
			return fmt.Errorf("restore failed: %w", err)
		}
		c.Printf("restored the backup of %s, %s\n", b.Created().Format(time.RFC3339), describeCounts(counts))
		writeRestoreReport(c, b.Report())
		if slices.ContainsFunc(counts, isQueue) {
			c.PrintErrln(heldNotice)
		}
		adviseOwner(c, unowned)
		return nil
	}
	return c
}

func storeCheck() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "check [FILE]", Short: "Verify the store or a backup", Args: cobra.MaximumNArgs(1),
		Long: "Verifies that the configured store is intact and that all encrypted values can be read. With FILE,\n" +
			"it restores that backup into a temporary store and verifies the result; this needs no configuration.",
	}
	src := sourceFlags(c)
	outputFlag(c, &output)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return withMaintenance(c, src, func(m *serve.Maintenance) error {
				r, err := m.Check(c.Context())
				if err != nil {
					return fmt.Errorf("store check failed: %w", err)
				}
				return writeStoreReport(c, output, r, time.Time{})
			})
		}
		in, err := openBinary(c, args[0])
		if err != nil {
			return err
		}
		defer in.Close()
		r, created, err := serve.CheckBackup(c.Context(), in)
		if err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		return writeStoreReport(c, output, r, created)
	}
	return c
}

// writeStoreReport prints the result of a check. created is zero unless a backup was checked.
func writeStoreReport(c *cobra.Command, output string, r store.Report, created time.Time) error {
	value := struct {
		store.Report
		Created time.Time `json:"created,omitzero"`
	}{r, created}
	err := writeOutput(c, output, value, func(t *table) {
		if created.IsZero() {
			t.row("database", r.Engine+", migration "+r.Migration)
			t.row("running nodes", cmp.Or(strings.Join(r.Nodes, ", "), "none"))
		} else {
			t.row("backup of", created.Format(time.RFC3339))
		}
		if r.PreviousKey {
			t.row("key", `the previous one; run "dragoman store rotate-key"`)
		}
		for _, n := range r.Records {
			t.row(n.Table, strconv.FormatInt(n.Records, 10))
		}
		t.row("encrypted values", strconv.FormatInt(r.Secrets.Readable, 10))
		t.row("result", cmp.Or(strings.Join(r.Problems, "; "), "ok"))
	})
	if err == nil && len(r.Problems) > 0 {
		err = fmt.Errorf("store check failed: %s", r.Problems[0])
	}
	return err
}

func storeRotateKey() *cobra.Command {
	var newIdentity bool
	c := &cobra.Command{
		Use: "rotate-key", Short: "Encrypt the store with a new store.key", Args: cobra.NoArgs,
		Long: "Encrypts the store with store.key, while the nodes keep running. First set the new key as store.key\n" +
			"and the current one as store.previous_key, and restart the nodes one at a time.",
	}
	src := sourceFlags(c)
	c.Flags().BoolVar(&newIdentity, "new-identity", false, "also replace the key of clients' IDs and tokens; all nodes must be stopped")
	c.RunE = func(c *cobra.Command, _ []string) error {
		return withMaintenance(c, src, func(m *serve.Maintenance) error {
			n, err := m.Rotate(c.Context(), newIdentity)
			if err != nil {
				return fmt.Errorf("key rotation failed: %w", err)
			}
			c.Printf("encrypted %d values with store.key\n", n.Readable)
			if n.Unreadable > 0 {
				return fmt.Errorf("%d values were not changed, because no configured key decrypts them", n.Unreadable)
			}
			c.Println("store.previous_key is no longer needed")
			if newIdentity {
				c.Println("replaced the identity key; the tokens that it has signed are invalid")
			} else {
				c.Println("clients' tokens stay valid; if the old key has leaked, stop all nodes and run the command with --new-identity")
			}
			return nil
		})
	}
	return c
}
