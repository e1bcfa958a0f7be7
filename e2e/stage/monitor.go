package stage

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"dragoman/bridge/sdpscan"
	"dragoman/e2e/transcript/replay"
	"dragoman/media/synth"
)

// link is a peer connection whose offer has been answered.
type link struct {
	who, name string
	peer      *synth.Peer
	receives  []string // "audio", "video"
	addresses []string // of the remote candidates
	optional  bool     // see replay.Gap
}

// watch adds a peer connection to those that Missing checks, or updates it.
func (s *Stage) watch(l link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.links = append(slices.DeleteFunc(s.links, func(old link) bool { return old.peer == l.peer }), l)
}

// receivedKinds returns the kinds of media that the remote SDP sends and the local SDP accepts.
func receivedKinds(local, remote string) (kinds []string) {
	own := slices.Collect(sdpscan.Media(local))
	for i, s := range slices.Collect(sdpscan.Media(remote)) {
		flows := i < len(own) && !s.Rejected() && s.Sends() && !own[i].Rejected() && own[i].Receives()
		if flows && s.Kind != "application" && !slices.Contains(kinds, s.Kind) {
			kinds = append(kinds, s.Kind)
		}
	}
	return kinds
}

// udpAddresses returns the addresses of the UDP candidates in an SDP.
func udpAddresses(sdp string) (all []string) {
	for _, c := range sdpscan.Lines(sdp).Values("candidate") {
		if f := strings.Fields(c); len(f) > 5 && strings.EqualFold(f[2], "udp") {
			all = append(all, f[4]+" port "+f[5])
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Missing implements replay.Monitor.
func (s *Stage) Missing() (gaps []replay.Gap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		if err := l.peer.HandshakeError(); err != nil {
			gaps = append(gaps, replay.Gap{Who: l.who, Peer: l.name, Optional: l.optional, Failed: errors.Is(err, synth.ErrDTLSFailed), Reason: l.explain(err)})
			continue
		}
		arrived := map[string]bool{}
		for _, track := range l.peer.Stats() {
			arrived[track.Kind] = true
		}
		for _, kind := range l.receives {
			if !arrived[kind] {
				gaps = append(gaps, replay.Gap{Who: l.who, Peer: l.name, Kind: kind, Partial: len(arrived) > 0, Reason: "connected, but no packet arrived"})
			}
		}
	}
	return gaps
}

// Flows implements replay.FlowMonitor. It omits a peer connection that a later one may have replaced.
func (s *Stage) Flows() (flows []replay.Flow) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, l := range s.links {
		source := l.videoSource()
		replaces := func(later link) bool { return later.who == l.who && (source == 0 || later.videoSource() == source) }
		if slices.ContainsFunc(s.links[i+1:], replaces) {
			continue
		}
		for _, kind := range l.receives {
			f := replay.Flow{Who: l.who, Peer: l.name, Kind: kind}
			for _, track := range l.peer.Stats() {
				if track.Kind == kind && track.Latest.After(f.Latest) {
					f.Latest = track.Latest
				}
			}
			flows = append(flows, f)
		}
	}
	return flows
}

// videoSource identifies the camera or screen that a peer connection receives. It is 0 without video.
func (l link) videoSource() (source int64) {
	const screenLayer = 3 // of a synth.Client, whose camera has the same Source
	for _, track := range l.peer.Stats() {
		source = max(source, int64(track.Last.Source)<<1|int64(boolToInt(track.Last.Layer == screenLayer)))
	}
	return source
}

// explain adds the likely causes to the error of a handshake.
func (l link) explain(err error) string {
	if !errors.Is(err, synth.ErrNoICE) {
		return fmt.Sprintf("%v; check the fingerprint in the server's SDP", err)
	}
	to := ""
	if len(l.addresses) > 0 {
		to = " to " + strings.Join(l.addresses, ", ")
	}
	return fmt.Sprintf("%v%s over UDP; check the firewall and the server's advertised address (media.advertise)", err, to)
}

// Prefer implements replay.Monitor.
func (s *Stage) Prefer(who string, peers []string) {
	c := s.client(who)
	if i := slices.IndexFunc(peers, func(name string) bool { return c.offers[c.peers[name]] != "" }); i >= 0 {
		c.last = c.peers[peers[i]]
	}
}

// Trickle implements replay.Monitor. Each dialect names a candidate's peer connection differently, so all of the
// client's peer connections try it. The ICE credentials keep them apart.
func (s *Stage) Trickle(who, candidate string) {
	const kept = 32 // for peer connections whose SDP is not applied yet
	c := s.client(who)
	if slices.Contains(c.candidates, candidate) {
		return
	}
	c.candidates = append(c.candidates[max(0, len(c.candidates)-kept+1):], candidate)
	for _, p := range c.peers {
		if !c.unconnected[p] {
			tryCandidates(p, candidate)
		}
	}
}

// tryCandidates adds remote candidates to a peer connection that still needs one.
func tryCandidates(p *synth.Peer, candidates ...string) {
	if errors.Is(p.HandshakeError(), synth.ErrNoICE) {
		for _, text := range candidates {
			_ = p.AddCandidate(text, "", 0) // Missing reports a peer connection that has no usable candidate
		}
	}
}
