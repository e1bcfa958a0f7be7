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
