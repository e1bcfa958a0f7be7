//go:build !race

package media

import (
	"strings"
	"testing"
	"time"
)

// fieldCase is a meeting with limits for the mean of several seeds.
type fieldCase struct {
	path                string
	cameras             int
	cameraRate, rate    float64 // in kbit/s
	queue               time.Duration
	screen, disturbance string
	strength            float64
	limits              map[int]float64
}

func fieldCases() map[string]fieldCase {
	type limits = map[int]float64
	const usual, deep = 300 * time.Millisecond, time.Second
	const halfSecond, oneSecond = 0.12, 0.42 // the strength of a gap
	return map[string]fieldCase{
		"scrolling beside two cameras":  {"viewer", 2, 1500, 3000, usual, "scrolling", "none", 0, limits{screenLag: 0.5, speakerStill: 1, audioLost: 0.5}},
		"scrolling beside four cameras": {"viewer", 4, 1700, 4000, usual, "scrolling", "none", 0, limits{screenLag: 0.5, speakerStill: 1}},
		"slides beside four cameras":    {"viewer", 4, 1700, 6000, usual, "slides", "none", 0, limits{screenLag: 0.5, camerasStill: 1}},
		"slides beside two cameras":     {"viewer", 2, 700, 3000, 2 * usual, "slides", "none", 0, limits{screenLag: 0.55, bystanderRate: 85, speakerLag: 8, heldMemory: 0.9}},
		"slides beside simulcast":       {"viewer", 2, 700, 3000, 2 * usual, "slides", "none", 0, limits{screenLag: 0.55, viewerRate: 75, bystanderKeys: 0.5, speakerLag: 8}},
		"slides, simulcast, federation": {"to-site", 2, 700, 4000, usual, "slides", "none", 0, limits{screenLag: 0.7, speakerLag: 8}},
		"scrolling on a slow line":      {"viewer", 1, 700, 1500, usual, "scrolling", "none", 0, limits{screenLag: 0.5}},
		"simulcast on a poor uplink":    {"viewer", 1, 900, 50000, usual, "none", "uplink", 0, limits{bystanderKeys: 12, speakerStill: 6}},
		"scrolling between nodes":       {"relay", 2, 1500, 3000, usual, "scrolling", "none", 0, limits{screenLag: 0.5}},
		"a resting screen":              {"viewer", 3, 400, 1000, deep, "resting", "none", 0, limits{camerasStill: 10}},
		"a film with cuts":              {"viewer", 1, 400, 700, usual, "cuts", "none", 0, limits{speakerStill: 5}},
		"television":                    {"viewer", 1, 850, 4000, 2 * usual, "none", "udp", 0.94, limits{audioLate: 35, camerasStill: 15}},
		"television and four cameras":   {"viewer", 4, 850, 10000, deep, "none", "udp", 0.75, limits{audioLate: 35}},
		"web pages":                     {"viewer", 1, 850, 6000, usual, "none", "pages", 0.5, limits{bystanderRate: 80}},
		"web pages on a slow line":      {"viewer", 1, 850, 2000, usual, "none", "pages", 0.5, limits{camerasStill: 15, bystanderRate: 60}},
		"two downloads":                 {"viewer", 1, 850, 10000, usual, "none", "downloads", 0.5, limits{bystanderRate: 80, camerasStill: 3}},
		"a viewer's dropout":            {"viewer", 2, 700, 50000, usual, "none", "dropout", oneSecond, limits{bystanderRate: 99}},
		"a dropout on a slow line":      {"viewer", 2, 700, 800, deep, "none", "dropout", oneSecond, limits{audioLate: 1}},
		"a federation's short dropout":  {"to-site", 2, 700, 50000, usual, "none", "dropout", halfSecond, limits{bystanderRate: 99, camerasStill: 1}},
		"a federation's long dropout":   {"to-site", 2, 700, 50000, usual, "none", "dropout", oneSecond, limits{bystanderRate: 99, camerasStill: 16}},
		"a pause towards LiveKit":       {"from-livekit", 2, 700, 50000, usual, "none", "pause", oneSecond, limits{camerasStill: 13}},
	}
}

func TestFieldCases(t *testing.T) {
	const seeds = 6
	for name, c := range fieldCases() {
		t.Run(name, func(t *testing.T) {
			plan := meetingPlan{
				cameras: c.cameras, cameraRate: 1000 * c.cameraRate, screen: c.screen, path: c.path, disturbance: c.disturbance, strength: c.strength,
				simulcast: strings.Contains(name, "simulcast"),
				line:      simLine{rate: 1000 * c.rate, queue: c.queue, roundTrip: 40 * time.Millisecond},
			}
			var mean meetingScore
			for plan.seed = range uint64(seeds) {
				plan.line.bundles = plan.seed%2 == 0
				for measure, value := range playMeeting(t, plan, planDisturbedAt, planCalmAt+4) {
					mean[measure] += value / seeds
				}
			}
			t.Logf("%-30s %6.2f", name, mean)
			for measure, limit := range c.limits {
				if isMet := badness(measure)*(mean[measure]-limit) <= 0; !isMet {
					t.Errorf("%s is %.2f, and the limit is %v", measureNames[measure], mean[measure], limit)
				}
			}
		})
	}
}
