package bridgetest

import (
	"slices"

	"dragoman/bridge"
)

// mixState is the state of a fake peer with bridge.PeerOptions.Mix, SwitchVideo or Plain.
type mixState struct {
	stream bridge.PublicationID   // holds the m-lines of the mix and the switched video; zero for other peers
	sends  []bridge.PublicationID // in the order of Send
	shown  bridge.PublicationID
}

// mixes reports whether all audio leaves as one mix.
func (p *Peer) mixes() bool { return p.Config.Mix || p.Config.Plain != nil }

// switches reports whether publications get no video m-line of their own.
func (p *Peer) switches() bool { return p.Config.SwitchVideo || p.Config.Plain != nil }

// claimSharedLines claims the m-lines of the mix and the switched video.
func (p *Peer) claimSharedLines() {
	if !p.mixes() && !p.switches() {
		return
	}
	p.mix.stream = bridge.NewPublicationID()
	p.table.setSending(p.mix.stream, "audio", p.mixes())
	p.table.setSending(p.mix.stream, "video", p.Config.SwitchVideo)
}

// ShowVideo implements bridge.Peer.
func (p *Peer) ShowVideo(pub bridge.PublicationID) error {
	return p.with(func() error {
		p.mix.shown = pub
		return nil
	})
}

// Shown returns the publication on the switched video m-line, or the zero id.
func (p *Peer) Shown() bridge.PublicationID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mix.shown
}

// Mixed returns the publications whose audio is in the client's mix, in the order of Send. It ignores gates.
func (p *Peer) Mixed() []bridge.PublicationID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.mix.sends), func(pub bridge.PublicationID) bool {
		return !p.mixes() || p.options[pub].NoAudio || p.wishes[pub].Silent
	})
}
