package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Modes of access, as in access(2).
const mayRead, mayWrite, mayEnter = 4, 2, 1

// checkReadable checks that the node's user can read the files that the configuration refers to.
func checkReadable(_ context.Context, c *checkup) (found []Finding) {
	for _, key := range slices.Sorted(maps.Keys(c.files)) {
		name := c.files[key]
		if err := access(name, mayRead); errors.Is(err, fs.ErrPermission) {
			found = append(found, Finding{cmp.Or(key, "configuration"), "fail", "user " + userName() + " cannot read " + name, grantAdvice(name)})
		}
	}
	return found
}

// findObstacle returns the directory that keeps the process from reaching a file, or else the file. It follows
// symbolic links.
func findObstacle(name string) string {
	const maxLinks = 40 // as in Linux
	for range maxLinks {
		if _, err := os.Lstat(name); errors.Is(err, fs.ErrPermission) {
			return findObstacleAbove(name)
		}
		target, err := os.Readlink(name)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(name), target)
		}
		name = target
	}
	return name
}

func findObstacleAbove(name string) string {
	if dir := filepath.Dir(name); dir != name {
		return findObstacle(dir)
	}
	return name
}

// grantAdvice returns commands that let the node's user read a file, or enter the directory that hides it. They
// take no access from other users.
func grantAdvice(name string) string {
	name = findObstacle(name)
	info, err := os.Stat(name)
	if err != nil {
		return "give user " + userName() + " access to " + name
	}
	letter, groupBit := "r", fs.FileMode(mayRead<<3)
	if info.IsDir() {
		letter, groupBit = "x", mayEnter<<3
	}
	uid, gid := ownerOf(info)
	if uid == os.Geteuid() {
		return "chmod u+" + letter + " " + quote(name)
	}
	if g, err := user.LookupGroupId(strconv.Itoa(gid)); err == nil && gid != 0 && info.Mode()&groupBit != 0 {
		return "usermod -aG " + g.Name + " " + userName()
	}
	return "chgrp " + groupName() + " " + quote(name) + " && chmod g+" + letter + " " + quote(name)
}

// isInGroup reports whether the process is a member of a file's group.
func isInGroup(info fs.FileInfo) bool {
	_, gid := ownerOf(info)
	groups, _ := os.Getgroups() // without them, the primary group decides
	return gid == os.Getegid() || slices.Contains(groups, gid)
}

// isSharedWithGroup reports whether a group that the node is not in has access to a file.
func isSharedWithGroup(info fs.FileInfo) bool {
	return info.Mode().Perm()&0o070 != 0 && !isInGroup(info)
}

// restrictAdvice returns commands that close a file to other users, but not to the node. chmod is the command that
// suffices if the node's user owns the file.
func restrictAdvice(name string, info fs.FileInfo, chmod string) string {
	if uid, _ := ownerOf(info); uid == os.Geteuid() {
		return chmod + quote(name)
	}
	if isInGroup(info) {
		return "chmod g+r,o-rwx " + quote(name)
	}
	return "chgrp " + groupName() + " " + quote(name) + " && chmod g+r,o-rwx " + quote(name)
}

// ownAdvice returns commands that give a file or directory to the node's user, with the given permissions.
func ownAdvice(name, letters string) string {
	return "chown " + userName() + ":" + groupName() + " " + quote(name) + " && chmod u+" + letters + " " + quote(name)
}

var plainWord = regexp.MustCompile(`^[\w./:@+-]+$`)

// quote quotes a file name for the shell, if it needs that.
func quote(name string) string {
	if plainWord.MatchString(name) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
