package doctor

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const firstProcess = "/proc/1"

// A container describes the first process of a container that was started for this program. The owner of the data
// directory does not identify the node's user there: the image sets that owner, whichever user runs the container.
type container struct {
	uid    int
	groups []int // the primary group is first
	serves bool  // the process is the node, and not another command
}

// readContainer reads a process's directory in /proc. It returns nil unless the process runs this program, directly
// or through an init such as that of "docker run --init".
func readContainer(dir string) *container {
	cmdline, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // unlike the link exe, every user can read it
	args := strings.Split(string(cmdline), "\x00")
	if len(args) > 2 && args[1] == "--" {
		args = args[2:]
	}
	if filepath.Base(args[0]) != filepath.Base(os.Args[0]) {
		return nil
	}
	status, _ := os.ReadFile(filepath.Join(dir, "status"))
	ids := map[string][]int{}
	for line := range strings.Lines(string(status)) {
		key, values, _ := strings.Cut(line, ":")
		for value := range strings.FieldsSeq(values) {
			if id, err := strconv.Atoi(value); err == nil {
				ids[key] = append(ids[key], id)
			}
		}
	}
	if len(ids["Uid"]) == 0 || len(ids["Gid"]) == 0 {
		return nil
	}
	return &container{uid: ids["Uid"][0], groups: slices.Concat(ids["Gid"][:1], ids["Groups"]), serves: slices.Contains(args, "serve")}
}

// servesAsRoot reports whether root runs the container's node. The receiver may be nil.
func (c *container) servesAsRoot() bool { return c != nil && c.serves && c.uid == 0 }
