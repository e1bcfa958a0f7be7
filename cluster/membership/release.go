package membership

import "fmt"

// Release numbers the releases: each one adds 1. Only consecutive releases form a cluster.
// Node.Version cannot decide that, because a build may have any version string.
const Release = 12

// Compatible reports whether this node links to n.
func (n Node) Compatible() bool {
	return n.Proto == Proto && n.Release >= Release-1 && n.Release <= Release+1
}

// DescribeRefusal explains why a node of the given version does not link to n, and what to do.
func (n Node) DescribeRefusal(version string) string {
	return fmt.Sprintf("%s runs version %s, which cannot form a cluster with this node's version %s; "+
		"upgrade one release at a time, or stop all nodes before you start the new release", n.Name, n.Version, version)
}
