// Package sites measures meetings across a poor link between two sites: two nodes of a cluster, two federated
// installations, or an installation and a LiveKit server. Its test is in the long tier, and needs root.
package sites
