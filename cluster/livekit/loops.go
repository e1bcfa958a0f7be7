package livekit

import (
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// pathOf returns the clusters through which a LiveKit participant has been federated.
func pathOf(attrs map[string]string) []string {
	path := attrs[attrPath]
	if path == "" {
		return nil
	}
	return strings.Split(path, ",")
}

// extendPath appends a cluster to a path.
func extendPath(path, cluster string) string {
	if path == "" {
		return cluster
	}
	return path + "," + cluster
}

// cameThrough reports whether a LiveKit participant was exported by or through a cluster. Any client can set
// attributes, so they are trusted only for the kind BRIDGE, which requires a signed token.
func cameThrough(cluster string, kind livekit.ParticipantInfo_Kind, attrs map[string]string) bool {
	return kind == livekit.ParticipantInfo_BRIDGE && (attrs[attrCluster] == cluster || slices.Contains(pathOf(attrs), cluster))
}

// imports reports whether a LiveKit participant should be added to the local room.
func (s Settings) imports(cluster string, p participantInfo) bool {
	if p.kind == livekit.ParticipantInfo_EGRESS { // a recorder
		return false
	}
	if _, puppet := puppetOf(cluster, p.identity); puppet {
		return false // regardless of its kind: servers before 1.9.9 report puppets as STANDARD
	}
	return !cameThrough(cluster, p.kind, p.attrs)
}

// federated reports whether a participant was imported from LiveKit, and from which server.
func federated(p bridge.Participant) (server string, ok bool) {
	return p.Attrs[attrServer], p.Kind == bridge.Federated && p.Dialect == dialect
}
