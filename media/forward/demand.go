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
