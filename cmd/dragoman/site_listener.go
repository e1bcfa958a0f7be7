package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strconv"

	"dragoman/bridge"
	"dragoman/cmd/doctor"
	"dragoman/config"
	"dragoman/dialects"
)

// adminListener is a site's admin listener, with a key from its configuration.
type adminListener struct {
	url string
	key bridge.Secret // may be empty
}

// findListener returns the admin listener of the command's site. If the configuration is invalid, but its listener is
// certain, the result is set beside the error.
func (t *adminTarget) findListener() (found adminListener, err error) {
	src := t.newSource(concernsAdminListener)
	src.acceptsForbidden, src.checksHealth = true, t.checksHealth
	site, err := src.findSite()
	if err == nil {
		err = site.checkListenerSource()
	}
	if err != nil {
		return found, err
	}
	loaded, err := src.read()
	if loaded == nil {
		return found, err
	}
	root := hostOf(t.command).root
	if t.checksHealth {
		if url := site.findContainerListener(root, loaded.Admin.Listen); url != "" {
			return adminListener{url: url}, nil
		}
	}
	found, err = site.selectListener(src.file, loaded, err)
	_, port, _ := parseAdminListen(loaded.Admin.Listen) // selectListener reports the error
	if found.url != "" && site.hasHiddenSettings() && !isServicePort(root, port) {
		return adminListener{}, fmt.Errorf("%s, and cannot verify that dragoman.service listens on port %d", site.explainHiddenSettings(), port)
	}
	return found, err
}

// selectListener returns the listener of a configuration from file, which was loaded with the error invalid.
func (site *foundSite) selectListener(file string, loaded *config.Loaded, invalid error) (found adminListener, err error) {
	if file != "" && hidesListener(loaded, invalid) {
		return found, invalid
	}
	found.url, _, err = parseAdminListen(loaded.Admin.Listen)
	if err != nil || file == "" { // without a file, the other errors concern variables that the command does not use
		return found, err
	}
	found.key = doctor.FindAdminKey(loaded.Admin.Keys, file)
	if invalid == nil || site.isIncomplete(loaded) {
		return found, nil
	}
	return found, invalid
}

// checkListenerSource fails if the selected configuration may lack the node's admin.listen, for another reason than the
// user's permissions.
func (site *foundSite) checkListenerSource() error {
	switch {
	case site.isNamed || os.Getenv("DRAGOMAN_ADMIN_LISTEN") != "" && !site.isInstalled:
		return nil
	case site.isOtherMode && !errors.Is(site.installed.unreadable, fs.ErrPermission):
		return errors.New("cannot determine the node: DRAGOMAN_DEV selects another configuration than the installed node's; unset it, or set DRAGOMAN_ADMIN_LISTEN")
	case site.installed.exists && !site.isInstalled && !site.isOtherMode:
		return errors.New("cannot determine the node: --config or DRAGOMAN_CONFIG is empty; name a file, or omit both for the installed node")
	}
	return nil
}

// isIncomplete reports whether the node has settings or files that the command lacks. A valid configuration may then
// fail to load.
func (site *foundSite) isIncomplete(loaded *config.Loaded) bool {
	for _, name := range loaded.Files() {
		f, err := os.Open(name)
		if errors.Is(err, fs.ErrPermission) {
			return true
		}
		_ = f.Close() // nil after another error
	}
	return len(site.unknown) > 0 || site.hasHiddenSettings()
}

// hidesListener reports whether an error of config.Load may have left admin.listen at its default. An unknown key may
// be a misspelling of that key.
func hidesListener(loaded *config.Loaded, err error) bool {
	problems, isInvalid := errors.AsType[config.Problems](err)
	if !isInvalid {
		return err != nil
	}
	return slices.ContainsFunc(problems, func(p config.Problem) bool {
		return p.Path == "admin" || p.Path == "admin.listen" || p.Path == "" && loaded.Origins["admin.listen"] == ""
	})
}

// parseAdminListen returns the URL at which this host reaches a listener, and its port. That listener always accepts HTTP.
func parseAdminListen(address string) (url string, port uint64, err error) {
	_, text, _ := net.SplitHostPort(address) // empty after an error
	if port, err = strconv.ParseUint(text, 10, 16); err != nil || port == 0 {
		return "", 0, config.Problems{{Path: "admin.listen", Text: fmt.Sprintf("cannot determine the node's port from %q", address)}}
	}
	return normalizeAdminURL("http://" + dialects.Reachable(address)), port, nil
}

// findContainerListener returns the URL of a configured admin.listen, or else of the default one, if the site is this
// container's node and the container has that port. The file may have changed since the node started.
func (site *foundSite) findContainerListener(root, configured string) string {
	if !site.isInstalled || !site.installed.isContainer {
		return ""
	}
	for _, address := range []string{configured, config.Default().Admin.Listen} {
		if url, port, err := parseAdminListen(address); err == nil && isContainerPort(root, port) {
			return url
		}
	}
	return ""
}
