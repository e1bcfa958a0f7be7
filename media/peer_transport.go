package media

import (
	"fmt"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/media/internal/roaming"
	"dragoman/media/internal/transport"
	"dragoman/media/sdp"
)

// connect starts or updates the transport from the client's SDP. negotiationMu is held.
func (p *peer) connect(theirs sdp.Summary, offer bool) error {
	head, _ := theirs.ByMID(theirs.Bundle[0])
	s := &p.session
	var err error
	switch {
	case s.ufrag == "":
		s.dtlsClient = slices.ContainsFunc(theirs.Media, func(m sdp.Media) bool { return m.Setup == "passive" })
		// The offerer is controlling, unless exactly one side is ICE-lite (RFC 8445, 6.1.1).
		controlling := !offer
		if theirs.Lite != p.engine.cfg.ICELite {
			controlling = theirs.Lite
		}
		p.paths.selector.SetControlling(controlling)
		err = p.transport.Start(transport.Remote{
			Ufrag: strings.Clone(head.Ufrag), Password: strings.Clone(head.Password), Lite: theirs.Lite,
			Fingerprint: transport.ParseFingerprint(strings.Clone(head.Fingerprint)), Controlling: controlling, DTLSClient: s.dtlsClient,
		})
	case offer && (head.Ufrag != s.ufrag || head.Password != s.password):
		if err = p.restartICE(); err != nil {
			break
		}
		fallthrough
	default:
		err = p.transport.Redirect(strings.Clone(head.Ufrag), strings.Clone(head.Password))
	}
	if err != nil {
		return fmt.Errorf("start ICE: %w", err)
	}
	s.ufrag, s.password = strings.Clone(head.Ufrag), strings.Clone(head.Password)
	p.paths.selector.SetRemote(roaming.Credentials{Ufrag: s.ufrag, Password: s.password})
	p.addCandidates(head.Candidates)
	return nil
}

// writeSDP returns the local SDP for the m-lines, with the transport parameters added. negotiationMu is held.
func (p *peer) writeSDP(lines sdp.Summary, setup string) (string, error) {
	local, err := p.transport.Local()
	if err != nil {
		return "", err
	}
	p.flow.link.SetCredentials(local.Ufrag, local.Password)
	sent := []string{}
	for _, c := range local.Candidates {
		for _, t := range advertised(c, p.engine.advertise.current()) {
			if !slices.Contains(sent, t) {
				sent = append(sent, t)
			}
		}
	}
	sent = withSharedPort(sent, p.engine.sharedPort.Load())
	offered := &localCandidates{texts: sent, mid: "0"}
	if len(lines.Bundle) > 0 {
		offered.mid = strings.Clone(lines.Bundle[0])
	}
	p.paths.offered.Store(offered)
	if fresh := p.paths.selector.SetLocal(roaming.Credentials{Ufrag: local.Ufrag, Password: local.Password}); p.cfg.Trickle {
		if fresh {
			p.trickle(offered)
		}
		sent = nil
	}
	p.session.version++
	lines.Lite = p.engine.cfg.ICELite
	return sdp.Own{
		Summary: lines, ID: p.session.id, Version: p.session.version, Setup: setup,
		Ufrag: local.Ufrag, Password: local.Password, Fingerprint: p.identity.Fingerprint.String(), Candidates: sent,
	}.String(), nil
}

// trickle emits an event for each local candidate, then one for end-of-candidates. All belong to the first m-line
// of the bundle.
func (p *peer) trickle(offered *localCandidates) {
	for _, text := range offered.texts {
		p.emitCandidate("candidate:"+text, offered.mid)
	}
	p.emitCandidate("", offered.mid)
}

func (p *peer) emitCandidate(text, mid string) {
	p.events.enqueue(bridge.PeerCandidate{Peer: p.cfg.ID, Candidate: bridge.Candidate{Text: text, Mid: mid}})
}
