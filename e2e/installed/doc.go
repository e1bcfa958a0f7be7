// Package installed tests the Debian package under systemd, in a virtual machine that is set up by the guides' commands.
package installed
