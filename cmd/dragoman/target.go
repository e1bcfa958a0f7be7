package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/cmd/doctor"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects"
)

// adminTarget is the node to which a command sends its requests.
type adminTarget struct {
	url, keyFile, configFile string
	root                     string // see findSite
	flags                    *pflag.FlagSet
	command                  *cobra.Command
}

const adminURL = "http://127.0.0.1:9090"

func nodeFlags(c *cobra.Command) *adminTarget {
	t := &adminTarget{flags: c.PersistentFlags(), root: "/", command: c}
	t.flags.StringVar(&t.url, "url", cmp.Or(os.Getenv("DRAGOMAN_ADMIN_URL"), adminURL), "URL of the node's admin listener (DRAGOMAN_ADMIN_URL)")
	t.flags.StringVar(&t.keyFile, "key-file", os.Getenv("DRAGOMAN_ADMIN_KEY_FILE"),
		"file with the admin key (DRAGOMAN_ADMIN_KEY_FILE); or put the key in DRAGOMAN_ADMIN_KEY")
	t.flags.StringVarP(&t.configFile, "config", "c", os.Getenv("DRAGOMAN_CONFIG"),
		"the node's configuration file, to find its admin listener and key (DRAGOMAN_CONFIG finds only the key; default "+installedConfig+")")
	return t
}

func (t *adminTarget) client() (*ctl.Client, error) {
	key, err := readAdminKey(t.keyFile)
	if err != nil {
		return nil, err
	}
	client := &ctl.Client{Base: t.url, Key: key}
	if !strings.Contains(t.url, "://") {
		client.Base = "http://" + t.url
	}
	if stderr := t.command.ErrOrStderr(); isTerminal(stderr) {
		client.Progress = &progressLine{terminal: stderr}
	}
	return client, t.applyConfig(client)
}

// findConfig returns the node's configuration file, or "". A user who cannot read the installed one may have a key, or
// need none. The image's file is not used, so that its HEALTHCHECK depends only on the default URL.
func (t *adminTarget) findConfig() string {
	if installed := filepath.Join(t.root, installedConfig); t.configFile == "" && !namesConfig(t.flags) && isReadable(installed) {
		return installed
	}
	return t.configFile
}

// applyConfig completes a client from the node's configuration. DRAGOMAN_CONFIG never changes the URL or fails the
// command, because scripts set it for other commands. The installed configuration replaces only the default URL.
func (t *adminTarget) applyConfig(client *ctl.Client) error {
	file, byFlag := t.findConfig(), t.flags.Changed("config")
	if file == "" || client.Key != "" && !byFlag {
		return nil
	}
	loaded, err := config.Load(config.Options{File: file, Sections: sections()})
	key := doctor.FindAdminKey(loaded.Admin.Keys, file)
	if err != nil && key == "" && byFlag { // with a key, an error in another section does not lock the operator out
		return err
	}
	listener := "http://" + dialects.Reachable(loaded.Admin.Listen)
	byDefault := t.configFile == "" && key != "" && os.Getenv("DRAGOMAN_ADMIN_URL") == ""
	if (byFlag || byDefault) && !t.flags.Changed("url") {
		client.Base = listener
	}
	if normalizeAdminURL(client.Base) == normalizeAdminURL(listener) { // no other server may get the key
		client.Key = cmp.Or(client.Key, key)
	}
	return nil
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
