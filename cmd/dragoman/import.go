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
	c := &cobra.Command{Use: "import", Short: "Bring along what an old server has stored"}
	c.AddCommand(importK3K())
	return c
}

func importK3K() *cobra.Command {
	c := &cobra.Command{
		Use: "k3k FILE…", Short: "Import events, rooms and invites of an OpenTalk controller", Args: cobra.MinimumNArgs(1),
		Long: "Reads the controller's answers to GET /v1/events, /v1/rooms and /v1/rooms/ID/invites into the\n" +
			"database of the configuration. Ids, passwords and invite codes stay the same, so old links\n" +
			"work. Owners have to have logged in here once. What is there already is left as it is.",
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
				c.PrintErrln(visible(why, ""))
			}
			c.Printf("events: %d, rooms without an event: %d, invites: %d, already there: %d\n", done.Events, done.Rooms, done.Invites, done.Present)
			if err == nil && len(done.Skipped) > 0 {
				err = fmt.Errorf("%d of %d items were left out", len(done.Skipped), len(items))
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
				return nil, fmt.Errorf("%s: want JSON arrays, as the controller answers them; there is something else near byte %d", name, d.InputOffset())
			}
			items = append(items, page...)
		}
	}
	return items, nil
}
