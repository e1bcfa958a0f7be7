//go:build unix

package doctor

import "syscall"

// The doctor checks the modes of the tests' temporary directories, so they must not depend on the inherited umask.
var _ = syscall.Umask(0o022)
