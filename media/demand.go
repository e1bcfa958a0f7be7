package media

import (
	"slices"

	"dragoman/bridge"
)

// Demand lists the tracks and layers that local subscribers want of a publication that no local client publishes.
type Demand struct {
	Room   bridge.RoomID
	Sound  bool
	Video  bool
	Layers []string // rids of the wanted layers, among those available
	Stills []string // the Layers of which only stills are wanted
	// AllSound means that an outlet wants the audio even while it is not among the loudest voices.
	AllSound bool
	// Exempt means that a client with few audio subscriptions does. Unlike AllSound, it does not override a relay's
	// own limit on speakers.
	Exempt bool
}

// Demands returns the demand of this node's clients and outlets for publications that no local client publishes.
func (e *Engine) Demands() map[bridge.PublicationID]Demand {
	all := map[bridge.PublicationID]Demand{}
	for _, v := range e.viewers.snapshot() {
		v.addDemands(e.now(), all)
	}
	for _, o := range *e.outlets.Load() {
		if !o.paused.Load() && !o.pub.fromClient() {
			all[o.cfg.Publication] = o.addDemand(all[o.cfg.Publication])
		}
	}
	return all
}

// DemandChanged returns a new channel that is signalled when Demands may have changed. It
// lives as long as the engine, so call this once per listener.
func (e *Engine) DemandChanged() <-chan struct{} { return e.demand.subscribe() }

// addDemands adds the participant's subscriptions to remote publications, with the layers of a new allocation.
func (v *viewer) addDemands(now int64, all map[bridge.PublicationID]Demand) {
	v.mu.Lock()
	peers := slices.Clone(v.peers)
	v.mu.Unlock()
	if !slices.ContainsFunc(peers, (*peer).sendsRemote) {
		return
	}
	v.allocate(now)
	for _, p := range peers {
		p.addDemands(all)
	}
}

func (p *peer) sendsRemote() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.lines, (*line).sendsRemote)
}

// addDemands adds the connection's subscriptions to remote publications.
func (p *peer) addDemands(all map[bridge.PublicationID]Demand) {
	defer p.events.flush()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.lines {
		if !l.sendsRemote() {
			continue
		}
		id := l.send.source(trackOf(l.kind)).id
		d := all[id]
		if paused := l.send.wish.Silent && l.send.wish.NoMore; !paused { // a paused stream may be in another room by now
			d.Room = p.cfg.Room
		}
		if d.add(l) {
			all[id] = d
		}
	}
}

// sendsRemote reports whether the line carries a publication that no local client publishes. The peer's lock is
// held.
func (l *line) sendsRemote() bool {
	if l.send == nil || l.kind == audio && l.send.mix != nil { // the inputs of a mix have their own demand
		return false
	}
	return l.send.pub != nil && !l.send.internal && l.out != nil && l.out.up && l.out.track != nil && !l.send.pub.fromClient()
}

// add adds the demand of one line. It reports whether any track is wanted.
func (d *Demand) add(l *line) bool {
	wish := l.send.wish
	if l.kind == audio {
		d.Sound = d.Sound || !wish.Silent
		d.Exempt = d.Exempt || !wish.Silent && l.out.exempt
		return d.Sound || d.Video
	}
	if wish.NoMore {
		return d.Sound || d.Video
	}
	d.Video = true
	if rid, ok := l.out.neededRID(); ok {
		d.addLayer(rid, l.out.stills)
	}
	return true
}

// addLayer adds the demand for a layer's video, or only for its stills.
func (d *Demand) addLayer(rid string, stills bool) {
	if !slices.Contains(d.Layers, rid) {
		if d.Layers = append(d.Layers, rid); stills {
			d.Stills = append(d.Stills, rid)
		}
	} else if !stills {
		d.Stills = slices.DeleteFunc(d.Stills, func(o string) bool { return o == rid })
	}
}

// addDemand returns d with the outlet's track and layer added.
func (o *Outlet) addDemand(d Demand) Demand {
	if o.cfg.Room != "" {
		d.Room = o.cfg.Room
	}
	if o.cfg.Track == bridge.Audio {
		d.Sound, d.AllSound = true, d.AllSound || !o.cfg.Selective
		return d
	}
	d.Video = true
	d.addLayer(o.wantedRID(), false)
	return d
}

// wantedRID returns the layer to request from the publisher's node.
func (o *Outlet) wantedRID() string {
	rid := *o.target.Load()
	if s := o.pub.tracks[o.cfg.Track].Source(); o.cfg.Best && rid == "" && s != nil {
		if offered := s.Offered(); len(offered) > 0 {
			return offered[len(offered)-1].RID
		}
	}
	return rid
}
