// Package playback measures the audio and video that a page in Chromium receives, for the tests of slow lines.
package playback

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Probe is the script that must run in a page before the page opens its devices.
//
//go:embed probe.js
var Probe string

// ReadStats is the expression that returns a page's Snapshot.
const ReadStats = "playbackProbe.readStats()"

// A page has AdaptTime to adapt to its line, and is then measured for MeasureTime.
const (
	AdaptTime   = 15 * time.Second
	MeasureTime = 10 * time.Second
)

// The limits for a usable meeting.
const (
	MinFPS       = 10
	MaxConcealed = 2    // percent
	MaxDelay     = 0.25 // seconds
)

// Snapshot holds the statistics of all peer connections of a page.
type Snapshot []Stats

// Stats holds the used members of the W3C's RTCStats, for RTP streams and local candidates.
type Stats struct {
	ID, Type, Kind                              string
	Timestamp                                   float64 // milliseconds
	Port                                        int
	BytesReceived, BytesSent, PacketsLost       float64
	FramesDecoded, FramesSent, FrameWidth       float64
	KeyFramesDecoded, KeyFramesEncoded          float64
	PLICount, TargetBitrate                     float64
	TotalSamplesReceived, ConcealedSamples      float64
	JitterBufferDelay, JitterBufferEmittedCount float64
	QualityLimitationReason                     string
}

// Stream describes an RTP stream between two snapshots.
type Stream struct {
	Stats                // at the end
	FPS, Kbps    float64 // Kbps counts only the payload
	Concealed    float64 // percent of the audio
	PlayoutDelay float64 // mean time in the jitter buffer, in seconds
}

// streamsSince returns the streams of a type and a kind.
func (s Snapshot) streamsSince(earlier Snapshot, statsType, kind string) (streams []Stream) {
	for _, now := range s {
		if now.Type != statsType || now.Kind != kind || len(earlier) == 0 {
			continue
		}
		old := Stats{Timestamp: earlier[0].Timestamp}
		if i := slices.IndexFunc(earlier, func(o Stats) bool { return o.ID == now.ID }); i >= 0 {
			old = earlier[i]
		}
		millis := max(now.Timestamp-old.Timestamp, 1)
		stream := Stream{
			Stats:        now,
			FPS:          1000 * (now.FramesDecoded + now.FramesSent - old.FramesDecoded - old.FramesSent) / millis,
			Kbps:         8 * (now.BytesReceived + now.BytesSent - old.BytesReceived - old.BytesSent) / millis,
			Concealed:    100,
			PlayoutDelay: (now.JitterBufferDelay - old.JitterBufferDelay) / max(now.JitterBufferEmittedCount-old.JitterBufferEmittedCount, 1),
		}
		if played := now.TotalSamplesReceived - old.TotalSamplesReceived; played > 0 {
			stream.Concealed = 100 * (now.ConcealedSamples - old.ConcealedSamples) / played
		}
		streams = append(streams, stream)
	}
	return streams
}

// Trace describes every stream since an earlier snapshot, in one line.
func (s Snapshot) Trace(earlier Snapshot) string {
	var line strings.Builder
	for _, v := range s.streamsSince(earlier, "inbound-rtp", "video") {
		fmt.Fprintf(&line, "[video %.0fpx %.0ffps %.0fk lost=%.0f keys=%.0f pli=%.0f] ",
			v.FrameWidth, v.FPS, v.Kbps, v.PacketsLost, v.KeyFramesDecoded, v.PLICount)
	}
	for _, a := range s.streamsSince(earlier, "inbound-rtp", "audio") {
		fmt.Fprintf(&line, "[audio %.0fk %.0f%% %.2fs] ", a.Kbps, a.Concealed, a.PlayoutDelay)
	}
	for _, v := range s.streamsSince(earlier, "outbound-rtp", "video") {
		fmt.Fprintf(&line, "[sends %.0fpx %.0ffps %.0f/%.0fk keys=%.0f %s] ",
			v.FrameWidth, v.FPS, v.Kbps, v.TargetBitrate/1000, v.KeyFramesEncoded, v.QualityLimitationReason)
	}
	for _, a := range s.streamsSince(earlier, "outbound-rtp", "audio") {
		fmt.Fprintf(&line, "[sends audio %.0fk] ", a.Kbps)
	}
	return line.String()
}

// Result describes the media that a page has played. Concealed and PlayoutDelay are those of the worst audio stream.
type Result struct {
	Video                         []Stream // highest bitrate first
	Kbps, Concealed, PlayoutDelay float64
}

// Measure evaluates the period since an earlier snapshot, in which the page should have played the given numbers of streams.
func (s Snapshot) Measure(earlier Snapshot, audio, video int) Result {
	r := Result{Video: selectStreams(s.streamsSince(earlier, "inbound-rtp", "video"), video)}
	for _, v := range r.Video {
		r.Kbps += v.Kbps
	}
	for _, a := range selectStreams(s.streamsSince(earlier, "inbound-rtp", "audio"), audio) {
		r.Kbps += a.Kbps
		r.Concealed = max(r.Concealed, a.Concealed)
		r.PlayoutDelay = max(r.PlayoutDelay, a.PlayoutDelay)
	}
	return r
}

// selectStreams returns the n streams with the highest bitrates, which omits placeholders. A missing stream counts as lost.
func selectStreams(streams []Stream, n int) []Stream {
	slices.SortFunc(streams, func(a, b Stream) int { return cmp.Compare(b.Kbps, a.Kbps) })
	return append(streams, slices.Repeat([]Stream{{Concealed: 100}}, n)...)[:n]
}

// Columns names the tab-separated columns of Result.String.
const Columns = "fps\twidth\tkbit/s\tconcealed %\tdelay s"

// String returns the values of Columns.
func (r Result) String() string {
	var rates, widths []string
	for _, v := range r.Video {
		rates = append(rates, fmt.Sprintf("%.1f", v.FPS))
		widths = append(widths, fmt.Sprint(v.FrameWidth))
	}
	return fmt.Sprintf("%s\t%s\t%.0f\t%.1f\t%.2f", strings.Join(rates, " "), strings.Join(widths, " "), r.Kbps, r.Concealed, r.PlayoutDelay)
}

// CheckAudio returns an error if audio was concealed or late.
func (r Result) CheckAudio() (err error) {
	if r.Concealed >= MaxConcealed {
		err = fmt.Errorf("%.1f %% of the audio is concealed, want under %d %%", r.Concealed, MaxConcealed)
	}
	if r.PlayoutDelay >= MaxDelay {
		err = errors.Join(err, fmt.Errorf("the playout delay is %.2f s, want under %.2f s", r.PlayoutDelay, MaxDelay))
	}
	return err
}

// CheckVideo returns an error if a video was not fluent, or is narrower than minWidth.
func (r Result) CheckVideo(minWidth float64) (err error) {
	for _, v := range r.Video {
		if v.FPS < MinFPS {
			err = errors.Join(err, fmt.Errorf("a video has %.1f fps, want at least %d", v.FPS, MinFPS))
		}
		if v.FrameWidth < minWidth {
			err = errors.Join(err, fmt.Errorf("a video is %.0f pixels wide, want %.0f", v.FrameWidth, minWidth))
		}
	}
	return err
}
