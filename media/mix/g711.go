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

// upsampleFilter holds the phases of a windowed sinc filter that interpolates from 8 to 48 kHz.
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

// g711Decoder decodes PCMU or PCMA to 8 or 48 kHz.
type g711Decoder struct {
	expand  func(uint8) int16
	factor  int       // output samples per input sample
	samples []float32 // at 8 kHz: historySize earlier samples, then those being decoded
	pitch   int       // period of the running concealment; 0: none
}

func newG711Decoder(c Codec, rate int) *g711Decoder {
	d := &g711Decoder{expand: g711.DecodeUlawFrame, factor: rate / narrowRate, samples: make([]float32, historySize)}
	if c == PCMA {
		d.expand = g711.DecodeAlawFrame
	}
	return d
}

func (d *g711Decoder) decode(payload []byte, pcm []float32) error {
	for _, b := range payload {
		d.samples = append(d.samples, float32(d.expand(b))/-math.MinInt16)
	}
	d.pitch = 0
	d.flush(pcm)
	return nil
}

func (d *g711Decoder) conceal(_ []byte, pcm []float32) error {
	if d.pitch == 0 {
		d.pitch = findPitch(d.samples)
	}
	gain := float32(math.Pow(concealmentFade, float64(d.pitch)))
	for range len(pcm) / d.factor {
		d.samples = append(d.samples, gain*d.samples[len(d.samples)-d.pitch])
	}
	d.flush(pcm)
	return nil
}

func (d *g711Decoder) reset() {
	clear(d.samples)
	d.pitch = 0
}

// flush writes the new samples to pcm at the output rate, and makes them history.
func (d *g711Decoder) flush(pcm []float32) {
	if d.factor == 1 {
		copy(pcm, d.samples[historySize:])
	} else {
		for i := range pcm {
			end := historySize + i/upsampleFactor + 1
			var sum float32
			for tap, s := range d.samples[end-upsampleTaps : end] {
				sum += s * upsampleFilter[i%upsampleFactor][tap]
			}
			pcm[i] = sum
		}
	}
	d.samples = d.samples[:copy(d.samples, d.samples[len(d.samples)-historySize:])]
}

// findPitch returns the period at which the end of history is most similar to itself.
func findPitch(history []float32) int {
	best, bestScore := maxPitch, 0.0
	for period := minPitch; period <= maxPitch; period++ {
		var product, energy float64
		for i := historySize - pitchWindow; i < historySize; i++ {
			earlier := float64(history[i-period])
			product, energy = product+float64(history[i])*earlier, energy+earlier*earlier
		}
		if score := product / math.Sqrt(energy+1e-9); score > bestScore {
			best, bestScore = period, score
		}
	}
	return best
}
