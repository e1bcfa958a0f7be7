package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects/admin"
)

func roomCommand() *cobra.Command {
	c := &cobra.Command{Use: "room", Short: "Manage rooms through the admin API"}
	c.Long = "Manages rooms through the admin API. ROOM is a room's name or, for an existing room, a meeting's\naddress, one of its links, or the code in those."
	t := nodeFlags(c)
	c.AddCommand(roomList(t), roomShow(t), roomCreate(t), roomPassword(t), roomClose(t), roomDelete(t), roomCard(t),
		roomRemoved(t), roomPurge(t), roomAccess(t), roomInvite(t), roomLink(t), roomDialIn(t), roomAdmit(t), roomBan(t), roomBans(t),
		roomUnban(t), roomKick(t), roomMute(t, false), roomMute(t, true), roomLock(t, true), roomLock(t, false), roomMove(t),
		roomPeer(t), roomUnpeer(t), roomPeerings(t))
	return c
}

func roomList(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "list", Short: "List the running, configured and kept rooms of all nodes", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			rooms, err := client.AllRooms(c.Context())
			if err != nil {
				return err
			}
			return writeOutput(c, output, rooms, func(t *table) {
				t.row("ROOM", "MEMBERS", "LOCKED", "PASSWORD", "SINCE", "WAITING", "OWNER", "TITLE")
				for _, r := range rooms {
					t.row(r.ID, members(r), yesNo(r.Locked), r.PasswordStatus(), r.Created.Local().Format(time.DateTime),
						strconv.Itoa(r.Waiting), cmp.Or(r.Owner.Mail, string(r.Owner.User), "-"), cmp.Or(r.Title, "-"))
				}
			})
		},
	}
	outputFlag(c, &output)
	return c
}

func members(r admin.Room) string {
	if r.Max > 0 {
		return fmt.Sprintf("%d of %d", r.Members, r.Max)
	}
	return strconv.Itoa(r.Members)
}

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
	t.row("NAME", "DIALECT", "ROLE", "STREAMS", "ID")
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
		t.row(name, p.Dialect, p.Role, strings.Join(streams, ", "), p.ID)
	}
}

func roomCreate(n *adminTarget) *cobra.Command {
	var (
		output string
		spec   admin.Spec
	)
	c := &cobra.Command{
		Use: "create ROOM", Short: "Create a room", Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			spec.ID = args[0]
			if err := readPasswords(c, &spec); err != nil {
				return err
			}
			r, err := client.Create(c.Context(), spec)
			if err != nil {
				return err
			}
			if r.Restored != nil && r.Restored.Messages > r.KeepChat {
				c.PrintErrf("warning: the room shows only %d of its %d stored chat messages (--keep-chat)\n", r.KeepChat, r.Restored.Messages)
			}
			for _, text := range spec.Warnings() {
				c.PrintErrln("warning:", text)
			}
			return writeOutput(c, output, r, func(t *table) { writeRoom(t, r) })
		},
	}
	addSettingFlags(c, &spec.Settings)
	c.Flags().BoolVar(&spec.Keep, "keep", false, "keep the room when it is empty, and across restarts")
	addPasswordFlags(c)
	outputFlag(c, &output)
	return c
}

func roomPassword(n *adminTarget) *cobra.Command {
	c := &cobra.Command{
		Use: "password ROOM", Short: "Change the passwords of a room", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		Long: "Changes the passwords of a room from \"room create\". Passwords that you do not name stay.\n" +
			"Participants stay connected, and links, PINs and stream keys stay valid.",
		Example: "  dragoman room password board --password-file board.password",
		RunE: func(c *cobra.Command, args []string) error {
			var spec admin.Spec
			if err := readPasswords(c, &spec); err != nil {
				return err
			}
			if spec.Password == nil && len(spec.Secrets) == 0 {
				return usageError{errors.New("the new password is missing: pass --password-file, or the flag for one role")}
			}
			client, err := n.client()
			if err != nil {
				return err
			}
			return client.ChangePasswords(c.Context(), args[0], admin.Passwords{Password: spec.Password, Secrets: spec.Secrets})
		},
	}
	addPasswordFlags(c)
	return c
}

func addPasswordFlags(c *cobra.Command) {
	c.Flags().String("password-file", "", "file with the password that every participant needs; it grants the speaker role")
	for _, role := range passwordRoles {
		c.Flags().String(role+"-password-file", "", "file with the password for "+role+"s")
	}
}

// addSettingFlags adds a flag for each room setting, with the description of its configuration key.
func addSettingFlags(c *cobra.Command, s *admin.Settings) {
	usage := map[string]string{}
	for _, k := range config.Keys(nil) {
		usage[k.Path] = k.Text
	}
	v := reflect.ValueOf(s).Elem()
	for _, f := range reflect.VisibleFields(v.Type()) {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		name, text := config.FlagName(key), usage["rooms[]."+key]
		switch to := v.FieldByIndex(f.Index).Addr().Interface().(type) {
		case *string:
			c.Flags().StringVar(to, name, "", text)
		case *int:
			c.Flags().IntVar(to, name, 0, text)
		case *bool:
			c.Flags().BoolVar(to, name, false, text)
		}
	}
}

var passwordRoles = bridge.RoleNames()[bridge.Listener:]

// readPasswords reads the files that the password flags name.
func readPasswords(c *cobra.Command, spec *admin.Spec) (err error) {
	if spec.Password, err = readPasswordFlag(c, "password-file"); err != nil {
		return err
	}
	spec.Secrets = map[string]string{}
	for _, role := range passwordRoles {
		password, err := readPasswordFlag(c, role+"-password-file")
		if err != nil {
			return err
		}
		if password != nil {
			spec.Secrets[role] = *password
		}
	}
	return nil
}

// readPasswordFlag returns nil if the flag is not given. An empty value, as from an unset shell
// variable, is an error: it would leave the room open.
func readPasswordFlag(c *cobra.Command, name string) (password *string, err error) {
	flag := c.Flags().Lookup(name)
	if !flag.Changed {
		return password, nil
	}
	if flag.Value.String() == "" {
		return nil, usageError{fmt.Errorf("--%s is empty: name a file, or leave the flag out", name)}
	}
	secret, err := textfile.ReadSecret(flag.Value.String())
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", name, err)
	}
	return &secret, nil
}

func roomClose(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "close ROOM", Short: "End a room's meeting and disconnect its participants", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		Long: "Ends a room's meeting and disconnects its participants. A configured, kept or user's room stays, with its\n" +
			"passwords and links, and the next join opens it again. Any other room ends with its meeting.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			return client.Close(c.Context(), args[0])
		},
	}
}

func roomDelete(t *adminTarget) *cobra.Command {
	return &cobra.Command{
		Use: "delete ROOM", Short: "Delete a kept room with its credentials", Args: cobra.ExactArgs(1), ValidArgsFunction: t.completeRooms,
		Long: "Ends the meeting of a kept room, and deletes the room with its passwords, chat, bans, links, PIN and\n" +
			"stream keys. Its name becomes free; its recordings stay. A room that is not stored just ends.\n" +
			"For a configured room or a user's room, the command fails and changes nothing.",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := t.client()
			if err != nil {
				return err
			}
			return client.Delete(c.Context(), args[0])
		},
	}
}

func roomCard(n *adminTarget) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "card ROOM", Short: "Print how to join a room from each dialect", Args: cobra.ExactArgs(1), ValidArgsFunction: n.completeRooms,
		RunE: func(c *cobra.Command, args []string) error {
			client, err := n.client()
			if err != nil {
				return err
			}
			card, err := client.Card(c.Context(), args[0])
			if err != nil {
				return err
			}
			if d := card.DialIn; d != nil {
				card.JoinMethods = append(card.JoinMethods, admin.JoinMethod{Dialect: "sip", How: "Telephone", URL: d.Number, Room: d.ID, Code: d.PIN})
			}
			err = writeOutput(c, output, card.JoinMethods, func(t *table) {
				t.row("DIALECT", "HOW", "ADDRESS", "ROOM", "INVITATION CODE")
				for _, w := range card.JoinMethods {
					t.row(w.Dialect, w.How, w.URL, w.Room, w.Code)
				}
			})
			if card.Note != "" {
				c.PrintErrln(escapeControl(card.Note, ""))
			}
			return err
		},
	}
	outputFlag(c, &output)
	return c
}
