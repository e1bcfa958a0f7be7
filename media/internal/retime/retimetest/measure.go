package retimetest

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// SampleRate is the rate of the audio that Measure takes, in Hz.
const SampleRate = 8000

const (
	blockSize = SampleRate / 50
	// maxImpurity is the share of a clean block's energy that is not the tone.
	maxImpurity = 0.03
	// A pause is at least minPause below silence.
	minPause = 5 * ms
	silence  = amplitude / 8 * math.MaxInt16
)

// Result describes decoded audio.
type Result struct {
	Blocks  int           // of 20 ms
	Unclean int           // blocks that are not only the tone, silent ones included
	Silence time.Duration // of all pauses
	End     time.Duration // of the tone
}

// Compare checks the result of a stream against that of the same stream with exact timestamps.
func (s Sender) Compare(got, exact Result) error {
	// A pause or a loss may touch one more block. The delay that the first packets of a wrong rate leave in a jitter
	// buffer ends in a pause.
	blocks, slack := 1, 10*ms
	if s.Pauses || s.Losses {
		blocks += 8
	}
	if s.HasWrongRate() {
		slack = 100 * ms
	}
	switch {
	case got.Blocks < 250 || got.Unclean > exact.Unclean+blocks || !s.Pauses && !s.Losses && got.Unclean > got.Blocks/50:
		return fmt.Errorf("%d of %d blocks are not clean; with exact timestamps, %d", got.Unclean, got.Blocks, exact.Unclean)
	case s.Pauses && (got.Silence-exact.Silence).Abs() > slack+50*ms:
		return fmt.Errorf("the pauses last %v; with exact timestamps, %v", got.Silence, exact.Silence)
	case (got.End - exact.End).Abs() > slack+20*ms:
		return fmt.Errorf("the tone ends at %v; with exact timestamps, at %v", got.End, exact.End)
	}
	return nil
}

// Measure evaluates the audio from a time to the end of the tone.
func Measure(pcm []int16, from time.Duration) (r Result) {
	isLoud := func(v int16) bool { return math.Abs(float64(v)) > silence }
	for len(pcm) > 0 && !isLoud(pcm[len(pcm)-1]) {
		pcm = pcm[:len(pcm)-1]
	}
	r.End = time.Duration(len(pcm)) * time.Second / SampleRate
	end := max(len(pcm)-SampleRate/4, 0) // without the concealment after the last packet
	pcm = pcm[min(int(from*SampleRate/time.Second), end):end]
	for block := range slices.Chunk(pcm[:len(pcm)/blockSize*blockSize], blockSize) {
		if r.Blocks++; !isClean(block) {
			r.Unclean++
		}
	}
	var quiet time.Duration
	for _, v := range pcm {
		if !isLoud(v) {
			quiet += time.Second / SampleRate
			continue
		}
		if quiet >= minPause {
			r.Silence += quiet
		}
		quiet = 0
	}
	return r
}

// isClean fits the tone to a block by least squares.
func isClean(block []int16) bool {
	var ss, cc, sc, xs, xc, xx float64
	for i, v := range block {
		s, c := math.Sincos(2 * math.Pi * frequency * float64(i) / SampleRate)
		x := float64(v)
		ss, cc, sc, xs, xc, xx = ss+s*s, cc+c*c, sc+s*c, xs+x*s, xc+x*c, xx+x*x
	}
	tone := (xs*xs*cc + xc*xc*ss - 2*xs*xc*sc) / (ss*cc - sc*sc)
	return xx > blockSize*silence*silence && xx-tone < maxImpurity*xx
}
