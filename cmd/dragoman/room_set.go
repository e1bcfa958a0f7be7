package main

import (
	"errors"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
)

func roomSet(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "set ROOM", Short: "Change the settings of a room", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Changes the settings of a room that is neither configured nor a user's. Settings that you do not name stay.\n" +
			"Participants stay connected. Some settings, such as --limit, can only change while a kept room does not run.",
		Example: "  dragoman room set board --title \"Board meeting\" --waiting-room=false --keep",
		RunE: func(c *cobra.Command, args []string) error {
			settings := readChangedSettings(c)
			if len(settings) == 0 {
				return usageError{errors.New("no setting is given: pass a flag such as --title or --waiting-room")}
			}
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := client.ChangeRoom(c.Context(), args[0], settings)
			if err != nil {
				return err
			}
			return writeOutput(c, output, r, func(t *table) { writeRoom(t, r) })
		},
	}
	addSettingFlags(c, new(admin.Settings))
	c.Flags().Bool("keep", false, "keep the room when it is empty, and across restarts; only \"room delete\" ends that")
	outputFlag(c, &output)
	return c
}

// readChangedSettings returns the values of the flags on the command line, by their keys in the admin API.
func readChangedSettings(c *cobra.Command) map[string]any {
	settings := map[string]any{}
	live, fixed := bridge.SettingKeys()
	for _, key := range slices.Concat(live, fixed, []string{"keep"}) {
		flag := c.Flags().Lookup(config.FlagName(key))
		if !flag.Changed {
			continue
		}
		switch text := flag.Value.String(); flag.Value.Type() {
		case "bool":
			settings[key] = text == "true"
		case "int":
			settings[key], _ = strconv.Atoi(text) // the flag has parsed it
		default:
			settings[key] = text
		}
	}
	return settings
}
