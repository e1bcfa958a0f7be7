package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/cpuguy83/go-md2man/v2/md2man"
	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"dragoman/config"
)

// manualCommand is a hidden command for packagers.
func manualCommand() *cobra.Command {
	return &cobra.Command{
		Use: "manual DIR", Short: "Write man pages and shell completions in the layout of /usr/share", Args: cobra.ExactArgs(1),
		Hidden: true,
		RunE:   func(c *cobra.Command, args []string) error { return writeShare(c.Root(), args[0]) },
	}
}

// writeShare writes man pages and shell completions under dir, in the layout of /usr/share.
func writeShare(root *cobra.Command, dir string) error {
	for _, f := range []struct {
		name  string
		write func(io.Writer) error
	}{
		{"bash-completion/completions/dragoman", func(w io.Writer) error { return root.GenBashCompletionV2(w, true) }},
		{"zsh/site-functions/_dragoman", root.GenZshCompletion},
		{"fish/vendor_completions.d/dragoman.fish", func(w io.Writer) error { return root.GenFishCompletion(w, true) }},
		{"man/man5/dragoman.yaml.5", writeConfigManual},
	} {
		var b bytes.Buffer
		if err := f.write(&b); err != nil {
			return err
		}
		name := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, b.Bytes(), 0o644); err != nil {
			return err
		}
	}
	pages := filepath.Join(dir, "man", "man1")
	if err := os.MkdirAll(pages, 0o755); err != nil {
		return err
	}
	root.DisableAutoGenTag = true
	walk(root, hideKeys)
	return doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "Dragoman " + buildVersion(), Manual: "Dragoman"}, pages)
}

// writeConfigManual writes the configuration reference as a man page.
func writeConfigManual(w io.Writer) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%% DRAGOMAN.YAML 5 \"\" \"Dragoman %s\" Dragoman\n\n", buildVersion())
	if err := config.WriteReference(&b, sections()); err != nil {
		return err
	}
	_, err := w.Write(md2man.Render(b.Bytes()))
	return err
}

// walk calls do for a command and all its subcommands.
func walk(c *cobra.Command, do func(*cobra.Command)) {
	do(c)
	for _, sub := range c.Commands() {
		walk(sub, do)
	}
}
