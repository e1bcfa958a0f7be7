package membership

import "fmt"

// Release numbers the releases: 0.5.0 is 5, and each later one adds 1. Only consecutive releases form a cluster.
// Node.Version cannot decide that, because a build may have any version string.
const Release = 6

// Compatible reports whether this node links to n. That is false for a node of 0.5.0 until it reports its Capacity.
func (n Node) Compatible() bool {
	release := n.Release
	if release == 0 && n.Capacity.Serials { // 0.5.0 sends no number, and is the first release with this flag
		release = 5
	}
	return n.Proto == Proto && release >= Release-1 && release <= Release+1
}

// HasKnownRelease is false for a node of 0.5.0 or earlier that is starting, and for any node of 0.2.0 or earlier.
func (n Node) HasKnownRelease() bool { return n.Release != 0 || n.Capacity.Known }

// DescribeRefusal explains why a node of the given version does not link to n, and what to do.
func (n Node) DescribeRefusal(version string) string {
	return fmt.Sprintf("%s runs version %s, which cannot form a cluster with this node's version %s; "+
		"upgrade one release at a time, or stop all nodes before you start the new release", n.Name, n.Version, version)
}
