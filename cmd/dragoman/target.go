package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/config/textfile"
)

// adminTarget is the node to which a command sends its requests.
type adminTarget struct {
	url, keyFile, configFile string
	flags                    *pflag.FlagSet
	command                  *cobra.Command
	// checksHealth accepts an invalid file in the node's container. The node keeps running after a failed reload, and
	// could not start again if its container were replaced as unhealthy.
	checksHealth bool
}

func nodeFlags(c *cobra.Command) *adminTarget {
	t := &adminTarget{flags: c.PersistentFlags(), command: c}
	t.flags.StringVar(&t.url, "url", os.Getenv("DRAGOMAN_ADMIN_URL"), "URL of the node's admin listener (DRAGOMAN_ADMIN_URL); default: admin.listen of the configuration")
	t.flags.StringVar(&t.keyFile, "key-file", os.Getenv("DRAGOMAN_ADMIN_KEY_FILE"),
		"file with the admin key (DRAGOMAN_ADMIN_KEY_FILE); or put the key in DRAGOMAN_ADMIN_KEY")
	t.flags.StringVarP(&t.configFile, "config", "c", os.Getenv("DRAGOMAN_CONFIG"),
		"the node's configuration file (DRAGOMAN_CONFIG); default: the installed node's, usually "+installedConfig)
	return t
}

// newSource returns the configuration source of an admin command, which has no flags for keys itself.
func (t *adminTarget) newSource(needs func(name string) bool) *configSource {
	holder := &cobra.Command{}
	src := sourceFlags(holder)
	addKeyFlags(holder)
	src.file, src.command, src.opensNoStore, src.needs = t.configFile, t.command, true, needs
	src.flags.Lookup("config").Changed = t.flags.Changed("config")
	return src
}

// client returns a client for --url, --config, DRAGOMAN_ADMIN_URL or the site that was found, in that order.
func (t *adminTarget) client() (*ctl.Client, error) {
	key, err := readAdminKey(t.keyFile)
	if err != nil {
		return nil, err
	}
	client := &ctl.Client{Base: t.url, Key: key, HTTP: hostOf(t.command).http}
	if !strings.Contains(t.url, "://") {
		client.Base = "http://" + t.url
	}
	if stderr := t.command.ErrOrStderr(); isTerminal(stderr) {
		client.Progress = &progressLine{terminal: stderr}
	}
	hasURL := t.hasURL()
	if hasURL && key != "" {
		return client, nil
	}
	found, err := t.findListener()
	if err != nil && !hasURL {
		flags := "--url " + cmp.Or(found.url, "URL")
		if cmp.Or(key, found.key) == "" && !t.checksHealth {
			flags += " and --key-file FILE"
		}
		return nil, fmt.Errorf("%w\nto reach the node without its configuration, pass %s", err, flags)
	}
	if !hasURL || normalizeAdminURL(client.Base) == found.url { // no other server may get the site's key
		client.Base, client.Key = found.url, cmp.Or(key, found.key)
	}
	return client, nil
}

func (t *adminTarget) hasURL() bool {
	namesFile := t.flags.Changed("config") && t.configFile != ""
	return t.flags.Changed("url") || t.url != "" && !namesFile
}

func normalizeAdminURL(url string) string {
	return strings.Replace(strings.TrimSuffix(url, "/"), "//localhost:", "//127.0.0.1:", 1)
}

// readAdminKey reads a key from a file, or from the environment if file is empty.
func readAdminKey(file string) (bridge.Secret, error) {
	key := os.Getenv("DRAGOMAN_ADMIN_KEY")
	if file != "" {
		data, err := textfile.ReadSecret(file)
		if err != nil {
			return "", fmt.Errorf("cannot read the admin key: %w", err)
		}
		key = data
	}
	if strings.ContainsAny(key, "\r\n") {
		return "", usageError{errors.New("the admin key has several lines: the file or variable must contain only the key")}
	}
	return bridge.Secret(key), nil
}
