//go:build !race

package media

import "dragoman/bridge"

// connectSites makes the meeting's line a link between two servers.
func (m *scoredMeeting) connectSites() {
	switch m.plan.path {
	case "relay":
		sites := m.addSite(m.link)
		for _, c := range m.cameras {
			sites.pull([]*simCamera{c}, c.encoders[len(c.encoders)-1].video.RID)
		}
		m.watch(sites.addFarViewer(simLine{bundles: true}, m.cameras...))
	case "to-site":
		isLiveKit := m.plan.seed%2 == 0
		for i, p := range m.addServerOn(m.link, isLiveKit).puppets {
			for layer, x := range p.streams {
				m.tiles[i].attach(x.decoder, max(layer-1, 0))
			}
		}
	case "from-dragoman":
		m.link.kind, m.link.remoteNode, m.link.bundles = bridge.Service, "site", true
		m.watch(m.addViewerOn(m.link, m.cameras...))
	case "from-livekit":
		origin := m.addOrigin(m.link)
		m.pauseEnd = &origin.resumeAt
		for i, x := range origin.streams {
			m.tiles[i/2].attach(x.decoder, 0)
		}
	default:
		m.Fatalf("unknown path %q", m.plan.path)
	}
}
