package forward

import "slices"

// SetDemand records the layer that the subscriber requests; empty means the best. SetTarget sets the layer that is
// sent. An unwatched subscription requests none.
func (d *Down) SetDemand(rid string, unwatched bool) {
	d.unwatched.Store(unwatched)
	if rid != d.demanded() {
		d.demand.Store(new(rid))
	}
}

func (d *Down) demanded() string {
	if rid := d.demand.Load(); rid != nil {
		return *rid
	}
	return ""
}

// Targets returns the distinct layers that SetTarget has selected for the track's subscriptions, except for paused ones.
func (t *Track) Targets() (rids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range t.downs {
		d.mu.Lock()
		if !d.paused && !slices.Contains(rids, d.target) {
			rids = append(rids, d.target)
		}
		d.mu.Unlock()
	}
	return rids
}

// Demand returns the distinct layers that the track's viewers request.
func (t *Track) Demand() (rids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range t.downs {
		if rid := d.demanded(); !d.unwatched.Load() && !slices.Contains(rids, rid) {
			rids = append(rids, rid)
		}
	}
	return rids
}

// limitToOffer omits the layers above a target that is offered, but has yet to start. It keeps the lowest one.
func limitToOffer(layers []*Layer, target string) []*Layer {
	if target == "" || len(layers) < 2 || slices.ContainsFunc(layers, func(l *Layer) bool { return l.Name() == target }) {
		return layers
	}
	offered := layers[0].source.Offered()
	rank := func(rid string) int { return slices.IndexFunc(offered, func(o Offer) bool { return o.RID == rid }) }
	limit := rank(target)
	if above := slices.IndexFunc(layers, func(l *Layer) bool { return rank(l.Name()) > limit }); limit >= 0 && above >= 0 {
		return layers[:max(above, 1)]
	}
	return layers
}
