//go:build !unix

package serve

func inheritOwner(string) error { return nil }
