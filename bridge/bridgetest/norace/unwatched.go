//go:build !race

package norace

const watched = false
