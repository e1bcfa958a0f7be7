package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func roomKick(n *node) *cobra.Command {
	var kick admin.Kick
	c := &cobra.Command{
		Use: "kick ROOM WHO", Short: "Throw somebody out of a room", Args: cobra.ExactArgs(2),
		Long: "Throws somebody out of a room. WHO is a name, or an id as \"dragoman room show\" has it.",
		RunE: func(c *cobra.Command, args []string) error {
			return withPeople(c.Context(), n, args[0], args[1:], func(client *ctl.Client, ids []bridge.ParticipantID) error {
				kick.Participant = ids[0]
				return client.Kick(c.Context(), args[0], kick)
			})
		},
		ValidArgsFunction: n.completePeople,
	}
	c.Flags().BoolVar(&kick.Ban, "ban", false, "refuse this user, or this guest's address, until the room ends or \"room unban\" is run")
	c.Flags().StringVar(&kick.Reason, "reason", "", "what they are told, where their client shows it")
	return c
}

func roomMute(n *node, off bool) *cobra.Command {
	var video, ask bool
	c := &cobra.Command{
		Use: "mute ROOM [WHO…]", Short: "Silence somebody in a room, or everybody but moderators", Args: cobra.MinimumNArgs(1),
		Long: "Silences somebody in a room, or everybody but moderators: what they send reaches nobody until\n" +
			"\"dragoman room unmute\". WHO is a name, or an id as \"dragoman room show\" has it.",
		ValidArgsFunction: n.completePeople,
	}
	if off {
		c.Use, c.Short = "unmute ROOM [WHO…]", "Let somebody be heard again in a room"
		c.Long = "Takes back \"dragoman room mute\". Who is then still muted has done so themselves."
	} else {
		c.Flags().BoolVar(&ask, "ask", false, "ask their clients to mute, and force nobody")
	}
	c.Flags().BoolVar(&video, "video", false, "the camera instead of the microphone")
	c.RunE = func(c *cobra.Command, args []string) error {
		return withPeople(c.Context(), n, args[0], args[1:], func(client *ctl.Client, ids []bridge.ParticipantID) error {
			mute := admin.Mute{Participants: ids, Track: "audio", Force: !ask, Off: off}
			if video {
				mute.Track = "video"
			}
			return client.Mute(c.Context(), args[0], mute)
		})
	}
	return c
}

func roomLock(n *node, on bool) *cobra.Command {
	c := &cobra.Command{
		Use: "lock ROOM", Short: "Let nobody into a room any more, but those who give the moderators' password", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			return client.Lock(c.Context(), args[0], on)
		},
		ValidArgsFunction: n.completeRooms,
	}
	if !on {
		c.Use, c.Short = "unlock ROOM", "Let people into a room again"
	}
	return c
}

func roomMove(n *node) *cobra.Command {
	return &cobra.Command{
		Use: "move ROOM WHO OTHER", Short: "Invite somebody in a room to another one", Args: cobra.ExactArgs(3),
		Long: "Invites somebody in a room to another one. Clients that know such invitations go there; others\n" +
			"stay. WHO is a name, or an id as \"dragoman room show\" has it.",
		RunE: func(c *cobra.Command, args []string) error {
			return withPeople(c.Context(), n, args[0], args[1:2], func(client *ctl.Client, ids []bridge.ParticipantID) error {
				return client.Move(c.Context(), args[0], admin.Move{Participant: ids[0], Room: args[2]})
			})
		},
		ValidArgsFunction: n.completePeople,
	}
}

// withPeople does something with people of a room who are named as others see them, or by id.
func withPeople(ctx context.Context, n *node, room string, named []string, do func(*ctl.Client, []bridge.ParticipantID) error) error {
	client, err := n.client()
	if err != nil {
		return err
	}
	var ids []bridge.ParticipantID
	if len(named) > 0 {
		r, err := client.Room(ctx, room)
		if err != nil {
			return err
		}
		for _, who := range named {
			id, err := whoIs(r, who)
			if err != nil {
				return err
			}
			ids = append(ids, id)
		}
	}
	return do(client, ids)
}

// whoIs finds somebody in a room. Several people may have one name.
func whoIs(r admin.Room, who string) (id bridge.ParticipantID, err error) {
	var found []string
	for _, p := range slices.Concat(r.Participants, r.Hidden) {
		if p.ID == who || p.Name == who {
			found = append(found, p.ID)
		}
	}
	switch len(found) {
	case 0:
		return id, &ctl.Refusal{Status: 404, Message: fmt.Sprintf("nobody in %s is called %q: \"dragoman room show\" lists who is there", r.ID, who)}
	case 1:
		return id, id.UnmarshalText([]byte(found[0]))
	}
	return id, usageError{fmt.Errorf("there are %d people called %q in %s: say which by id, one of %s", len(found), who, r.ID, strings.Join(found, ", "))}
}
