package mix

import (
	"math"

	"github.com/zaf/g711"
)

const (
	upsampleFactor = clockRate / narrowRate
	upsampleTaps   = 16 // input samples per output sample; the filter delays by half as many

	// Concealment repeats the last pitch period, which is searched between 66 and 200 Hz (G.711, appendix I).
	minPitch, maxPitch = 40, 120
	pitchWindow        = 160
	historySize        = maxPitch + pitchWindow
	// concealmentFade is the gain per sample during concealment: -20 dB after 60 ms.
	concealmentFade = 0.9952
)

// upsampleFilter holds the phases of a windowed sinc filter that interpolates by upsampleFactor or a divisor of it.
var upsampleFilter = func() (f [upsampleFactor][upsampleTaps]float32) {
	for phase := range f {
		for tap := range f[phase] {
			x := float64(tap-upsampleTaps/2+1) - float64(phase)/upsampleFactor
			sinc := 1.0
			if x != 0 {
				sinc = math.Sin(math.Pi*x) / (math.Pi * x)
			}
			f[phase][tap] = float32(sinc * (0.5 + 0.5*math.Cos(2*math.Pi*x/upsampleTaps)))
		}
	}
	return f
}()

func appendG711(payload []byte, c Codec, pcm []int16) []byte {
	encode := g711.EncodeUlawFrame
	if c == PCMA {
		encode = g711.EncodeAlawFrame
	}
	for _, s := range pcm {
		payload = append(payload, encode(s))
	}
	return payload
}

// waveDecoder decodes PCMU, PCMA or G.722 to the rate of a mixer, and conceals loss.
type waveDecoder struct {
	codec   Codec
	g722    *G722Coder
	scale   int // decoded samples per byte
	factor  int // output samples per decoded sample
	decoded []int16
	samples []float32 // historySize times scale earlier samples, then those being decoded
	pitch   int       // period of the running concealment; 0: none
}

func newWaveDecoder(c Codec, rate int) *waveDecoder {
	own := min(c.SampleRate(), rate)
	d := &waveDecoder{codec: c, scale: own / narrowRate, factor: rate / own}
	d.reset()
	return d
}

func (d *waveDecoder) decode(payload []byte, pcm []float32) error {
	d.decoded = d.appendSamples(d.decoded[:0], payload)
	for _, s := range d.decoded {
		d.samples = append(d.samples, float32(s)/-math.MinInt16)
	}
	d.pitch = 0
	d.flush(pcm)
	return nil
}

func (d *waveDecoder) appendSamples(pcm []int16, payload []byte) []int16 {
	switch {
	case d.codec == PCMU:
		for _, b := range payload {
			pcm = append(pcm, g711.DecodeUlawFrame(b))
		}
	case d.codec == PCMA:
		for _, b := range payload {
			pcm = append(pcm, g711.DecodeAlawFrame(b))
		}
	case d.scale == 1:
		return d.g722.decodeNarrow(pcm, payload)
	default:
		return d.g722.Decode(pcm, payload)
	}
	return pcm
}

func (d *waveDecoder) conceal(_ []byte, pcm []float32) error {
	if d.pitch == 0 {
		d.pitch = findPitch(d.samples, d.scale)
	}
	gain := float32(math.Pow(concealmentFade, float64(d.pitch/d.scale)))
	for range len(pcm) / d.factor {
		d.samples = append(d.samples, gain*d.samples[len(d.samples)-d.pitch])
	}
	d.flush(pcm)
	return nil
}

func (d *waveDecoder) reset() {
	d.samples, d.pitch = make([]float32, historySize*d.scale), 0
	if d.codec == G722 {
		d.g722 = NewG722Coder()
	}
}

// flush writes the new samples to pcm at the output rate, and makes them history.
func (d *waveDecoder) flush(pcm []float32) {
	history := historySize * d.scale
	if d.factor == 1 {
		copy(pcm, d.samples[history:])
	} else {
		stride := upsampleFactor / d.factor
		for i := range pcm {
			end, phase := history+i*stride/upsampleFactor+1, &upsampleFilter[i*stride%upsampleFactor]
			var sum float32
			for tap, s := range d.samples[end-upsampleTaps : end] {
				sum += s * phase[tap]
			}
			pcm[i] = sum
		}
	}
	d.samples = d.samples[:copy(d.samples, d.samples[len(d.samples)-history:])]
}

// findPitch returns the period at which the end of history is most similar to itself. The sample rate is scale times 8 kHz.
func findPitch(history []float32, scale int) int {
	best, bestScore := maxPitch*scale, 0.0
	for period := minPitch * scale; period <= maxPitch*scale; period++ {
		var product, energy float64
		for i := len(history) - pitchWindow*scale; i < len(history); i += scale {
			earlier := float64(history[i-period])
			product, energy = product+float64(history[i])*earlier, energy+earlier*earlier
		}
		if score := product / math.Sqrt(energy+1e-9); score > bestScore {
			best, bestScore = period, score
		}
	}
	return best
}
