// Package level detects two things on an audio track: speech, and a microphone that was muted without signalling.
// A Selector chooses the loudest tracks of a room.
// It holds no packets, reads no clock and starts no goroutine. A Meter is given each packet's level, size and
// arrival time, and returns the changes. Times come from a monotonic clock with any origin.
//
// Talking starts after 150 ms above -50 dBov and stops after 500 ms below. 300 and 800 ms are steadier but miss
// short answers; Config can set them.
//
// Muting must be detected from the media (dialects/ahoy/PROTOCOL.md 8.2). Browsers keep sending on a disabled
// track: digital silence, in the codec's smallest packets. An encoder that is short of bandwidth sends larger
// ones, but their size is constant during silence, whereas it varies in a pause between words. With DTX (RFC 7587,
// 3.1.3), silence is a packet or two every 400 ms, and only their level counts.
//
// Without the audio level extension (RFC 6464), only packet sizes are used. At a variable bitrate, speech is
// larger than silence. With a constant-bitrate codec, talking is never reported.
package level

import "time"

// Unknown is the level of a packet that has none, because the extension was not
// negotiated. Real levels are 0 (loudest) to Silence.
const (
	Silence uint8 = 127
	Unknown uint8 = 128
)

// Change is a set of state changes caused by a packet or a tick.
type Change uint8

// The changes.
const (
	Started Change = 1 << iota // talking
	Stopped                    // talking
	Muted
	Unmuted
)

// Has reports whether all of want is in c.
func (c Change) Has(want Change) bool { return c&want == want }

// Config holds a Meter's thresholds. The zero value of each field selects its default.
type Config struct {
	// Threshold is the level, in -dBov, that a talking voice is louder than. Default
	// 50.
	Threshold uint8
	// On is how long the level must exceed the threshold, minus pauses, to count as talking. Default 150 ms.
	On time.Duration
	// Off is how long the level must stay below the threshold for talking to stop. Default 500 ms.
	Off time.Duration
	// Mute is how long there must be nothing but digital silence, or no packets, for
	// a client to count as muted. Default 1.5 s.
	Mute time.Duration
	// Tiny is the largest payload, in bytes, of digital silence. Default 4, for Opus;
	// for codecs of constant rate the size of their packets.
	Tiny int
}

func (c Config) withDefaults() Config {
	if c.Threshold == 0 {
		c.Threshold = 50
	}
	if c.On == 0 {
		c.On = 150 * time.Millisecond
	}
	if c.Off == 0 {
		c.Off = 500 * time.Millisecond
	}
	if c.Mute == 0 {
		c.Mute = 1500 * time.Millisecond
	}
	if c.Tiny == 0 {
		c.Tiny = 4
	}
	return c
}

const (
	// gap is the longest time that one packet accounts for. Any time beyond it counts as a pause.
	gap = 100 * time.Millisecond
	// smoothing is the time constant of the average size.
	smoothing = 50 * time.Millisecond
	// forget is the time constant by which the range of sizes shrinks.
	forget = 20 * time.Second
)

// A Meter follows one audio track. It is not safe for concurrent use. Neither of
// its methods allocates. Times must not go back; if they do, no time has passed.
type Meter struct {
	cfg     Config
	started bool
	last    time.Duration // time of the latest packet, or of the first tick
	loud    bool          // the latest packet was above the threshold
	credit  time.Duration
	heard   time.Duration // time of the last loud packet
	silent  bool          // the latest packet was digital silence
	size    int           // of the latest packet
	quiet   time.Duration // when the digital silence started
	talking bool
	muted   bool
	gone    bool // muted because no packets arrived
	stalled bool // see Stalled
	voiced  bool // the voice flag has been seen
	sizes   span
}

// New returns a Meter for a track that is neither talking nor muted. Its time
// begins with the first packet or tick: do not tick before packets can arrive.
func New(cfg Config) *Meter {
	return &Meter{cfg: cfg.withDefaults()}
}

// Talking reports whether speech is detected.
func (m *Meter) Talking() bool { return m.talking }

// Stalled reports whether the current or the latest mute was only a lack of packets, without digital silence.
func (m *Meter) Stalled() bool { return m.stalled }

// Packet records a packet's arrival time, level (RFC 6464, or Unknown), voice flag and payload size without
// padding. Once a sender has set the voice flag, its packets without the flag count as noise, however loud.
func (m *Meter) Packet(now time.Duration, level uint8, voice bool, size int) Change {
	elapsed := m.advance(now)
	known := level <= Silence
	silent := m.isSilence(level, size, elapsed)
	was := m.loud
	if known {
		m.voiced = m.voiced || voice
		m.loud = level < m.cfg.Threshold && (voice || !m.voiced)
	} else {
		m.loud = m.sizes.loud(size, elapsed) && !silent
	}
	m.updateCredit(was, elapsed)
	return m.unmute(known && level < Silence || !silent && (!known || m.gone)) | m.updateState(silent)
}

// isSilence records the size of a packet, and reports whether the packet is digital silence.
func (m *Meter) isSilence(level uint8, size int, elapsed time.Duration) bool {
	tiny, same := size <= m.cfg.Tiny, size == m.size
	m.size = size
	if level > Silence {
		return tiny
	}
	return level == Silence && (tiny || same || elapsed >= gap && !m.gone) // DTX updates its noise in packets of any size
}

// updateCredit accumulates time towards Config.On while the audio is loud, and deducts it otherwise.
func (m *Meter) updateCredit(was bool, elapsed time.Duration) {
	switch {
	case !m.loud:
		m.credit = max(m.credit-elapsed, 0)
		return
	case was:
		m.credit = min(m.credit+elapsed, m.cfg.On)
	}
	m.heard = m.last
}

// Tick advances the time, so that the end of a stream is detected. Calling it every few hundred milliseconds is
// enough.
func (m *Meter) Tick(now time.Duration) Change {
	if !m.started {
		m.advance(now)
		return 0
	}
	var c Change
	if m.talking && now-m.heard >= m.cfg.Off {
		c |= m.stop()
	}
	if !m.muted && now-m.last >= m.cfg.Mute {
		m.muted, m.gone, m.stalled = true, true, true
		m.silent = false
		c |= Muted | m.stop()
	}
	return c
}

// advance sets the time of the latest packet to now, and returns the elapsed time, capped at gap.
func (m *Meter) advance(now time.Duration) time.Duration {
	if !m.started {
		m.started, m.last, m.heard = true, now, now
		return 0
	}
	elapsed := now - m.last
	if elapsed <= 0 {
		return 0
	}
	m.last = now
	return min(elapsed, gap)
}

func (m *Meter) unmute(audible bool) Change {
	if !m.muted || !audible {
		return 0
	}
	m.muted, m.gone = false, false
	return Unmuted
}

// updateState updates the talking and muted states after a packet.
func (m *Meter) updateState(silent bool) Change {
	var c Change
	switch {
	case !silent:
		m.silent = false
	case !m.silent:
		m.silent, m.quiet = true, m.last
	case !m.muted && m.last-m.quiet >= m.cfg.Mute:
		m.muted, m.gone, m.stalled = true, false, false
		c |= Muted
	case m.last-m.quiet >= m.cfg.Mute:
		m.stalled = false
	}
	switch {
	case m.talking && (m.muted || m.last-m.heard >= m.cfg.Off):
		c |= m.stop()
	case !m.talking && !m.muted && m.loud && m.credit >= m.cfg.On:
		m.talking = true
		c |= Started
	}
	return c
}

func (m *Meter) stop() Change {
	if !m.talking {
		return 0
	}
	m.talking, m.credit, m.loud = false, 0, false
	return Stopped
}

// smoothingWeight returns the weight of a new value in an exponential average after d.
func smoothingWeight(d, constant time.Duration) float64 { return float64(d) / float64(d+constant) }

// span is the range of payload sizes that a track has.
type span struct {
	low, high, smooth float64
}

// loud records a payload size and reports whether it indicates speech: the smoothed size is in the upper half of a
// sufficiently wide range.
func (s *span) loud(size int, elapsed time.Duration) bool {
	x := float64(size)
	if s.high == 0 {
		s.low, s.high, s.smooth = x, x, x
	}
	s.smooth += (x - s.smooth) * smoothingWeight(elapsed, smoothing)
	back := smoothingWeight(elapsed, forget)
	s.low = min(x, s.low+(s.smooth-s.low)*back)
	s.high = max(x, s.high+(s.smooth-s.high)*back)
	return s.high >= 2*s.low && s.smooth > (s.low+s.high)/2
}
