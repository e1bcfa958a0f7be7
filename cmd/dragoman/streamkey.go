package main

import (
	"time"

	"github.com/spf13/cobra"

	"dragoman/dialects/admin"
)

func streamKeyCommand() *cobra.Command {
	c := &cobra.Command{Use: "stream-key", Short: "Manage the keys of WHIP encoders and WHEP players"}
	t := nodeFlags(c)
	c.AddCommand(streamKeyCreate(t), streamKeyList(t), streamKeyDelete(t))
	return c
}

func streamKeyCreate(n *adminTarget) *cobra.Command {
	var in admin.StreamKeyRequest
	var validFor time.Duration
	var output string
	c := &cobra.Command{
		Use: "create ROOM", Short: "Create a stream key", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Prints the URL and the bearer token for an encoder such as OBS or, with --play, for a player.\n" +
			"The server stores only a hash of the key, so it cannot be shown again.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			if in.Room = args[0]; validFor != 0 {
				in.ValidFor = validFor.String()
			}
			key, err := client.CreateStreamKey(c.Context(), in)
			if err != nil {
				return err
			}
			return writeOutput(c, output, key, func(t *table) {
				t.row("id", key.ID)
				t.row("url", key.URL)
				t.row("key", key.Key)
			})
		},
	}
	c.Flags().StringVar(&in.Name, "name", "", "participant name that the meeting sees (default Stream, or Viewer with --play)")
	c.Flags().BoolVar(&in.Play, "play", false, "create a key for playing (WHEP) instead of publishing (WHIP)")
	c.Flags().StringVar(&in.PairedWith, "paired-with", "", "with --play: `ID` of the key of an encoder in the same hall; the players get neither its audio nor its video")
	c.Flags().BoolVar(&in.Screen, "screen", false, "publish the stream as a shared screen instead of a camera")
	c.Flags().BoolVar(&in.Consent, "consent", false, "include the stream in recordings; its publisher has agreed")
	c.Flags().BoolVar(&in.StreamConsent, "stream-consent", false, "include the stream when the meeting is streamed to the public; its publisher has agreed")
	c.Flags().DurationVar(&validFor, "valid-for", 0, "time until the key expires (default unlimited)")
	outputFlag(c, &output)
	return c
}

func streamKeyList(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "list [ROOM]", Short: "List the stream keys", Args: cobra.MaximumNArgs(1), ValidArgsFunction: n.completeRooms,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			keys, err := client.StreamKeys(c.Context(), append(args, "")[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, keys, func(t *table) {
				t.row("ID", "ROOM", "NAME", "USE", "EXPIRES")
				for _, k := range keys {
					use, expires := "camera", "never"
					switch {
					case k.PairedWith != "":
						use = "play, paired with " + k.PairedWith
					case k.Play:
						use = "play"
					case k.Screen:
						use = "screen"
					}
					if !k.Expires.IsZero() {
						expires = k.Expires.Local().Format(time.DateTime)
					}
					t.row(k.ID, k.Room, k.Name, use, expires)
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func streamKeyDelete(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "delete ID", Short: "Delete a stream key and end its sessions", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			return client.DeleteStreamKey(c.Context(), args[0])
		},
	}
}
