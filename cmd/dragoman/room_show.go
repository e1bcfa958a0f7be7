package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
)

func roomShow(n *adminTarget) *cobra.Command {
	var output string
	var departed bool
	c := &cobra.Command{
		Use: "show ROOM", Short: "Show a room and its participants", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Shows a room and its participants. ROOM is its name, its address, or its title in \"room list\".",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			r, err := findRoom(c.Context(), client, args[0])
			if err == nil && departed && !r.NameHidden {
				r.Departed, err = client.Departed(c.Context(), r.ID)
			}
			if err != nil {
				return err
			}
			warnOfUnanswered(c, r.Unanswered)
			return writeOutput(c, output, r, func(t *table) { writeRoom(t, r) })
		},
	}
	c.Flags().BoolVar(&departed, "departed", false, "also list the participants who have left the current meeting")
	outputFlag(c, &output)
	return c
}

// findRoom also accepts a title. The commands that change a room do not, because any host can choose any title.
func findRoom(ctx context.Context, client *ctl.Client, text string) (admin.Room, error) {
	r, err := client.Room(ctx, text)
	if exitCode(err) != exitNotFound {
		return r, err
	}
	rooms, _ := client.AllRooms(ctx) // the first error remains
	rooms = slices.DeleteFunc(rooms, func(r admin.Room) bool { return r.ID != text && !strings.EqualFold(r.Title, text) })
	switch {
	case len(rooms) == 0 || text == "":
		return r, err
	case len(rooms) > 1:
		return r, fmt.Errorf("%w; %d rooms have that title, and \"dragoman room list\" shows their names", err, len(rooms))
	case rooms[0].NameHidden:
		return rooms[0], nil
	}
	return client.Room(ctx, rooms[0].ID)
}

func writeRoom(t *table, r admin.Room) {
	t.row("room", r.ID)
	if r.Title != "" && r.Title != r.ID {
		t.row("title", r.Title)
	}
	if o := r.Owner; o != (admin.Owner{}) {
		t.row("owner", strings.Join(strings.Fields(o.Name+" "+o.Mail+" "+string(o.User)), " "))
	}
	t.row("members", members(r))
	writePlacement(t, r)
	if r.WaitingRoom {
		t.row("admission", "through the waiting room")
	}
	if r.Waiting > 0 {
		t.row("waiting", strconv.Itoa(r.Waiting))
	}
	t.row("locked", yesNo(r.Locked))
	t.row("password", r.PasswordStatus())
	if len(r.Secured) > 0 {
		t.row("passwords", strings.Join(r.Secured, ", "))
	}
	if r.Ends != nil {
		t.row("ends", r.Ends.Local().Format(time.DateTime))
	}
	if r.Stopped {
		t.row("running", "no; the next join opens it")
	}
	if r.Restored != nil {
		t.row("restored", r.Restored.String())
	}
	if len(r.Participants)+len(r.Hidden) > 0 {
		writeRoomMembers(t, r)
	}
	if len(r.Departed) > 0 {
		t.row()
		t.row("DEPARTED", "DIALECT", "LEFT", "ID")
	}
	for _, d := range r.Departed {
		t.row(d.Name, d.Dialect, d.Left.Local().Format(time.DateTime), d.ID)
	}
}

func writeRoomMembers(t *table, r admin.Room) {
	t.row()
	t.row("NAME", "DIALECT", "ROLE", "NODE", "LOSS", "ROUND TRIP", "STREAMS", "ID")
	for i, p := range slices.Concat(r.Participants, r.Hidden) {
		var streams []string
		for _, s := range p.Streams {
			streams = append(streams, fmt.Sprintf("%s (audio %s, video %s)", s.Source, s.Audio, s.Video))
		}
		name := p.Name
		if i >= len(r.Participants) {
			name = cmp.Or(name, p.User) + " (hidden)"
		}
		if p.Group != "" {
			name += " (in " + cmp.Or(r.BreakoutRooms[p.Group], "a closed breakout room") + ")"
		}
		if p.NearBan {
			name += " (waiting; may be banned)"
		} else if p.Waiting {
			name += " (waiting)"
		}
		if p.Kind == "federated" {
			name += strings.TrimSuffix(" (federated from "+p.From, " from ") + ")"
		}
		loss, roundTrip := formatQuality(p.Connection)
		t.row(name, p.Dialect, p.Role, cmp.Or(p.Node, "-"), loss, roundTrip, strings.Join(streams, ", "), p.ID)
	}
}

// formatQuality returns the cells for a participant's loss and round trip.
func formatQuality(c admin.Connection) (loss, roundTrip string) {
	loss, roundTrip = "-", "-"
	if c.Unreached {
		loss = "no media"
	} else if c.Loss != nil {
		loss = fmt.Sprintf("%.0f%% up, %.0f%% down", c.Loss.Up, c.Loss.Down)
	}
	if c.RoundTrip > 0 {
		roundTrip = fmt.Sprintf("%.0f ms", math.Ceil(c.RoundTrip))
	}
	return loss, roundTrip
}

// writePlacement writes the rows about the nodes that carry a room in a cluster.
func writePlacement(t *table, r admin.Room) {
	if r.Node == "" {
		return
	}
	t.row("runs on", r.Node)
	for _, relay := range r.Relays {
		t.row("relay", fmt.Sprintf("%s to %s, tracks: %d", relay.From, relay.To, relay.Tracks))
	}
}
