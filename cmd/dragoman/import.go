package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"dragoman/bridge/persist"
	"dragoman/cmd/serve"
	"dragoman/dialects"
	"dragoman/dialects/k3k"
)

func importCommand() *cobra.Command {
	c := &cobra.Command{Use: "import", Short: "Import data from a server that Dragoman replaces"}
	c.AddCommand(importK3K())
	return c
}

func importK3K() *cobra.Command {
	c := &cobra.Command{
		Use: "k3k FILE…", Short: "Import events, rooms and invites from an OpenTalk controller", Args: cobra.MinimumNArgs(1),
		Long: "Imports the controller's responses to GET /v1/events, /v1/rooms and /v1/rooms/ID/invites into the\n" +
			"configured database. IDs, passwords and invite codes are preserved, so old links keep working.\n" +
			"Each owner must have logged in to Dragoman once. Items that already exist are not changed.",
		Example: "  dragoman import k3k --config dragoman.yaml events.json rooms.json invites.json",
	}
	src := sourceFlags(c)
	c.RunE = func(c *cobra.Command, files []string) error {
		loaded, err := src.load()
		if err != nil {
			return err
		}
		items, err := readLists(files)
		if err != nil {
			return err
		}
		return serve.WithStore(c.Context(), loaded.Config, func(store persist.Store) error {
			done, err := k3k.Import(c.Context(), dialects.Env{Store: store, Config: loaded.Section("k3k")}, items)
			for _, why := range done.Skipped {
				c.PrintErrln(escapeControl(why, ""))
			}
			c.Printf("events: %d, rooms without an event: %d, invites: %d, already present: %d\n", done.Events, done.Rooms, done.Invites, done.Present)
			if err == nil && len(done.Skipped) > 0 {
				err = fmt.Errorf("%d of %d items were skipped", len(done.Skipped), len(items))
			}
			return err
		})
	}
	return c
}

// readLists returns the items of all JSON arrays in the files. A file may have several pages.
func readLists(files []string) (items []json.RawMessage, err error) {
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for d := json.NewDecoder(bytes.NewReader(data)); d.More(); {
			var page []json.RawMessage
			if d.Decode(&page) != nil {
				return nil, fmt.Errorf("%s: invalid data near byte %d: expected JSON arrays, as the controller returns them", name, d.InputOffset())
			}
			items = append(items, page...)
		}
	}
	return items, nil
}
