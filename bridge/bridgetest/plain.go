package bridgetest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// plainState is the state of a fake peer with bridge.PeerOptions.Plain.
type plainState struct {
	prompts []bridge.Prompt // queued
	twoWay  bool            // the client's SDP has been sendrecv
	oneWay  bool            // the client only sends, and is not on hold
	hold    bool
}

// plainCodecs lists the encodings that a plain peer accepts.
var plainCodecs = []string{"opus/48000/2", "pcma/8000", "pcmu/8000"}

// plainKey is the SRTP key of every fake peer.
const plainKey = "inline:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// plainSDP returns a local SDP with the given media sections.
func (p *Peer) plainSDP(media string) bridge.SDP {
	at := p.Config.Plain.Address
	return bridge.SDP(fmt.Sprintf("v=0\r\no=- 1 1 IN IP4 %s\r\ns=-\r\nc=IN IP4 %s\r\nt=0 0\r\n%s", at, at, media))
}

// plainSection returns an audio section. Its port is the first of the range, or the discard port.
func (p *Peer) plainSection(proto, pt, encoding, direction string) string {
	s := fmt.Sprintf("m=audio %d %s %s 101\r\na=rtpmap:%s %s\r\na=rtpmap:101 telephone-event/8000\r\na=%s\r\n",
		cmp.Or(p.Config.Plain.FirstPort, 9), proto, pt, pt, encoding, direction)
	if proto == "RTP/SAVP" {
		s += "a=crypto:1 AES_CM_128_HMAC_SHA1_80 " + plainKey + "\r\n"
	}
	return s
}

func (p *Peer) offerPlain() (sdp bridge.SDP, err error) {
	err = p.with(func() error {
		proto := "RTP/AVP"
		if p.Config.Plain.SRTP == bridge.RequireSRTP {
			proto = "RTP/SAVP"
		}
		p.offering, sdp = true, p.plainSDP(p.plainSection(proto, "8", "PCMA/8000", "sendrecv"))
		return nil
	})
	return sdp, err
}

// negotiatePlain applies the client's offer or answer, and returns the answer to it.
func (p *Peer) negotiatePlain(remote bridge.SDP, isAnswer bool) (sdp bridge.SDP, err error) {
	var changed, hold bool
	err = p.with(func() error {
		if isAnswer && !p.offering {
			return bridge.Errorf(bridge.BadRequest, "there is no offer to be answered")
		}
		if _, err := parse(remote); err != nil {
			return err
		}
		media, direction := p.answerPlain(remote)
		if direction == "" {
			return bridge.Errorf(bridge.NotSupported, "the SDP has no audio with a supported codec and profile")
		}
		s := &p.plain
		hold = direction == "inactive" || direction == "sendonly" && s.twoWay
		changed, s.hold, s.twoWay = hold != s.hold, hold, s.twoWay || direction == "sendrecv"
		s.oneWay = direction == "sendonly" && !hold
		p.offering, p.remote, sdp = false, remote, p.plainSDP(media)
		return nil
	})
	if err != nil {
		return "", err
	}
	if p.negotiated(); changed {
		p.Fire(bridge.PeerHold{On: hold})
	}
	return sdp, nil
}

// answerPlain accepts the first usable audio section, and returns its direction. That is empty if there is none.
func (p *Peer) answerPlain(remote bridge.SDP) (media, direction string) {
	reversed := map[string]string{"sendonly": "recvonly", "recvonly": "sendonly"}
	mode := p.Config.Plain.SRTP
	for s := range sdpscan.Media(remote) {
		pt, encoding := choosePlainCodec(s)
		allowed := s.Proto == "RTP/AVP" && mode != bridge.RequireSRTP || s.Proto == "RTP/SAVP" && mode != bridge.NoSRTP
		if direction != "" || s.Kind != "audio" || s.Rejected() || !allowed || pt == "" {
			media += fmt.Sprintf("m=%s 0 %s %s\r\n", s.Kind, s.Proto, s.Formats[0])
			continue
		}
		direction = s.Direction
		media += p.plainSection(s.Proto, pt, encoding, cmp.Or(reversed[direction], direction))
	}
	return media, direction
}

func choosePlainCodec(s sdpscan.Section) (pt, encoding string) {
	encodings := map[string]string{"0": "PCMU/8000", "8": "PCMA/8000"}
	for _, rtpmap := range s.Values("rtpmap") {
		pt, encoding, _ := strings.Cut(rtpmap, " ")
		encodings[pt] = encoding
	}
	for _, pt := range s.Formats {
		if slices.Contains(plainCodecs, strings.ToLower(encodings[pt])) {
			return pt, encodings[pt]
		}
	}
	return "", ""
}

// Play implements bridge.Peer. The prompt stays queued until FinishPrompt.
func (p *Peer) Play(prompt bridge.Prompt) error {
	return p.withPlain(func() error {
		if prompt.Required && p.plain.oneWay {
			return bridge.Errorf(bridge.Unavailable, "the client does not receive audio")
		}
		p.plain.prompts = append(p.plain.prompts, prompt)
		return nil
	})
}

// StopPrompts implements bridge.Peer.
func (p *Peer) StopPrompts() error {
	return p.withPlain(func() error { p.plain.prompts = nil; return nil })
}

func (p *Peer) withPlain(f func() error) error {
	return p.with(func() error {
		if p.Config.Plain == nil {
			return bridge.Errorf(bridge.NotSupported, "the peer is not a plain RTP peer")
		}
		return f()
	})
}

// Prompts returns the names of the queued prompts, starting with the one that is playing.
func (p *Peer) Prompts() (names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, prompt := range p.plain.prompts {
		names = append(names, prompt.Name)
	}
	return names
}

// FinishPrompt ends the prompt that is playing and emits PeerPlayed. It reports false if there is none.
func (p *Peer) FinishPrompt() bool {
	p.mu.Lock()
	if len(p.plain.prompts) == 0 {
		p.mu.Unlock()
		return false
	}
	name := p.plain.prompts[0].Name
	p.plain.prompts = slices.Delete(p.plain.prompts, 0, 1)
	p.mu.Unlock()
	p.Fire(bridge.PeerPlayed{Name: name})
	return true
}

// Press emits a PeerDTMF for each character of keys.
func (p *Peer) Press(keys string) {
	for _, key := range keys {
		p.Fire(bridge.PeerDTMF{Key: bridge.Secret(key)})
	}
}
