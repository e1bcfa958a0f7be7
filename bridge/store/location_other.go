//go:build !linux

package store

import "runtime"

func identifyFile(path string) string { return path }

// canRenameOver is false on Windows, which does not replace an open file.
func canRenameOver(string) bool { return runtime.GOOS != "windows" }
