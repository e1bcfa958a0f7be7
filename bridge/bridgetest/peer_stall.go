package bridgetest

// StallChannels interrupts or restores the delivery of data channel messages. Message still accepts them.
func (p *Peer) StallChannels(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = on
	p.deliverMessages()
}

// deliverMessages needs the mutex.
func (p *Peer) deliverMessages() {
	if !p.stalled {
		p.messages = append(p.messages, p.inFlight...)
		p.inFlight = nil
	}
}

// Unacknowledged returns the size of the messages that StallChannels holds back.
func (p *Peer) Unacknowledged(label string) (bytes int, err error) {
	err = p.with(func() error {
		for _, m := range p.inFlight {
			if m.Label == label {
				bytes += len(m.Data)
			}
		}
		return nil
	})
	return bytes, err
}
