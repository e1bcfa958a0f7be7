package mix

import "math"

// This file implements ITU-T G.722 at 64 kbit/s. Each byte holds two samples at 16 kHz: 6 bits of ADPCM for the lower
// band, and 2 for the higher. The names in capitals are those of the recommendation's tables and blocks.

var (
	// g722Filter is every second coefficient of the symmetric quadrature mirror filter.
	g722Filter = [12]int32{3, -11, 12, 32, -210, 951, 3876, -805, 362, -156, 53, -11}
	// g722Thresholds is Q6, the decision levels of the lower band.
	g722Thresholds = [29]int32{
		35, 72, 110, 150, 190, 233, 276, 323, 370, 422, 473, 530, 587, 650, 714,
		786, 858, 940, 1023, 1121, 1219, 1339, 1458, 1612, 1765, 1980, 2195, 2557, 2919,
	}
	// The output levels QQ6, QQ4 and QQ2, by code.
	g722Levels6 = [64]int32{
		-17, -17, -17, -17, -3101, -2738, -2376, -2088, -1873, -1689, -1535, -1399, -1279, -1170, -1072, -982,
		-899, -822, -750, -682, -618, -558, -501, -447, -396, -347, -300, -254, -211, -170, -130, -91,
		3101, 2738, 2376, 2088, 1873, 1689, 1535, 1399, 1279, 1170, 1072, 982, 899, 822, 750, 682,
		618, 558, 501, 447, 396, 347, 300, 254, 211, 170, 130, 91, 54, 17, -54, -17,
	}
	g722Levels4 = [16]int32{0, -2557, -1612, -1121, -786, -530, -323, -150, 2557, 1612, 1121, 786, 530, 323, 150, 0}
	g722Levels2 = [4]int32{-926, -202, 926, 202}
	// The steps WL and WH of the logarithmic scale factor, by code.
	g722Steps4 = [16]int32{-60, 3042, 1198, 538, 334, 172, 58, -30, 3042, 1198, 538, 334, 172, 58, -30, -60}
	g722Steps2 = [4]int32{798, -214, 798, -214}
	// g722Powers is ILB: 2048 times 2 to the power of i/32.
	g722Powers = [32]int32{
		2048, 2093, 2139, 2186, 2233, 2282, 2332, 2383, 2435, 2489, 2543, 2599, 2656, 2714, 2774, 2834,
		2896, 2960, 3025, 3091, 3158, 3228, 3298, 3371, 3444, 3520, 3597, 3676, 3756, 3838, 3922, 4008,
	}
)

// g722Band is the adaptive quantizer and predictor of one band.
type g722Band struct {
	scale, logScale    int32
	estimate, zeroPart int32    // of the next sample; zeroPart comes from zeros alone
	poles              [2]int32 // coefficients
	zeros, differences [6]int32 // coefficients, and past quantized differences
	signs              [2]int32 // of the past partial reconstructions: -1 or 0
	previous           int32    // twice the last reconstructed sample
}

func clamp16(v int32) int32 { return min(max(v, math.MinInt16), math.MaxInt16) }

func clamp15(v int32) int32 { return min(max(v, -1<<14), 1<<14-1) }

// predict adapts the predictor to a quantized difference: UPPOL2, UPPOL1, UPZERO and PREDIC.
func (b *g722Band) predict(d int32) {
	sign := (b.zeroPart + d) >> 31
	same1, same2 := (sign^b.signs[0])|1, (sign^b.signs[1])|1 // 1 or -1
	b.signs = [2]int32{sign, b.signs[0]}
	b.poles[1] = min(max(clamp16(-same1*clamp16(4*b.poles[0]))>>7+128*same2+b.poles[1]*127>>7, -12288), 12288)
	bound := 15360 - b.poles[1]
	b.poles[0] = min(max(192*same1+b.poles[0]*255>>8, -bound), bound)

	var step, sum int32
	if d != 0 {
		step = 128
	}
	newer := d
	for i := range b.zeros {
		older := b.differences[i]
		b.zeros[i] = b.zeros[i]*255>>8 + step*((older^d)>>31|1)
		sum += newer * b.zeros[i] >> 14
		b.differences[i], newer = newer, older
	}
	current := clamp16(2 * (b.estimate + d))
	b.estimate = clamp16(sum + b.poles[0]*current>>15 + b.poles[1]*b.previous>>15)
	b.zeroPart, b.previous = sum, current
}

// adapt updates the band after a code with an output level and a step: LOGSCL and SCALEL, or LOGSCH and SCALEH.
func (b *g722Band) adapt(level, step, maxExponent int32) {
	b.predict(b.scale * level >> 12)
	b.logScale = min(max(b.logScale*127>>7+step, 0), maxExponent<<11)
	b.scale = g722Powers[b.logScale>>6&31] << 1 >> (maxExponent - b.logScale>>11) << 2
}

// G722Coder encodes or decodes one stream of G.722.
type G722Coder struct {
	low, high g722Band
	history   [24]int32 // input of the filter
}

// NewG722Coder returns a coder in its initial state.
func NewG722Coder() *G722Coder {
	return &G722Coder{low: g722Band{scale: 32}, high: g722Band{scale: 8}}
}

func (c *G722Coder) adapt(code byte) {
	c.low.adapt(g722Levels4[code>>2&15], g722Steps4[code>>2&15], 9)
	c.high.adapt(g722Levels2[code>>6], g722Steps2[code>>6], 11)
}

// filter adds two values to the history, and returns the filter's sums over its even and its odd values.
func (c *G722Coder) filter(a, b int32) (even, odd int32) {
	copy(c.history[:], c.history[2:])
	c.history[22], c.history[23] = a, b
	for i := range g722Filter {
		even += c.history[2*i] * g722Filter[i]
		odd += c.history[2*i+1] * g722Filter[11-i]
	}
	return even, odd
}

// Encode appends one byte to payload for every two samples at 16 kHz.
func (c *G722Coder) Encode(payload []byte, pcm []int16) []byte {
	for ; len(pcm) >= 2; pcm = pcm[2:] {
		even, odd := c.filter(int32(pcm[0]), int32(pcm[1]))
		code := c.quantizeHigh((odd-even)>>14)<<6 | c.quantizeLow((odd+even)>>14)
		c.adapt(code)
		payload = append(payload, code)
	}
	return payload
}

func (c *G722Coder) quantizeLow(sample int32) byte {
	d, i := clamp16(sample-c.low.estimate), 0
	for magnitude := max(d, ^d); i < len(g722Thresholds) && magnitude >= g722Thresholds[i]*c.low.scale>>12; {
		i++
	}
	switch {
	case d >= 0:
		return byte(61 - i)
	case i < 2:
		return byte(63 - i)
	}
	return byte(33 - i)
}

func (c *G722Coder) quantizeHigh(sample int32) (code byte) {
	const threshold = 564 // Q2
	d := clamp16(sample - c.high.estimate)
	if d >= 0 {
		code = 2
	}
	if max(d, ^d) < threshold*c.high.scale>>12 {
		code++
	}
	return code
}

// decodeBands returns the next sample of both bands, with 15 bits each.
func (c *G722Coder) decodeBands(code byte) (low, high int32) {
	low = clamp15(c.low.estimate + c.low.scale*g722Levels6[code&63]>>12)
	high = clamp15(c.high.estimate + c.high.scale*g722Levels2[code>>6]>>12)
	c.adapt(code)
	return low, high
}

// Decode appends two samples at 16 kHz to pcm for every byte.
func (c *G722Coder) Decode(pcm []int16, payload []byte) []int16 {
	for _, code := range payload {
		low, high := c.decodeBands(code)
		even, odd := c.filter(low+high, low-high)
		pcm = append(pcm, int16(clamp16(odd>>11)), int16(clamp16(even>>11)))
	}
	return pcm
}

// decodeNarrow appends the lower band, which is the audio at 8 kHz.
func (c *G722Coder) decodeNarrow(pcm []int16, payload []byte) []int16 {
	for _, code := range payload {
		low, _ := c.decodeBands(code)
		pcm = append(pcm, int16(2*low))
	}
	return pcm
}
