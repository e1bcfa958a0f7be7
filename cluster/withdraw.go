package cluster

import "dragoman/cluster/membership"

// SetUnfit reports whether this node cannot run rooms that another node can. An unfit node gets no rooms, and hands its
// own over. Unlike a draining node it refuses no join, so its clients can still move to breakout rooms.
func (h *Host) SetUnfit(on bool) {
	h.unfit.Store(on)
	h.announceWithdrawal()
}

// announceWithdrawal announces this node as draining while it is unfit, or the registry withdraws it. All versions
// then agree on the homes of rooms.
func (h *Host) announceWithdrawal() {
	h.withdrawing.Lock()
	defer h.withdrawing.Unlock()
	if gossip, ok := h.cfg.Members.(*membership.Gossip); ok {
		gossip.Withdraw(h.unfit.Load() || h.registry.Load().withdrawn)
	}
}
