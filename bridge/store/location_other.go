//go:build !linux

package store

func identifyFile(path string) string { return path }
