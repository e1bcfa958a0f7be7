package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
	"dragoman/config/textfile"
)

const userFileHelp = `

The password comes from --password-file or standard input; a terminal prompts for it. The file keeps its
comments, encoding, owner and permissions, and a running node notices the change. The command edits
the file on this host, so in a cluster copy it to the other nodes.`

// userFileCommand completes a command that changes the user files with a new password hash.
func userFileCommand(n *adminTarget, c *cobra.Command, change func(user string, paths []string, hash bridge.Secret) error) *cobra.Command {
	c.Args, c.ValidArgsFunction = cobra.ExactArgs(1), cobra.NoFileCompletions
	c.Long += userFileHelp
	file := c.Flags().String("file", "", "the user file (default: that of the configuration)")
	c.Flags().String("password-file", "", "file with the password")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		paths := []string{*file}
		if !c.Flags().Changed("file") {
			if paths, err = n.findUserFiles(); err != nil {
				return err
			}
		}
		password, err := readNewPassword(c)
		if err != nil {
			return err
		}
		err = change(args[0], paths, gate.Hash(bridge.Secret(password)))
		if bridge.CodeOf(err) == bridge.NotFound {
			return &ctl.Refusal{Status: http.StatusNotFound, Message: bridge.MessageOf(err)} // for the exit code
		}
		return err
	}
	return c
}

func (t *adminTarget) findUserFiles() ([]string, error) {
	src := t.newSource(concernsUserFiles)
	site, err := src.findSite()
	if err != nil {
		return nil, err
	}
	if site.hasHiddenSettings() && !site.isNamed {
		return nil, errors.New(site.explainHiddenSettings() + ": run the command as root, confirm the configuration with --config, or pass --file")
	}
	loaded, err := src.read()
	if err != nil {
		return nil, err
	}
	paths, err := serve.UserFiles(&loaded.Config)
	if err == nil && len(paths) == 0 {
		err = errors.New("no user file is configured: pass --config or --file, or set lobby.user_file and lobby.sign_in")
	}
	return paths, err
}

func readNewPassword(c *cobra.Command) (password string, err error) {
	switch fromFile, err := readPasswordFlag(c, "password-file"); {
	case err != nil:
		return "", err
	case fromFile != nil && strings.ContainsAny(*fromFile, "\r\n"):
		return "", errors.New("--password-file has several lines: it must contain only the password")
	case fromFile != nil:
		return *fromFile, nil
	}
	if in, ok := c.InOrStdin().(*os.File); ok && isInteractive(in) {
		password, err = promptPassword(c, in)
	} else {
		password, err = firstLine(c.InOrStdin())
	}
	if err == nil && password == "" {
		err = usageError{errors.New("the password is empty: enter it on standard input, or pass --password-file")}
	}
	return password, err
}

func userAdd(n *adminTarget) *cobra.Command {
	var u gate.NewUser
	c := &cobra.Command{
		Use: "add NAME", Short: "Add a user to the user file",
		Long:    "Adds a user to the first user file of the configuration: that of the lobby, of asn or of NkMEDIA.",
		Example: `  dragoman user add jdoe --name "Jane Doe" --mail jane@example.org`,
	}
	c.Flags().StringVar(&u.Name, "name", "", "the name that other participants see")
	c.Flags().StringVar(&u.Mail, "mail", "", "the address by which the user is invited")
	return userFileCommand(n, c, func(user string, paths []string, hash bridge.Secret) error {
		u.Login, u.Hash = strings.TrimPrefix(user, "file:"), hash
		if err := textfile.Edit(paths[0], gate.MaxUserFile, func(text string) (string, error) { return gate.AddUser(paths[0], text, u) }); err != nil {
			return fmt.Errorf("cannot add the user: %w", err)
		}
		c.Printf("added file:%s to %s\n", u.Login, paths[0])
		return nil
	})
}

func userPassword(n *adminTarget) *cobra.Command {
	c := &cobra.Command{
		Use: "password USER", Short: "Change a password in the user file",
		Long:    "Changes a user's password in each configured user file that lists the user. The user's tokens and\nopen sessions end.",
		Example: "  dragoman user password jane@example.org",
	}
	return userFileCommand(n, c, func(user string, paths []string, hash bridge.Secret) error {
		var missing error = bridge.Errorf(bridge.NotFound, "there is no user %s in %s", user, strings.Join(paths, " or "))
		for _, path := range paths {
			var name string
			err := textfile.Edit(path, gate.MaxUserFile, func(text string) (changed string, err error) {
				changed, name, err = gate.ReplaceHash(path, text, user, hash)
				return changed, err
			})
			if bridge.IgnoreCode(err, bridge.NotFound) != nil {
				return fmt.Errorf("cannot change the password: %w", err)
			}
			if err == nil {
				missing = nil
				c.Printf("changed the password of file:%s in %s\n", name, path)
			}
		}
		return missing
	})
}
