//go:build long && !race

package capture

import (
	"encoding/binary"
	"flag"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/frames/framestest"
	"dragoman/media/internal/retime/retimetest"
	"dragoman/media/mix"
	"dragoman/media/recorder/capture/capturetest"
)

var audioSeeds = flag.Uint64("audio-seeds", 16, "the number of generated audio senders")

// catchUpBlocks is the number of blocks in which a capture may drop or insert a frame, to make up for the time in which
// a wrong rate was not known yet.
const catchUpBlocks = 10

// sendGenerated sends a generated stream through a layer, and a call through a transcoder before that.
func (p *publisher) sendGenerated(s retimetest.Sender, packets []retimetest.Packet, isCall bool) {
	spec := forward.Spec{Codec: forward.Sound, Rate: opusRate}
	if !isCall {
		spec.Format, spec.Rate = framestest.FindFormat(map[mix.Codec]string{mix.Opus: "opus", mix.PCMU: "PCMU", mix.G722: "G722"}[s.Codec]), s.ClockRate()
		spec.Retiming.Length = s.Codec.Length
	}
	source := forward.NewSource(p, &p.Clock)
	layer := source.Add(spec)
	p.Tracks[bridge.Audio].Feed(source, p.r.net.Now())
	transcoder := mix.Transcoder{Write: func(q mix.Packet) {
		layer.Push(&forward.Header{Seq: q.Seq, TS: q.Timestamp, Payload: q.Payload}, forward.Arrival{At: p.r.net.Now()})
	}}
	start, nextReport := time.Now(), time.Duration(0)
	for _, q := range packets {
		time.Sleep(q.Arrives - time.Since(start)) // virtual time
		if isCall {
			transcoder.Push(q.Packet, 1, time.Now())
			continue
		}
		if transcoder.Write(q.Packet); s.Reports != retimetest.NoReports && q.Arrives >= nextReport {
			layer.SenderReport(forward.NTPTime(time.Now()), s.ReportAt(q.Arrives), p.r.net.Now())
			nextReport += time.Second
		}
	}
}

// recordGenerated returns FFmpeg's view of the captured file and of the final mix.
func recordGenerated(t *testing.T, s retimetest.Sender, packets []retimetest.Packet, isCall bool) (results []retimetest.Result) {
	t.Helper()
	dir := capture(t, func(r *rig) {
		p := r.publish("Ann", bridge.Camera, live, absent)
		time.Sleep(time.Microsecond) // virtual time; no packet coincides with a tick of the capture
		p.sendGenerated(s, packets, isCall)
		time.Sleep(time.Second) // virtual time
	})
	for _, file := range []string{filepath.Join(dir, "source-1-1.ogg"), compose(t, dir, ComposeOptions{Format: Ogg})} {
		raw := capturetest.FFmpeg(t, "-c:a", "libopus", "-i", file, "-ac", "1", "-ar", strconv.Itoa(retimetest.SampleRate), "-f", "s16le", "-")
		pcm := make([]int16, len(raw)/2)
		if _, err := binary.Decode(raw, binary.LittleEndian, pcm); err != nil {
			t.Fatal(err)
		}
		results = append(results, retimetest.Measure(pcm, retimetest.Settled))
	}
	return results
}

// The reference for pauses and losses is the same stream with exact timestamps.
func TestFaultyTimestampsAreRecordedClean(t *testing.T) {
	for seed := range *audioSeeds {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			s, isCall := retimetest.NewSender(seed), seed%2 == 1
			if s.Codec == mix.PCMA && !isCall {
				s.Codec = mix.PCMU
			}
			packets, right := s.Generate(t), s
			if right.Rate = 1; s.HasWrongRate() && s.Reports == retimetest.NominalReports || s.Rate <= 0.5 {
				right.Reports = retimetest.NoReports
			}
			got := recordGenerated(t, s, packets, isCall)
			exact := []retimetest.Result{{}, {End: got[1].End}}
			if s.Pauses || s.Losses {
				exact = recordGenerated(t, right, retimetest.Exact(packets), isCall)
			}
			exact[0].End = got[0].End // the captured file starts with its first packet
			for i, name := range []string{"captured file", "final mix"} {
				if s.HasWrongRate() {
					got[i].Unclean -= catchUpBlocks
				}
				if err := s.Compare(got[i], exact[i]); err != nil {
					t.Errorf("%v, call %v, %s: %v", s, isCall, name, err)
				}
			}
		})
	}
}
