package mix

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/thesyncim/gopus/container/ogg"
)

// MaxPrompts is the number of prompts that a Player queues.
const MaxPrompts = 32

// Prompt is recorded audio. It is immutable.
type Prompt struct{ packets [][]byte }

// ParsePrompt reads an Ogg Opus file (RFC 7845) with one or two channels.
func ParsePrompt(file []byte) (p Prompt, err error) {
	defer recoverCodec(&err)
	r, err := ogg.NewReader(bytes.NewReader(file))
	if err != nil {
		return p, fmt.Errorf("not an Ogg Opus file: %w", err)
	}
	if r.Header.MappingFamily != 0 {
		return p, errors.New("the Ogg Opus file has several streams; expected mono or stereo")
	}
	for {
		packet, _, err := r.ReadPacket()
		switch {
		case errors.Is(err, io.EOF) && len(p.packets) > 0:
			return p, nil
		case err != nil:
			return Prompt{}, fmt.Errorf("the Ogg Opus file is empty or corrupt: %w", err)
		case opusDuration(packet) == 0:
			return Prompt{}, errors.New("the Ogg Opus file has an invalid packet")
		}
		p.packets = append(p.packets, packet)
	}
}

// Player adds prompts to the mix of one listener; see ListenerConfig.Prompts. It can be passed on to a listener of
// another mixer, and continues there. The zero value is ready to use, and its methods are safe for concurrent use.
type Player struct {
	mu      sync.Mutex
	queue   []queuedPrompt
	decoder decoder // nil between prompts
	rate    int     // of decoder and pcm
	pcm     []float32
}

type queuedPrompt struct {
	Prompt // the packets that are not decoded yet
	done   func()
}

// Play queues a prompt, or reports false if MaxPrompts are queued. When the prompt has ended, the mixer calls done
// under the rules of ListenerConfig.Write. done must not call the Player.
func (p *Player) Play(prompt Prompt, done func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == MaxPrompts {
		return false
	}
	p.queue = append(p.queue, queuedPrompt{prompt, done})
	return true
}

// Stop discards the current and all queued prompts, without calling their done functions.
func (p *Player) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue, p.decoder, p.pcm = nil, nil, nil
}

func (p *Player) playing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) > 0
}

// addFrame adds the next frame of the current prompt to sum.
func (p *Player) addFrame(sum []float32, rate int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		return
	}
	if p.rate != rate {
		p.rate, p.decoder, p.pcm = rate, nil, nil
	}
	current := &p.queue[0]
	for ; len(p.pcm) < len(sum) && len(current.packets) > 0; current.packets = current.packets[1:] {
		p.appendPacket(current.packets[0])
	}
	n := min(len(sum), len(p.pcm))
	for i, s := range p.pcm[:n] {
		sum[i] += s
	}
	if p.pcm = slices.Delete(p.pcm, 0, n); len(p.pcm) == 0 && len(current.packets) == 0 {
		current.done()
		p.queue, p.decoder = slices.Delete(p.queue, 0, 1), nil
	}
}

// appendPacket decodes a packet into pcm. A packet that cannot be decoded becomes silence.
func (p *Player) appendPacket(packet []byte) {
	from := len(p.pcm)
	p.pcm = append(p.pcm, make([]float32, int(opusDuration(packet))*p.rate/clockRate)...)
	var err error
	if p.decoder == nil {
		p.decoder, err = newOpusDecoder(p.rate)
	}
	if err != nil || decodePacket(p.decoder, packet, p.pcm[from:]) != nil {
		p.decoder = nil
		clear(p.pcm[from:])
	}
}
