package media

import (
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// screensFile has a line for each content and limit in kbit/s, with the bytes that Chromium has encoded in each fifteenth of
// a second.
//
//go:embed testdata/screens.txt
var screensFile string

var screenTraces = sync.OnceValue(func() map[string][]int {
	all := map[string][]int{}
	for line := range strings.Lines(screensFile) {
		fields := strings.Fields(line)
		if fields[0] == "#" {
			continue
		}
		name := fields[0] + " " + fields[1]
		for _, text := range fields[2:] {
			size, _ := strconv.Atoi(text)
			all[name] = append(all[name], size)
		}
	}
	for _, limit := range []string{"300", "850", "2500"} {
		// A slide every 24 s; a page that is opened and then scrolled; a film of 850 kbit/s with larger cuts than the recorded one.
		slide := all["slides "+limit][:7*simFPS]
		all["rare-slides "+limit] = slices.Concat(slide, slices.Repeat([]int{500}, 17*simFPS))
		all["browsing "+limit] = slices.Concat(slide[:3*simFPS], all["scrolling "+limit])
		all["cuts "+limit] = append([]int{70_000}, slices.Repeat([]int{6400}, 6*simFPS-1)...)
	}
	return all
})

// simContent replays the frame sizes of a screen.
type simContent struct {
	name            string
	frame, sinceKey int
	isChange        bool    // the current frame shows a visible change
	changes         []int64 // when such frames have arrived at the node
}

// nextSize returns the bytes of the next frame, from the trace whose limit is nearest to bps. A key frame is refined like the
// first frame of a resting screen.
func (c *simContent) nextSize(bps float64, isKey bool) int {
	const minChange, minSize = 2000, 20 // bytes
	limit := 300
	if bps > 1450e3 {
		limit = 2500
	} else if bps > 500e3 {
		limit = 850
	}
	trace, key := screenTraces()[fmt.Sprint(c.name, " ", limit)], screenTraces()[fmt.Sprint("resting ", limit)]
	if c.name == "resting" {
		trace = screenTraces()["scrolling 2500"][4*simFPS:] // after the scroll
	}
	c.frame++
	c.sinceKey++
	if isKey {
		c.sinceKey = 0
	}
	size := trace[c.frame%len(trace)]
	c.isChange = size > minChange && c.name != "resting"
	if c.name == "film" || c.name == "cuts" {
		key = trace[:1]
	}
	if c.sinceKey < len(key) {
		size = max(size, key[c.sinceKey])
	}
	if size == 0 {
		return 0
	}
	return max(int(float64(size)*min(bps/float64(1000*limit), 1)), minSize)
}

// finishFrame does nothing for a nil simContent.
func (c *simContent) finishFrame(now int64) {
	if c != nil && c.isChange {
		c.changes = append(c.changes, now)
	}
}
