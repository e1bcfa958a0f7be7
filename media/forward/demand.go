package forward

import "slices"

// SetDemand notes the layer that the subscriber asks for; empty: the best. Aim says what it gets.
func (d *Down) SetDemand(rid string) {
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

// Demand returns the layers that those who watch the track ask for, each once.
func (t *Track) Demand() (rids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range t.downs {
		if rid := d.demanded(); d.room.Load() != Unwatched && !slices.Contains(rids, rid) {
			rids = append(rids, rid)
		}
	}
	return rids
}
