package main

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"dragoman/config/textfile"
	"dragoman/dialects/spreed/serverconf"
)

func importSpreed() *cobra.Command {
	c := &cobra.Command{
		Use: "spreed SERVER.CONF [FILE]", Short: "Convert the configuration of a spreed-webrtc server", Args: cobra.RangeArgs(1, 2),
		Long: "Writes the equivalent of a server.conf to FILE, or to standard output, and lists each setting that\n" +
			"has no equivalent on standard error. The result contains the old server's secrets, so that users keep\n" +
			"their accounts and contacts. An existing file is never overwritten.",
		Example: "  dragoman import spreed /etc/spreed/server.conf dragoman.yaml",
	}
	workDir := c.Flags().String("dir", "", "the old server's working directory, for relative paths (default: that of SERVER.CONF)")
	c.RunE = func(c *cobra.Command, args []string) error {
		text, err := readSpreedFile(args[0])
		if err != nil {
			return err
		}
		dir, err := filepath.Abs(cmp.Or(*workDir, filepath.Dir(args[0])))
		if err != nil {
			return err
		}
		result, err := serverconf.Convert(text, serverconf.Options{Dir: dir, ReadText: readSpreedFile})
		if err != nil {
			return fmt.Errorf("cannot convert %s: %w", args[0], err)
		}
		for _, note := range result.Dropped {
			c.PrintErrln("no equivalent:", escapeControl(note, ""))
		}
		for _, note := range result.Warnings {
			c.PrintErrln("warning:", escapeControl(note, ""))
		}
		return writeNew(cmp.Or(args[1:]...), 0o640, c.OutOrStdout(), func(w io.Writer) error {
			_, err := w.Write(result.YAML)
			return err
		})
	}
	return c
}

// readSpreedFile reads a server.conf, or the token file that it names.
func readSpreedFile(name string) (string, error) {
	data, err := textfile.ReadBytes(name, serverconf.MaxSize)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, describeEncoding(text, err))
	}
	return text, nil
}
