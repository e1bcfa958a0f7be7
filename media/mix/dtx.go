package mix

// During DTX, an Opus sender interrupts its pause every 420 ms with an update: one packet of the room's noise. A pause
// is silent in a mix, so audible updates would pulse. Comfort noise would cost as much CPU time as speech.
const (
	// minPause is the shortest time without audio that precedes an update.
	minPause = 160 * millisecond
	// soundLookahead is the time after a packet in which further audio shows that it starts a sound. An encoder
	// continues for 200 ms after any sound.
	soundLookahead = 100 * millisecond
	// maxUpdate is the longest packet whose successor has reached the jitter buffer when it is played. The mixer plays
	// all longer ones.
	maxUpdate = 60 * millisecond
	// An update is at most maxNoiseRise dB louder than the previous packet, and not louder than loudestNoise in -dBov.
	// That preserves the start of a word whose next packets are lost.
	maxNoiseRise = 10
	loudestNoise = 30
)

// hasAudio reports whether an Opus packet is neither empty nor the frame of silence.
func hasAudio(payload []byte) bool { return len(payload) > len(opusSilence) }

// updateDetector recognizes the DTX updates of one stream.
type updateDetector struct {
	started bool
	end     int64 // of the previous packet with audio
	level   uint8 // likewise
}

// observe takes each packet with audio, in order, and reports whether it is an update. continued means that another
// one starts within soundLookahead.
func (d *updateDetector) observe(start, end int64, level uint8, continued bool) bool {
	isUpdate := d.started && start-d.end >= minPause && !continued && int(level) >= max(int(d.level)-maxNoiseRise, loudestNoise)
	*d = updateDetector{started: true, end: end, level: level}
	return isUpdate
}
