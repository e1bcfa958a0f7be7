//go:build !race || long

package dragomantest

import "time"

// SetTimeout changes the timeout of one client, which must be idle.
func SetTimeout(c *Client, d time.Duration) {
	n := *c.node
	n.timeout = d
	c.node = &n
}
