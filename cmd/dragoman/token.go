package main

import (
	"bufio"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects"
	"dragoman/dialects/asn"
)

func tokenCommand() *cobra.Command {
	c := &cobra.Command{Use: "token", Short: "Generate keys, tokens and password hashes"}
	c.AddCommand(tokenAdmin(), tokenHash(), tokenASN(), tokenLiveKit(), tokenWebhook())
	return c
}

func tokenHash() *cobra.Command {
	return &cobra.Command{
		Use: "hash", Short: "Hash a password for the configuration", Args: cobra.NoArgs,
		Long: "Reads a password from standard input and prints its argon2id hash. Use the hash in rooms[].secrets\n" +
			"instead of the password, so that the configuration does not reveal it.",
		Example: "  dragoman token hash < password.txt",
		RunE: func(c *cobra.Command, _ []string) error {
			secret, err := firstLine(c.InOrStdin())
			if err != nil {
				return err
			}
			if secret == "" {
				return errors.New("no password on standard input")
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), string(gate.Hash(bridge.Secret(secret))))
			return err
		},
	}
}

// firstLine reads the first line from a terminal or a file.
func firstLine(from io.Reader) (string, error) {
	in := bufio.NewReader(io.LimitReader(from, 2*config.MaxSecret+6)) // in UTF-16, with a byte-order mark and CRLF
	data, err := in.ReadBytes('\n')
	if mark := string(data[:min(2, len(data))]); err == nil && (mark == "\xff\xfe" || mark == "\xfe\xff") {
		var rest []byte // in UTF-16, one byte of a character may look like a newline
		rest, err = io.ReadAll(in)
		data = append(data, rest...)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	text, err := textfile.Decode(data)
	if text, _, _ = strings.Cut(text, "\n"); len(strings.TrimSuffix(text, "\r")) > config.MaxSecret {
		return "", fmt.Errorf("standard input, line 1: %w", textfile.LongLine(config.MaxSecret))
	}
	return textfile.TrimBlank(text), err
}

// newKey is a generated admin key and its configuration entry.
type newKey struct {
	Name     string `json:"name"`
	Key      string `json:"key"`
	Hash     string `json:"hash"`
	ReadOnly bool   `json:"read_only"`
}

func tokenAdmin() *cobra.Command {
	var (
		output string
		key    newKey
	)
	c := &cobra.Command{
		Use: "admin", Short: "Generate a key for the admin API", Args: cobra.NoArgs,
		Long: "Generates a key for the admin API. Add its hash to admin.keys in the node's configuration, and pass\n" +
			"the key itself to commands in DRAGOMAN_ADMIN_KEY or --key-file. The key is printed once and is\n" +
			"not stored.",
		RunE: func(c *cobra.Command, _ []string) error {
			key.Key = rand.Text() + rand.Text()
			sum := sha256.Sum256([]byte(key.Key))
			key.Hash = hex.EncodeToString(sum[:])
			return writeOutput(c, output, key, func(t *table) {
				t.row("admin key:")
				t.row("  " + key.Key)
				t.row()
				t.row("add to the node's configuration:")
				t.row("  admin:")
				t.row("    keys:")
				t.row(fmt.Sprintf("      - name: %q", key.Name))
				t.row("        hash: " + key.Hash)
				if key.ReadOnly {
					t.row("        read_only: true")
				}
			})
		},
	}
	c.Flags().StringVar(&key.Name, "name", "admin", "name of the key, shown in the log")
	c.Flags().BoolVar(&key.ReadOnly, "read-only", false, "restrict the key to reading")
	outputFlag(c, &output)
	return c
}

// newToken is a generated token for clients.
type newToken struct {
	Token   string    `json:"token"`
	ValidTo time.Time `json:"valid_to"`
}

func tokenASN() *cobra.Command {
	var (
		output string
		claims asn.Claims
		user   string
		room   string
		life   time.Duration
	)
	c := &cobra.Command{
		Use: "asn", Short: "Generate a token for asn clients", Args: cobra.NoArgs,
		Long: "Generates a u8sToken for asnJoinConference and the meeting operations. The token grants the user's\n" +
			"rights, and the moderator role in --conference. Pass the node's configuration, because the token\n" +
			"depends on the key in its data_dir. The token is not stored.",
		Example: "  dragoman token asn -c dragoman.yaml --user ann --mail ann@example.org --conference standup",
	}
	src := sourceFlags(c)
	c.Flags().StringVar(&user, "user", "", "user name or email address of the token's owner (required)")
	c.Flags().StringVar(&claims.Name, "display-name", "", "display name (default: the user name)")
	c.Flags().StringVar(&claims.Mail, "mail", "", "email address that identifies the user as an organizer or attendee (default: --user, if that is an address)")
	c.Flags().StringVar(&room, "conference", "", "conference in which the token grants the moderator role (default: those that the user organizes or moderates)")
	c.Flags().DurationVar(&life, "life", time.Hour, "lifetime of the token")
	outputFlag(c, &output)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if user == "" || life <= 0 {
			return usageError{errors.New("--user is missing, or --life is not positive")}
		}
		loaded, err := src.load()
		if err != nil {
			return err
		}
		if loaded.DataDir == "" && loaded.Store.URL == "" {
			return errors.New("data_dir is not set: without it the node generates a new key at every start, and would reject this token")
		}
		var ids dialects.IDs
		files := listKeyFiles(loaded.Config)
		if loaded.Store.Key != "" { // serve.IDs may create the store
			files = listStoreFiles(loaded.Config)
		}
		err = createForNode(c, loaded, files, func(func() error) (err error) {
			ids, err = serve.IDs(c.Context(), loaded.Config)
			return err
		})
		if err != nil {
			return err
		}
		claims.User, claims.Login = bridge.UserID("token:"+user), user
		if room != "" {
			if claims.Conference, err = bridge.Normalize(room); err != nil {
				return usageError{fmt.Errorf("--conference: %s", bridge.MessageOf(err))}
			}
		}
		token, err := asn.MakeToken(ids, claims, life)
		if err != nil {
			return err
		}
		made := newToken{string(token), time.Now().Add(life).Truncate(time.Second).UTC()}
		return writeOutput(c, output, made, func(t *table) { t.row(made.Token) })
	}
	return c
}
