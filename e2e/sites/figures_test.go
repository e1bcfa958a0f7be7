//go:build long && !race && linux

package sites

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"dragoman/e2e/netline"
	"dragoman/media/synth"
)

const (
	lateAudio     = 400 * time.Millisecond
	lostAudio     = time.Second            // later audio counts as lost
	standstillGap = 500 * time.Millisecond // a longer time between two frames is a standstill
	qualityWindow = 3 * time.Second
	fullKbps      = 0.85 * cameraBitrate / 1000
)

type interval struct{ from, to time.Time }

func (i interval) contains(at time.Time) bool { return !at.Before(i.from) && at.Before(i.to) }
func (i interval) seconds() float64           { return i.to.Sub(i.from).Seconds() }

// videoFigures describes one camera at one viewer.
type videoFigures struct {
	fps, kbps  float64
	standstill float64 // seconds
	latency    float64 // mean, in seconds
	keyFrames  int
	lowFrames  int // of other layers than the top one
}

func (v videoFigures) isLowered() bool { return v.lowFrames > 0 || v.kbps < fullKbps }

func (a *audience) measureVideo(source uint32, during interval) (v videoFigures) {
	frames, previous := 0.0, during.from
	addGap := func(until time.Time) {
		if gap := until.Sub(previous); gap > standstillGap {
			v.standstill += gap.Seconds()
		}
		previous = until
	}
	for _, f := range a.frames.all() {
		if f.Source != source || !during.contains(f.decoded) {
			continue
		}
		addGap(f.decoded)
		frames++
		v.kbps += float64(8*f.size) / 1000 / during.seconds()
		v.latency += f.decoded.Sub(f.Sent).Seconds()
		if f.Key {
			v.keyFrames++
		}
		if f.Layer != topLayer {
			v.lowFrames++
		}
	}
	addGap(during.to)
	v.fps = frames / during.seconds()
	v.latency /= max(frames, 1)
	return v
}

// measureLatencies returns the seconds that each packet sent in the interval took, or infinity.
func (a *arrivals) measureLatencies(source uint32, sent []time.Time, during interval) (all []float64) {
	for n, at := range sent {
		if !during.contains(at) {
			continue
		}
		latency := math.Inf(1)
		if arrived, ok := a.Load(packetID{uint32(n), source}); ok {
			latency = arrived.(time.Time).Sub(at).Seconds()
		}
		all = append(all, latency)
	}
	return all
}

func measureStall(audioSent []time.Time, during interval) (longest time.Duration) {
	for i, at := range audioSent[1:] {
		if during.contains(at) {
			longest = max(longest, at.Sub(audioSent[i])-synth.SoundGap)
		}
	}
	return longest
}

func percentWithin(latencies []float64, limit time.Duration) float64 {
	n := 0
	for _, latency := range latencies {
		if latency <= limit.Seconds() {
			n++
		}
	}
	return 100 * float64(n) / float64(max(len(latencies), 1))
}

// sample is a reading of the link's direction that carries the media.
type sample struct {
	at   time.Time
	link netline.Counters
}

// figures describes the time between two samples.
type figures struct {
	interval
	link        netline.Counters
	audio, late float64        // percent of all microphones' packets
	message     float64        // highest latency of a data message, in seconds
	stall       time.Duration  // the longest time for which the clients did not run
	far, local  []videoFigures // the speaker first
}

func (f figures) linkKbps() float64 { return float64(8*f.link.Bytes) / 1000 / f.seconds() }

func (m *meetings) measure(from, to sample) figures {
	f := figures{interval: interval{from.at, to.at}, link: to.link.Since(from.link)}
	var audio []float64
	for _, p := range m.publishers {
		audio = append(audio, m.far.audio.measureLatencies(p.source, p.audio.all(), f.interval)...)
		messages := m.far.messages.measureLatencies(p.source, p.messages.all(), f.interval)
		f.message = slices.Max(append(messages, f.message))
		f.far = append(f.far, m.far.measureVideo(p.source, f.interval))
		f.local = append(f.local, m.local.measureVideo(p.source, f.interval))
	}
	f.stall = measureStall(m.publishers[0].audio.all(), f.interval)
	f.audio = percentWithin(audio, lostAudio)
	f.late = f.audio - percentWithin(audio, lateAudio)
	return f
}

// hasFullQuality reports whether the far site received all cameras in full during the qualityWindow after from.
func (m *meetings) hasFullQuality(from time.Time) bool {
	return !slices.ContainsFunc(m.publishers, func(p *publisher) bool {
		v := m.far.measureVideo(p.source, interval{from, from.Add(qualityWindow)})
		return v.isLowered() || v.standstill > 0
	})
}

// measureRecovery returns the seconds after which full quality lasted to the interval's end, or infinity.
func (m *meetings) measureRecovery(during interval) float64 {
	seconds := math.Inf(1)
	for after := (during.to.Sub(during.from) - qualityWindow).Round(time.Second); after >= 0; after -= time.Second {
		if !m.hasFullQuality(during.from.Add(after)) {
			break
		}
		seconds = after.Seconds()
	}
	return seconds
}

const figuresHeader = "link kbit/s\tpackets/s\tdropped %\tqueue ms\taudio %\tlate %\t" +
	"fps\tstandstill s\tlatency s\tfar kbit/s\tlocal kbit/s\tkey frames\tmessage s\tstall ms"

// String returns the cells for figuresHeader.
func (f figures) String() string {
	var fps, far, local, keys []string
	for i := range f.far {
		fps = append(fps, fmt.Sprintf("%.1f", f.far[i].fps))
		far = append(far, fmt.Sprintf("%.0f", f.far[i].kbps))
		local = append(local, fmt.Sprintf("%.0f", f.local[i].kbps))
		keys = append(keys, fmt.Sprint(f.local[i].keyFrames))
	}
	offered := float64(f.link.Frames+f.link.Dropped+f.link.Lost) / f.seconds()
	return fmt.Sprintf("%.0f\t%.0f\t%.1f\t%d\t%.1f\t%.1f\t%s\t%.1f\t%.2f\t%s\t%s\t%s\t%.1f\t%d",
		f.linkKbps(), offered, f.link.DroppedPercent(), f.link.MeanQueue().Milliseconds(), f.audio, f.late, strings.Join(fps, "/"),
		f.far[0].standstill, f.far[0].latency, strings.Join(far, "/"), strings.Join(local, "/"), strings.Join(keys, "/"),
		f.message, f.stall.Milliseconds())
}

// formatTable aligns lines whose cells are separated by tabs.
func formatTable(header string, lines []string) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, header)
	fmt.Fprintln(w, strings.Join(lines, "\n"))
	w.Flush()
	return text.String()
}
