package forward

import (
	"math"
	"slices"
	"sync/atomic"
)

// A publisher without simulcast is asked to slow down for its slowest viewer, but not below a floor that protects
// the others. The floor follows from the viewers' fair shares. Each viewer then grants the track at least the floor,
// or nothing, and the lowest grant is the limit.

// Unlimited is the share of a viewer whose bandwidth has no known limit.
const Unlimited = math.MaxInt32

// Floors, in bit/s of a viewer's share.
const (
	lowestFloor    = 120_000   // if no viewer can take more
	cameraFloor    = 180_000   // with two viewers
	screenFloor    = 1_000_000 // likewise; text stays sharp
	floorPerViewer = 90_000    // added for each further viewer
)

const (
	// LargeAudience is the number of viewers from which only a majority slows a publisher down.
	LargeAudience = 9
	// headroom is the fraction of a share that a publisher may use, since frame sizes vary.
	headroom = 0.85
	// similarShare is the fraction of the highest share down to which viewers use the same encoding.
	similarShare = 0.8
	// lowRelease is the multiple of the main encoding's bitrate at which a viewer stops needing the low one.
	lowRelease = 1.4
)

// Share is the part of a viewer's budget for one video track, in bit/s. The zero value has no effect on the publisher.
type Share struct {
	Fair    int  // regardless of the floors of this and other tracks
	Granted int  // considering the floors; 0: the track's floor does not fit
	Many    bool // the client passes the video on, and counts as a LargeAudience
}

// Audience summarizes the shares of several viewers.
type Audience struct {
	Viewers int
	Fair    []int // evenly spaced samples of their fair shares, ascending; at most LargeAudience
	Granted int   // the lowest grant; 0: none
}

// UnknownAudience returns the audience of a subscriber that passes video on, and does not report its viewers.
func UnknownAudience() *Audience {
	return &Audience{Viewers: LargeAudience, Fair: []int{Unlimited}, Granted: Unlimited}
}

// downNeed is a subscription's effect on the publisher.
type downNeed struct {
	fair, granted atomic.Int32
	many          atomic.Bool
	audience      atomic.Pointer[Audience] // the share limits it; nil for a client
}

// trackNeed is the state of a track's limits.
type trackNeed struct {
	floor    atomic.Int32
	screen   atomic.Bool
	needsLow atomic.Bool
}

// SetShare sets a client's share. It reports whether the publisher should be notified immediately.
func (d *Down) SetShare(s Share) (urgent bool) {
	d.need.many.Store(s.Many)
	fair := d.need.fair.Swap(int32(s.Fair))
	granted := d.need.granted.Swap(int32(s.Granted))
	return hasDropped(int(fair), s.Fair) || hasDropped(int(granted), s.Granted)
}

// SetAudience is SetShare for a subscription that serves several viewers. It retains a.
func (d *Down) SetAudience(a *Audience) (urgent bool) {
	was := d.need.audience.Swap(a)
	return was != nil && hasDropped(was.Granted, a.Granted)
}

// hasDropped reports whether a share is a new limit, or more than a tenth lower than before.
func hasDropped(was, is int) bool {
	if was == 0 {
		was = Unlimited
	}
	return is > 0 && is < was-was/10
}

// SetScreen sets whether the track shows a screen.
func (t *Track) SetScreen(on bool) { t.need.screen.Store(on) }

// IsScreen reports whether the track shows a screen.
func (t *Track) IsScreen() bool { return t.need.screen.Load() }

// Floor returns the lowest share to which the publisher adapts, in bit/s, or 0 if it does not adapt.
func (t *Track) Floor() int { return int(t.need.floor.Load()) }

// SetFloor sets the Floor of a track whose Limits another node computes.
func (t *Track) SetFloor(bps int) { t.need.floor.Store(int32(bps)) }

// Audience returns the summary of the track's viewers.
func (t *Track) Audience() Audience {
	fair, granted := t.collectShares()
	a := Audience{Viewers: len(fair), Fair: make([]int, min(len(fair), LargeAudience)), Granted: granted}
	for i := range a.Fair {
		a.Fair[i] = fair[i*(len(fair)-1)/max(len(a.Fair)-1, 1)]
	}
	return a
}

// collectShares returns the fair shares of all viewers, ascending, and the lowest grant or 0.
func (t *Track) collectShares() (fair []int, granted int) {
	t.mu.Lock()
	fair = make([]int, 0, len(t.downs))
	for _, d := range t.downs {
		grant := int(d.need.granted.Load())
		if a := d.need.audience.Load(); a != nil {
			a = a.through(int(d.need.fair.Load()), grant)
			grant = a.Granted
			for i := range a.Viewers {
				fair = append(fair, a.Fair[i*len(a.Fair)/a.Viewers])
			}
		} else if share := d.need.fair.Load(); share > 0 && d.need.many.Load() {
			fair = append(fair, slices.Repeat([]int{int(share)}, LargeAudience)...)
		} else if share > 0 {
			fair = append(fair, int(share))
		}
		if grant > 0 && (granted == 0 || grant < granted) {
			granted = grant
		}
	}
	t.mu.Unlock()
	slices.Sort(fair)
	return fair, granted
}

// Limits returns the video bitrates to request from the publisher, in bit/s, and updates Floor. main is 0 for no
// limit. hasLow means that the publisher can add a second, low encoding; low is 0 while no viewer needs that one.
func (t *Track) Limits(hasLow bool) (main, low int) {
	var layers []*Layer
	if s := t.Source(); s != nil {
		layers = s.Layers()
	}
	fair, granted := t.collectShares()
	floor := 0
	switch {
	case len(layers) == 0 || len(fair) == 0:
	case hasLow:
		main, low, floor = t.splitAudience(fair, granted, layers[len(layers)-1].Bitrate())
	case len(layers) > 1 || layers[0].spatialLayers() > 1: // the viewers select a layer
	case layers[0].RID != "": // a lower limit would keep further simulcast layers from starting
		floor = max(fair[len(fair)-1], lowestFloor)
		main = floor
	default:
		floor = t.computeFloor(fair)
		main = max(floor, granted)
	}
	t.SetFloor(floor)
	t.need.needsLow.Store(low > 0)
	if main == Unlimited {
		main = 0
	}
	return int(headroom * float64(main)), int(headroom * float64(low))
}

// splitAudience returns the shares for two encodings, and the floor of the low one. The fastest viewers determine the
// main encoding, whose bitrate is mainRate.
func (t *Track) splitAudience(fair []int, granted, mainRate int) (main, low, floor int) {
	fast, _ := slices.BinarySearch(fair, int(similarShare*float64(fair[len(fair)-1])))
	main = max(fair[fast], lowestFloor)
	enough := mainRate
	if t.need.needsLow.Load() {
		enough = int(lowRelease * float64(mainRate))
	}
	slow, _ := slices.BinarySearch(fair[:fast], enough)
	if slow == 0 {
		return main, 0, lowestFloor
	}
	most := max(mainRate/2, lowestFloor) // spares the publisher's uplink
	floor = min(t.computeFloor(fair[:slow]), most)
	return main, min(max(floor, granted), most), floor
}

// computeFloor returns the floor for viewers with the given ascending fair shares.
func (t *Track) computeFloor(fair []int) int {
	least, n := cameraFloor, len(fair)
	if t.need.screen.Load() {
		least = screenFloor
	}
	floor := fair[n/2] // a majority can take no more
	if n < LargeAudience {
		floor = min(floor, least+floorPerViewer*(n-2))
	}
	return max(min(max(floor, least), fair[n-1]), lowestFloor)
}
