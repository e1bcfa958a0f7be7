package source

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/mix"
)

const (
	silentLevel = 127 // in -dBov
	silentSize  = 3   // of an Opus packet of silence, in bytes
)

// audioCodecs maps the names of media.TimedPacket to the mixer's codecs.
var audioCodecs = map[string]mix.Codec{"opus": mix.Opus, "PCMU": mix.PCMU, "PCMA": mix.PCMA, "G722": mix.G722}

// voice schedules the audio of one publication in the group's mixer. The group's lock guards it.
type voice struct {
	group    *Group
	receiver *frames.Receiver
	input    *mix.Input
	lag      lagMeter
	latency  time.Duration
}

// startMixer starts a mixer of the group's own, so that only its publications compete for the voices.
func (g *Group) startMixer() (err error) {
	if g.mixer, err = mix.New(mix.Config{Rate: SampleRate}); err != nil {
		return err
	}
	write := func(f mix.Frame) { g.cfg.WriteAudio(f.Time, f.PCM) }
	if g.listener, err = g.mixer.AddListener(mix.ListenerConfig{Codec: mix.PCM, All: true, Write: write}); err != nil {
		g.mixer.Close()
		return err
	}
	g.running.Go(g.pollVoices)
	return nil
}

// pollVoices has its own clock, so that the audio continues while the caller of Advance stalls.
func (g *Group) pollVoices() {
	ticker := time.NewTicker(g.cfg.Latency / 10)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			g.receiveAudio()
		case <-g.quit:
			return
		}
	}
}

func (g *Group) receiveAudio() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	for _, p := range g.pubs {
		if p.voice != nil {
			p.voice.latency = max(g.findLatency(p), g.coverLag(p.voice.lag.steady)) // the mixer drops late audio
			p.voice.receiver.Receive(now)
		}
	}
}

func (g *Group) openVoice(id bridge.PublicationID) (*voice, error) {
	in, err := g.openInput(id, bridge.Audio)
	if err != nil {
		return nil, err
	}
	v := &voice{group: g, input: g.mixer.AddInput()}
	v.receiver = frames.NewReceiver(g.makeOptions(g.cfg.Latency/2), v.schedule)
	v.receiver.SetInput(in)
	return v, nil
}

func (v *voice) schedule(p frames.Packet) {
	codec, known := audioCodecs[p.Codec]
	if !known || len(p.Payload) == 0 || p.At < p.Since {
		return
	}
	v.lag.observe(p.Arrived, p.Arrived-p.At)
	// Some senders mark all audio as silent. The mixer then measures the level.
	hasLevel := p.Level != 0 && (p.Level != silentLevel || len(p.Payload) <= silentSize)
	v.input.Write(mix.Packet{
		Codec: codec, Seq: p.Seq, Timestamp: p.Timestamp, Payload: p.Payload, Level: p.Level, HasLevel: hasLevel,
		Due: v.group.start.Add(p.At + v.latency),
	})
}

// close also silences the audio that the mixer has buffered.
func (v *voice) close() {
	v.group.listener.SetAudible(v.input, false)
	v.receiver.Input().Close()
	v.input.Close()
}
