//go:build !race || long

package dragomantest

import (
	"time"

	"dragoman/config"
)

// ConfigOf returns the configuration with which a node runs.
func ConfigOf(n *Node) config.Config { return n.config }

// SetTimeout changes the timeout of one client, which must be idle.
func SetTimeout(c *Client, d time.Duration) {
	n := *c.node
	n.timeout = d
	c.node = &n
}
