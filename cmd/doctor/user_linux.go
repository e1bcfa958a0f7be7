package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// switchUser permanently switches the process to the node's user. If name is empty, root switches to the user of
// the container or of the systemd unit, or else to the owner of the data directory.
func switchUser(name string, u unit, dataDir string) error {
	if name == "" && os.Geteuid() == 0 {
		if c := readContainer(firstProcess); c != nil {
			return c.switchUser()
		}
		name = defaultUser(u, dataDir)
	}
	if name == "" {
		return nil
	}
	uid, groups, err := lookupAccount(name, u)
	if err == nil && uid != os.Geteuid() {
		err = setCredentials(uid, groups, slices.Contains(u["AmbientCapabilities"], "CAP_NET_BIND_SERVICE"))
	}
	if err != nil {
		return fmt.Errorf("cannot run the checks as user %s: %w", name, err)
	}
	return nil
}

// switchUser permanently switches a process of root to the container's user.
func (c *container) switchUser() error {
	if c.uid == 0 {
		return nil
	}
	if err := setCredentials(c.uid, c.groups, false); err != nil {
		return fmt.Errorf("cannot run the checks as the container's user %d: %w", c.uid, err)
	}
	return nil
}

func defaultUser(u unit, dataDir string) string {
	if u != nil {
		return u.last("User")
	}
	if info, err := os.Stat(dataDir); err == nil {
		if uid, gid := ownerOf(info); uid != 0 {
			if _, err := user.LookupId(strconv.Itoa(uid)); err != nil { // as in a container's volume
				return fmt.Sprintf("%d:%d", uid, gid)
			}
			return strconv.Itoa(uid)
		}
	}
	return ""
}

// lookupAccount resolves a name, an ID or UID:GID to a user ID and its groups, with the primary group first.
func lookupAccount(name string, u unit) (uid int, groups []int, err error) {
	var gid int
	if _, err := fmt.Sscanf(name, "%d:%d", &uid, &gid); err == nil {
		return uid, []int{gid}, nil
	}
	account, err := lookupUser(name)
	if err != nil {
		return 0, nil, err
	}
	var member []string
	if account.Username != "" {
		member, _ = account.GroupIds() // a system without a group file has only primary groups
	}
	for _, group := range slices.Concat([]string{cmp.Or(u.last("Group"), account.Gid)}, member, u["SupplementaryGroups"]) {
		if g, err := user.LookupGroup(group); err == nil {
			group = g.Gid
		}
		if gid, err = strconv.Atoi(group); err != nil {
			return 0, nil, fmt.Errorf("the group %s does not exist", group)
		}
		groups = append(groups, gid)
	}
	uid, err = strconv.Atoi(account.Uid)
	return uid, groups, err
}

// lookupUser finds a user by name or ID. An ID without an account, as in the image, gets the group with the same ID.
func lookupUser(name string) (*user.User, error) {
	if account, err := user.Lookup(name); err == nil {
		return account, nil
	}
	if _, err := strconv.ParseUint(name, 10, 32); err != nil {
		return nil, errors.New("the user does not exist")
	}
	if account, err := user.LookupId(name); err == nil {
		return account, nil
	}
	return &user.User{Uid: name, Gid: name}, nil
}

// setCredentials changes the user of all threads. With lowPorts, they can still bind ports below 1024.
func setCredentials(uid int, groups []int, lowPorts bool) error {
	if lowPorts {
		if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_KEEPCAPS, 1, 0); errno != 0 {
			return errno
		}
	}
	if err := cmp.Or(syscall.Setgroups(groups), syscall.Setgid(groups[0]), syscall.Setuid(uid)); err != nil || !lowPorts {
		return err
	}
	const bind = 1 << unix.CAP_NET_BIND_SERVICE
	header := &unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	data := &[2]unix.CapUserData{{Effective: bind, Permitted: bind}}
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(header)), uintptr(unsafe.Pointer(data)), 0); errno != 0 {
		return errno
	}
	return nil
}

// access checks the process's permissions for a file. It also detects a read-only file system.
func access(name string, mode uint32) error { return unix.Access(name, mode) }

func ownerOf(info fs.FileInfo) (uid, gid int) {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(s.Uid), int(s.Gid)
	}
	return 0, 0
}

// FindNodeUser returns the IDs of the user that runs a node: the named one, that of the systemd unit, or the owner of
// the data directory, of its closest ancestor or of the configuration file. The default is root. It ignores the
// container's user, because an operator may run a single command as root on the volume of an unprivileged node.
func FindNodeUser(name, configFile, dataDir string) (uid, gid int, err error) {
	u := readUnit("/", configFile)
	name = cmp.Or(name, defaultUser(u, nearestExisting(dataDir)), defaultUser(u, configFile), "0:0")
	uid, groups, err := lookupAccount(name, u)
	if err != nil {
		return 0, 0, fmt.Errorf("cannot find the node's user %s: %w", name, err)
	}
	return uid, groups[0], nil
}
