package livekit

import (
	"slices"
	"strings"

	"github.com/google/uuid"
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

// isPuppet reports whether a federation has exported the participant. Only then are its attributes trusted, so the
// result depends on values that come from a signed token.
func (p participantInfo) isPuppet() bool {
	_, named := puppetOf(p.attrs[attrCluster], p.identity)
	return p.kind == livekit.ParticipantInfo_BRIDGE || named && !p.setsAttrs
}

// cameThrough reports whether a LiveKit participant was exported by or through an installation. Clusters that share a
// store have the same site.
func (p participantInfo) cameThrough(cluster, site string) bool {
	return p.isPuppet() && slices.Contains(strings.Split(p.attrs[attrSites], ","), site) && slices.Contains(pathOf(p.attrs), cluster)
}

// linkID identifies a room of an installation, which is the origin of its participants.
func linkID(site, room string) string {
	return uuid.NewSHA1(idNamespace(), []byte("link:"+site+":"+room)).String()
}

// isComplete reports whether the peerings with the server carry all participants in both directions.
func (s Settings) isComplete() bool { return s.Import && s.Export == exportAll }

// siteOf returns the Config.Site of a server, or "" if it is unknown or no Dragoman.
func (f *Federation) siteOf(s *server) string {
	stored, _ := f.sites.Load(s.Name)
	site, _ := stored.(string)
	return site
}

// otherLinks returns the origins whose participants reach the room by a better route than this peering: by a direct
// peering of either side, or through a server whose URL sorts first.
func (p *peering) otherLinks() map[string]bool {
	links := map[string]bool{}
	for _, o := range p.room.peerings {
		if site := p.room.federation.siteOf(o.server); site != "" && o != p && o.server.isComplete() {
			links[linkID(site, o.remoteRoom)] = true
		}
	}
	for _, who := range p.room.people {
		server, imported := federated(who)
		if o := p.room.peerings[server]; imported && o != nil && o.server.isComplete() && o.server.URL < p.server.URL {
			links[who.Attrs[attrLink]] = true
		} else if who.Attrs[attrVia] != "" {
			links[who.Attrs[attrOwn+attrLink]] = true
		}
	}
	delete(links, "")
	return links
}

// incomingLinks returns the rooms that have puppets in the local one, and whether any of those is connected.
func (p *peering) incomingLinks() map[string]bool {
	links := map[string]bool{}
	for _, who := range p.room.people {
		if link := who.Attrs[attrOwn+attrLink]; who.Attrs[attrVia] != "" {
			links[link] = links[link] || !who.Away
		}
	}
	return links
}

// isRedundant reports whether the remote room is federated with the local one too, and its peering takes precedence. The
// first peering with a puppet does, so that no participant changes its route. The lower site ID breaks a tie.
func (p *peering) isRedundant() bool {
	f := p.room.federation
	site := f.siteOf(p.server)
	connected, exists := p.incomingLinks()[linkID(site, p.remoteRoom)]
	return exists && (connected && len(p.puppets) == 0 || site < f.cfg.Site || !p.server.isComplete())
}

// siteDocKey returns the key of the room document that holds the server's site. A reload may give a name another URL.
func (s *server) siteDocKey() string {
	return "livekit/site/" + uuid.NewSHA1(idNamespace(), []byte(s.URL)).String()
}

// shareSite stores the server's site in the room. A redundant peering has no roster to report it, so a node that joins
// the room later could not detect the redundancy.
func (p *peering) shareSite() {
	if site := p.room.federation.siteOf(p.server); site != p.sharedSite {
		err := p.room.tryCommand(bridge.PutDoc{Key: p.server.siteDocKey(), Value: []byte(site), IfVersion: bridge.AnyVersion})
		if !isRetryable(err) {
			p.sharedSite = site
		}
	}
}

// remoteLink returns the linkID of the remote room.
func (r *roster) remoteLink() string { return linkID(r.conn.ServerInfo().GetDebugInfo(), r.remoteRoom) }

// hasReverseRoute reports whether the remote participants are in the room as puppets, until their peering has yielded.
func (r *roster) hasReverseRoute() bool { return r.view.incoming[r.remoteLink()] }

// federated reports whether a participant was imported from LiveKit, and from which server.
func federated(p bridge.Participant) (server string, ok bool) {
	return p.Attrs[attrServer], p.Kind == bridge.Federated && p.Dialect == dialect
}
