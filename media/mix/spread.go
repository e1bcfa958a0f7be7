package mix

import "sync/atomic"

// listenersPerStep is the number of listeners that a goroutine serves at a time, and the least for which Config.Spread is used.
const listenersPerStep = 32

// delivery passes one group's frame to its listeners. Several goroutines may work on it.
type delivery struct {
	step      func(out any) bool // writeNext, bound once
	listeners []*Listener
	frame     Frame
	next      atomic.Int64
}

// deliverGroup passes a frame to the listeners of the group with an index.
func (m *Mixer) deliverGroup(group int, f Frame) {
	d, g := &m.delivery, &m.groups[group]
	for _, l := range m.listeners {
		if l.group == group {
			l.encoder = g.encoder
			d.listeners = append(d.listeners, l)
		}
	}
	if m.cfg.Spread != nil && len(d.listeners) >= listenersPerStep && g.codec != G722 {
		d.frame = f
		d.next.Store(0)
		m.cfg.Spread(len(d.listeners), d.step)
	} else {
		for _, l := range d.listeners {
			if l.g722 != nil {
				f.Payload = l.g722.Encode(m.out.payload[:0], f.PCM)
			}
			l.cfg.Write(f)
		}
	}
	clear(d.listeners)
	d.listeners = d.listeners[:0]
}

// writeNext serves the next listeners, and reports false if none were left.
func (d *delivery) writeNext(out any) bool {
	first := int(d.next.Add(listenersPerStep)) - listenersPerStep
	if first >= len(d.listeners) {
		return false
	}
	f := d.frame
	f.Out = out
	for _, l := range d.listeners[first:min(first+listenersPerStep, len(d.listeners))] {
		l.cfg.Write(f)
	}
	return true
}
