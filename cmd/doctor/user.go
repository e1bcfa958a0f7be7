package doctor

import (
	"context"
	"os"
	"os/user"
	"strconv"
)

// checkUser reports the user whose permissions the checks have.
func checkUser(_ context.Context, c *checkup) []Finding {
	const what = "user"
	text := "the checks run as user " + userName()
	switch service := c.unit.last("User"); {
	case service != "" && service != userName() && service != strconv.Itoa(os.Geteuid()):
		return []Finding{{what, "warn", text + ", but the service runs as " + service, "run the doctor as root and without --user"}}
	case os.Geteuid() == 0 && !c.cfg.Dev && !c.namedUser && c.unit == nil && !readContainer(firstProcess).servesAsRoot():
		return []Finding{{what, "warn", text + ", who can access every file", "pass --user with the user that runs the node; otherwise the advice on permissions may lock that user out"}}
	}
	return []Finding{{what, "ok", text, ""}}
}

// userName returns the name of the process's user, or its ID if it has no name.
func userName() string {
	id := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

// groupName returns the name of the process's group, or its ID if it has no name.
func groupName() string {
	id := strconv.Itoa(os.Getegid())
	if g, err := user.LookupGroupId(id); err == nil {
		return g.Name
	}
	return id
}
