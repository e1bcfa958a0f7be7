package capture

import (
	"fmt"
	"time"

	"dragoman/media"
	"dragoman/media/mix"
)

const (
	// mixDelay is how long after its sampling audio is mixed, which aligns all sources by their sender reports.
	mixDelay   = time.Second
	mixBitrate = 48000 // per channel
)

// mixCodecs has the name in media.TimedPacket for each of the mixer's codecs.
var mixCodecs = [...]string{mix.Opus: "opus", mix.PCMU: "PCMU", mix.PCMA: "PCMA", mix.G722: "G722"}

// mixdown writes the mix of all sources to MixFile.
type mixdown struct {
	mixer *mix.Mixer
	queue *input // from the mixer's goroutine
	file  mediaFile
}

// newMixdown starts a mixer. Its clock starts now, and so must the capture's.
func newMixdown(d *disk, start time.Time) (*mixdown, error) {
	mixer, err := mix.New(mix.Config{Delay: mixDelay, Bitrate: mixBitrate, Stereo: true})
	if err != nil {
		return nil, fmt.Errorf("cannot start the audio mixer: %w", err)
	}
	m := &mixdown{mixer: mixer, queue: newInput(mixQueue, start, 0, d.counts)}
	_, err = mixer.AddListener(mix.ListenerConfig{Codec: mix.Opus, All: true, Write: func(f mix.Frame) {
		m.queue.push(&media.TimedPacket{Payload: f.Payload, Sampled: start.Add(time.Duration(f.Index) * mix.FrameDuration)})
	}})
	if err != nil {
		mixer.Close()
		return nil, fmt.Errorf("cannot start the audio mixer: %w", err)
	}
	out := d.open(MixFile)
	m.file = mediaFile{out: out, muxer: newOggMuxer(out, 2, mix.PreSkip), hasAudio: true}
	return m, nil
}

// receive writes the frames that the mixer has delivered.
func (m *mixdown) receive() {
	m.queue.take(func(p packet) {
		m.file.writeAudio(audioPacket{at: p.sampled, length: mix.FrameDuration, data: p.payload})
	})
}

func (m *mixdown) close() {
	m.mixer.Close()
	m.receive()
	m.file.close()
}

// mixPacket converts a packet for the mixer.
func mixPacket(p *media.TimedPacket) mix.Packet {
	codec := mix.Unsupported
	for c, name := range mixCodecs {
		if name == p.Codec {
			codec = mix.Codec(c)
		}
	}
	return mix.Packet{
		Codec: codec, Seq: p.Seq, Timestamp: p.Timestamp, Payload: p.Payload, Level: p.Level, HasLevel: p.HasLevel, Captured: p.Sampled,
	}
}
