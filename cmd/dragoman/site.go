package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"dragoman/cmd/doctor"
)

// foundSite describes the configuration that findSite has selected.
type foundSite struct {
	installed   installedSite
	isInstalled bool     // the command uses the installed node's configuration
	isNamed     bool     // the command names a file or a data directory
	isOtherMode bool     // --dev or DRAGOMAN_DEV keeps the command from using the installed node's configuration
	unknown     []string // the installed node's variables and flags that cannot be determined
}

// findSite selects the configuration of every command but serve, and with it the store, the admin listener, the admin
// key and the user files. It sets the source's file. If that is the installed node's configuration, it also gives this
// process the node's variables and flags.
func (s *configSource) findSite() (site foundSite, err error) {
	site = foundSite{installed: readInstalledSite(hostOf(s.command).root), isNamed: s.file != "" || s.flags.Changed("data-dir")}
	installed := &site.installed
	dev, err := s.readDev()
	if err != nil || !installed.exists {
		return site, err
	}
	var otherStore string
	if !s.opensNoStore {
		otherStore = installed.findOtherStore(s.flags)
	}
	switch {
	case s.namesFile(installed):
		site.isInstalled = installed.hasFile(s.file) && otherStore == ""
	case s.namesOtherMode(installed, dev):
		site.isOtherMode = true
	case otherStore != "":
		s.warn("not using " + installed.describe() + ", because " + otherStore + " names another store")
	default:
		site.isInstalled, err = s.selectInstalledFile(installed)
	}
	if site.isInstalled {
		s.dir = installed.findWorkingDir()
		site.unknown, err = s.adoptSettings(installed)
	}
	return site, err
}

// namesFile reports whether the command chooses its file itself. An empty --config or DRAGOMAN_CONFIG chooses none.
func (s *configSource) namesFile(site *installedSite) bool {
	variable, isSet := os.LookupEnv("DRAGOMAN_CONFIG")
	if s.flags.Changed("config") || s.file != variable {
		return true
	}
	// A health check inherits the container's variables, which the node's command line may override.
	nodes, nodeHasIt := site.Variables["DRAGOMAN_CONFIG"]
	isInherited := site.isContainer && nodeHasIt && nodes == variable
	return isSet && !isInherited && (!site.hasFile(variable) || site.unreadable == nil)
}

// namesOtherMode reports whether dev, the result of readDev, is a choice of the command rather than the node's own mode.
func (s *configSource) namesOtherMode(site *installedSite, dev *bool) bool {
	if dev == nil || s.flags.Changed("dev") {
		return dev != nil
	}
	nodes, err := strconv.ParseBool(site.listSettings(s.flags)["dev"].value)
	switch {
	case os.Getenv("DRAGOMAN_DEV") == site.Variables["DRAGOMAN_DEV"]:
		return false
	case err == nil:
		return nodes != *dev
	}
	// A node with a file is not in development mode. With a store of their own, the variables describe another node.
	return *dev || site.file == "" || site.findOtherStore(s.flags) != ""
}

// selectInstalledFile sets the source's file, and reports whether the command uses the installed node's configuration.
func (s *configSource) selectInstalledFile(site *installedSite) (bool, error) {
	switch {
	case site.unreadable == nil || s.checksHealth && site.isContainer:
		s.file = site.file
		return true, nil
	case s.acceptsForbidden && errors.Is(site.unreadable, fs.ErrPermission):
		s.file = ""
		return true, nil
	case s.acceptsDev && s.file == "":
		s.warn("warning: using development mode, because the configuration of the installed node is unreadable:", site.unreadable)
		return false, nil
	case s.needs != nil: // most of these commands have no --dev
		return false, site.explainUnreadable()
	}
	return false, fmt.Errorf("%w; for development mode, pass --dev", site.explainUnreadable())
}

// findWorkingDir returns the node's working directory, or "" if it cannot be determined.
func (site *installedSite) findWorkingDir() string {
	if !site.isStarted || !filepath.IsAbs(site.Dir) || strings.Contains(site.Dir, doctor.Unknown) {
		return ""
	}
	return site.Dir
}

func (site *installedSite) hasFile(name string) bool {
	return name != "" && site.file != "" && isSameFile(name, site.file)
}

// isService reports whether dragoman.service runs a node with the selected configuration.
func (site *foundSite) isService() bool {
	return site.isInstalled && site.installed.isStarted && !site.installed.isContainer && len(site.installed.Args) > 0
}

// hasHiddenSettings reports whether the node may have variables or flags in a file that the command cannot read.
func (site *foundSite) hasHiddenSettings() bool {
	return site.isInstalled && site.installed.Unreadable != ""
}

func (site *foundSite) explainHiddenSettings() string {
	return "cannot read " + strings.ReplaceAll(site.installed.Unreadable, doctor.Unknown, "…") + ", which may set keys of the installed node"
}
