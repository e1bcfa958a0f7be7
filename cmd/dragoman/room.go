package main

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects/admin"
)

func roomCommand() *cobra.Command {
	c := &cobra.Command{Use: "room", Short: "Manage rooms through the admin API"}
	c.Long = "Manages rooms through the admin API. ROOM is a room's name or, for an existing room, a meeting's\naddress, one of its links, or the code in those."
	t := nodeFlags(c)
	c.AddCommand(roomList(t), roomShow(t), roomCreate(t), roomSet(t), roomPassword(t), roomClose(t), roomDelete(t), roomCard(t),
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
			list, err := client.ListRooms(c.Context())
			if err != nil {
				return err
			}
			rooms := list.Rooms
			warnOfUnanswered(c, list.Unanswered)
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
