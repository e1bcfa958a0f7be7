package mix

import (
	"math"
	"math/cmplx"
)

// DTMF is analyzed in blocks of 10 ms at 8 kHz. The limits follow ITU-T Q.24.
const (
	toneBlock = 80
	// A tone or a pause of 40 ms contains three whole blocks.
	minToneBlocks = 3
	// maxLostBlocks is the longest loss after which the same tone continues a key press.
	maxLostBlocks = 6

	minTonePower = 1e-4  // of both frequencies: -40 dBov
	maxTwist     = 12    // ratio of their powers: 8 dB, and a margin for leakage
	maxDetuning  = 0.028 // 1.5 % must be accepted, and 3.5 % refused
	// The share of a block's energy that the two frequencies need to start a key press, and to continue it.
	startPurity, holdPurity = 0.7, 0.5
	// maxResidue is the share that may remain when both frequencies are removed exactly. Noise 15 dB below has 0.03.
	maxResidue = 0.06
)

// toneKeys lists the keys by row and column.
const toneKeys = "123A456B789C*0#D"

// toneHz lists the frequencies of the four rows and the four columns.
var toneHz = [8]float64{697, 770, 852, 941, 1209, 1336, 1477, 1633}

// toneTurns holds the rotation of each frequency in one sample.
var toneTurns = func() (turns [8]complex128) {
	for i, hz := range toneHz {
		turns[i] = cmplx.Rect(1, 2*math.Pi*hz/narrowRate)
	}
	return turns
}()

// tonePair is the strongest row and column of a block.
type tonePair struct {
	key    byte // 0: the block is not a tone
	purity float64
	index  [2]int // into toneHz
	phasor [2]complex128
}

// analyzeBlock returns the tone that a block resembles.
func analyzeBlock(block *[toneBlock]float32) (p tonePair) {
	energy := energyOf(block)
	if energy < minTonePower*toneBlock {
		return p
	}
	var power [2]float64
	for group := range power {
		for i, z := range goertzel(block, toneTurns[4*group:]) {
			if v := real(z)*real(z) + imag(z)*imag(z); v > power[group] {
				power[group], p.index[group], p.phasor[group] = v, 4*group+i, z
			}
		}
	}
	p.purity = (power[0] + power[1]) * 2 / toneBlock / float64(energy)
	if p.purity >= holdPurity && power[0] < maxTwist*power[1] && power[1] < maxTwist*power[0] {
		p.key = toneKeys[4*p.index[0]+p.index[1]-4]
	}
	return p
}

// goertzel returns a block's spectrum at four frequencies. The filters share a loop so that the CPU overlaps them.
func goertzel(block *[toneBlock]float32, turns []complex128) (z [4]complex128) {
	ka, kb, kc, kd := 2*real(turns[0]), 2*real(turns[1]), 2*real(turns[2]), 2*real(turns[3])
	var a1, a2, b1, b2, c1, c2, d1, d2 float64
	for _, sample := range block {
		s := float64(sample)
		a1, a2 = s-a2+ka*a1, a1
		b1, b2 = s-b2+kb*b1, b1
		c1, c2 = s-c2+kc*c1, c1
		d1, d2 = s-d2+kd*d1, d1
	}
	for i, state := range [4][2]float64{{a1, a2}, {b1, b2}, {c1, c2}, {d1, d2}} {
		z[i] = complex(state[0], 0)*turns[i] - complex(state[1], 0)
	}
	return z
}

// isInTune reports whether both phases have advanced since the previous block as those of the key's frequencies do,
// and the block holds little else. Two harmonics of a high voice can pass all simpler tests.
func (p *tonePair) isInTune(previous *tonePair, block *[toneBlock]float32) bool {
	var turns [2]complex128
	for group, i := range p.index {
		advance := 2 * math.Pi * toneHz[i] * toneBlock / narrowRate
		off := math.Remainder(cmplx.Phase(p.phasor[group]*cmplx.Conj(previous.phasor[group]))-advance, 2*math.Pi)
		if math.Abs(off) > maxDetuning*advance {
			return false
		}
		turns[group] = cmplx.Rect(1, (advance+off)/toneBlock)
	}
	rest := *block
	for i := range 4 { // twice each, because the frequencies leak into each other
		subtractSine(&rest, turns[i%2])
	}
	return energyOf(&rest) <= maxResidue*energyOf(block)
}

// subtractSine removes the frequency that rotates by turn in each sample.
func subtractSine(block *[toneBlock]float32, turn complex128) {
	sum, z := complex128(0), complex128(1)
	for _, s := range block {
		sum, z = sum+complex(float64(s), 0)*cmplx.Conj(z), z*turn
	}
	z = sum * 2 / toneBlock
	for i := range block {
		block[i], z = block[i]-float32(real(z)), z*turn
	}
}

func energyOf(block *[toneBlock]float32) (energy float32) {
	for _, s := range block {
		energy += s * s
	}
	return energy
}

// frameTone returns the key that both halves of a frame resemble, or 0.
func frameTone(frame []float32) byte {
	var narrow [narrowFrame]float32
	decimate(narrow[:], frame, len(frame)/narrowFrame)
	key := analyzeBlock((*[toneBlock]float32)(narrow[:])).key
	if key == 0 || analyzeBlock((*[toneBlock]float32)(narrow[toneBlock:])).key != key {
		return 0
	}
	return key
}

// decimate writes the mean of every scale samples to dst, and returns how many it has written.
func decimate(dst, src []float32, scale int) int {
	if scale == 1 {
		return copy(dst, src)
	}
	n := min(len(dst), len(src)/scale)
	for i := range n {
		var sum float32
		for _, s := range src[i*scale:][:scale] {
			sum += s
		}
		dst[i] = sum / float32(scale)
	}
	return n
}

// toneDetector finds key presses in audio. It gets no concealed audio, which would distort or prolong a tone.
type toneDetector struct {
	onKey  func(key byte)
	block  [toneBlock]float32
	filled int

	previous tonePair // zero after a gap
	run      int      // consecutive blocks of previous.key that are pure and in tune
	cut      bool     // the run follows a loss

	pressed      byte // 0: none
	missed, lost int  // blocks since the last one of pressed
}

// write analyzes samples at scale times 8 kHz.
func (d *toneDetector) write(pcm []float32, scale int) {
	for len(pcm) >= scale {
		n := decimate(d.block[d.filled:], pcm, scale)
		if pcm, d.filled = pcm[n*scale:], d.filled+n; d.filled == toneBlock {
			d.filled = 0
			d.addBlock(analyzeBlock(&d.block))
		}
	}
}

func (d *toneDetector) addBlock(p tonePair) {
	if p.key == d.pressed {
		d.missed, d.lost = 0, 0
	} else {
		d.missed++
		d.checkRelease()
	}
	switch {
	case p.key == 0 || p.purity < startPurity:
		d.run, d.cut = 0, false
	case d.run == 0 || p.key == d.previous.key && p.isInTune(&d.previous, &d.block):
		d.run++
	default:
		d.run, d.cut = 1, false
	}
	d.previous = p
	d.checkPress()
}

// skip accounts for a gap in ticks, which is either lost packets or suppressed silence.
func (d *toneDetector) skip(gap int64, lost bool) {
	if gap <= 0 {
		return
	}
	d.cut = lost
	d.checkPress()
	if blocks := int(min(gap/(toneBlock*narrowStep), maxLostBlocks+1)); lost {
		d.lost += blocks
	} else {
		d.missed += blocks
	}
	d.checkRelease()
	d.previous, d.run, d.filled = tonePair{}, 0, 0
}

// checkPress reports a key whose tone is long enough. An adjacent loss counts as one block of it.
func (d *toneDetector) checkPress() {
	if key := d.previous.key; key != d.pressed && (d.run >= minToneBlocks || d.cut && d.run == minToneBlocks-1) {
		d.pressed, d.missed, d.lost = key, 0, 0
		if d.onKey != nil {
			d.onKey(key)
		}
	}
}

func (d *toneDetector) checkRelease() {
	if d.missed > 0 && d.missed+d.lost >= minToneBlocks || d.lost > maxLostBlocks {
		d.pressed, d.missed, d.lost = 0, 0, 0
	}
}
