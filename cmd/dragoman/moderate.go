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

func roomKick(t *adminTarget) *cobra.Command {
	var kick admin.Kick
	c := &cobra.Command{
		Use: "kick ROOM WHO", Short: "Kick a participant from a room", Args: cobra.ExactArgs(2),
		Long: "Kicks a participant from a room. WHO is a display name, or an ID from \"dragoman room show\".",
		RunE: func(c *cobra.Command, args []string) error {
			return kickParticipant(c.Context(), t, args[0], args[1], kick)
		},
		ValidArgsFunction: t.completeParticipants,
	}
	c.Flags().BoolVar(&kick.Ban, "ban", false, "also refuse the return of this person, as \"room ban\" does")
	c.Flags().StringVar(&kick.Reason, "reason", "", "reason shown to the participant, if the client supports it")
	return c
}

func roomBan(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "ban ROOM WHO", Short: "Kick a participant, and refuse its return", Args: cobra.ExactArgs(2),
		Long: "Kicks a participant, and refuses this person until \"room unban\" is run. In a room that is neither configured nor stored,\n" +
			"the ban ends with the meeting. It also affects unknown guests at the same address; \"room bans\" shows for how long.\n" +
			"WHO is a display name, or an ID from \"dragoman room show --departed\": the participant may have left the meeting.",
		RunE: func(c *cobra.Command, args []string) error {
			return kickParticipant(c.Context(), t, args[0], args[1], admin.Kick{Ban: true})
		},
		ValidArgsFunction: t.completeParticipants,
	}
}

// kickParticipant completes and sends a request. A ban applies to a departed participant if no present one matches.
func kickParticipant(ctx context.Context, t *adminTarget, room, who string, kick admin.Kick) error {
	client, err := t.client()
	if err != nil {
		return err
	}
	r, err := client.Room(ctx, room)
	if err != nil {
		return err
	}
	kick.Participant, err = findParticipant(r, who)
	if kick.Ban && exitCode(err) == exitNotFound {
		kick.Participant, err = findDeparted(ctx, client, r.ID, who)
	}
	if err != nil {
		return err
	}
	return client.Kick(ctx, room, kick)
}

func findDeparted(ctx context.Context, client *ctl.Client, room, who string) (bridge.ParticipantID, error) {
	departed, err := client.Departed(ctx, room)
	if err != nil {
		return bridge.ParticipantID{}, err
	}
	r := admin.Room{ID: room}
	for _, d := range departed {
		r.Participants = append(r.Participants, admin.Participant{ID: d.ID, Name: d.Name})
	}
	return findParticipant(r, who)
}

func roomAdmit(t *adminTarget) *cobra.Command {
	var reject bool
	c := &cobra.Command{
		Use: "admit ROOM WHO…", Short: "Admit participants from the waiting room", Args: cobra.MinimumNArgs(2),
		Long: "Admits participants from the waiting room. WHO is a display name, or an ID from \"dragoman room show\".",
		RunE: func(c *cobra.Command, args []string) error {
			return withParticipants(c.Context(), t, args[0], args[1:], func(client *ctl.Client, ids []bridge.ParticipantID) error {
				for _, id := range ids {
					if err := client.Admit(c.Context(), args[0], admin.Admit{Participant: id, Reject: reject}); err != nil {
						return err
					}
				}
				return nil
			})
		},
		ValidArgsFunction: t.completeParticipants,
	}
	c.Flags().BoolVar(&reject, "reject", false, "disconnect the participants instead")
	return c
}

func roomMute(t *adminTarget, off bool) *cobra.Command {
	var video, ask bool
	c := &cobra.Command{
		Use: "mute ROOM [WHO…]", Short: "Force-mute participants, by default all except moderators", Args: cobra.MinimumNArgs(1),
		Long: "Force-mutes the named participants, or all except moderators. Their media is not forwarded until\n" +
			"\"dragoman room unmute\". WHO is a display name, or an ID from \"dragoman room show\".",
		ValidArgsFunction: t.completeParticipants,
	}
	if off {
		c.Use, c.Short = "unmute ROOM [WHO…]", "Lift a forced mute"
		c.Long = "Reverts \"dragoman room mute\". Participants who muted themselves stay muted."
	} else {
		c.Flags().BoolVar(&ask, "ask", false, "ask the clients to mute instead of forcing them")
	}
	c.Flags().BoolVar(&video, "video", false, "apply to video instead of audio")
	c.RunE = func(c *cobra.Command, args []string) error {
		return withParticipants(c.Context(), t, args[0], args[1:], func(client *ctl.Client, ids []bridge.ParticipantID) error {
			mute := admin.Mute{Participants: ids, Track: "audio", Force: !ask, Off: off}
			if video {
				mute.Track = "video"
			}
			return client.Mute(c.Context(), args[0], mute)
		})
	}
	return c
}

func roomLock(t *adminTarget, on bool) *cobra.Command {
	c := &cobra.Command{
		Use: "lock ROOM", Short: "Lock a room against new participants", Args: cobra.ExactArgs(1),
		Long: "Refuses new participants, except those with the moderator password or a moderator link.\n" +
			"Participants that the room recognizes can return. The lock ends when the last participant leaves.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			return client.Lock(c.Context(), args[0], on)
		},
		ValidArgsFunction: t.completeRooms,
	}
	if !on {
		c.Use, c.Short = "unlock ROOM", "Unlock a room"
		c.Long = "Lets new participants join a locked room again. Passwords, bans and the waiting room still apply."
	}
	return c
}

func roomMove(t *adminTarget) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use: "move ROOM WHO OTHER", Short: "Invite a participant to another room, or move it there", Args: cobra.ExactArgs(3),
		Long: "Invites a participant to move to the room OTHER. Clients that do not support this stay where they\n" +
			"are. With --force, the server moves a client of any dialect without a reconnect. WHO is a display name,\n" +
			"or an ID from \"dragoman room show\".",
		RunE: func(c *cobra.Command, args []string) error {
			return withParticipants(c.Context(), t, args[0], args[1:2], func(client *ctl.Client, ids []bridge.ParticipantID) error {
				return client.Move(c.Context(), args[0], admin.Move{Participant: ids[0], Room: args[2], Force: force})
			})
		},
		ValidArgsFunction: t.completeParticipants,
	}
	c.Flags().BoolVar(&force, "force", false, "move the participant instead of inviting it; it needs no password for OTHER")
	return c
}

// withParticipants resolves display names or IDs in a room, and calls do with the IDs.
func withParticipants(ctx context.Context, t *adminTarget, room string, named []string, do func(*ctl.Client, []bridge.ParticipantID) error) error {
	client, err := t.client()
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
			id, err := findParticipant(r, who)
			if err != nil {
				return err
			}
			ids = append(ids, id)
		}
	}
	return do(client, ids)
}

// findParticipant finds a participant by ID or display name. The name of players may lack their number, which keeps
// changing. An ambiguous name is an error.
func findParticipant(r admin.Room, who string) (id bridge.ParticipantID, err error) {
	var found []string
	for _, p := range slices.Concat(r.Participants, r.Hidden) {
		if p.ID == who || p.Name == who || p.Players > 0 && p.Name == fmt.Sprintf("%s (%d)", who, p.Players) {
			found = append(found, p.ID)
		}
	}
	switch len(found) {
	case 0:
		return id, &ctl.Refusal{Status: 404, Message: fmt.Sprintf("room %s has no participant %q: list the participants with \"dragoman room show\"", r.ID, who)}
	case 1:
		return id, id.UnmarshalText([]byte(found[0]))
	}
	return id, usageError{fmt.Errorf("%d participants are named %q in room %s: specify one by ID: %s", len(found), who, r.ID, strings.Join(found, ", "))}
}
