//go:build !linux

package hugepages

func heap() ([]uintptr, error) { return nil, errUnsupported }

func collapse(uintptr, int) (bool, error) { return false, errUnsupported }
