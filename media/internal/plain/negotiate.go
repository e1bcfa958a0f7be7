// Package plain is the transport of a call without ICE and DTLS: its offers and answers (RFC 3264), its UDP ports with
// symmetric RTP and RTCP (RFC 4961), SRTP with keys from the SDP (RFC 4568), and DTMF (RFC 4733). It does not touch the audio.
package plain

import (
	"cmp"
	"crypto/rand"
	"net/netip"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/media/mix"
	"dragoman/media/sdp"
	"dragoman/media/srtp"
)

const (
	eventName    = "telephone-event"
	plainProfile = "RTP/AVP"
	srtpProfile  = "RTP/SAVP"
	defaultSuite = "AES_CM_128_HMAC_SHA1_80"
	shortSuite   = "AES_CM_128_HMAC_SHA1_32"

	// Packet times of outgoing G.711 and G.722, in ms. Opus is always sent in frames of 20 ms.
	minPacketTime, defaultPacketTime, maxPacketTime = 10, 20, 120
)

// formats lists the audio codecs as they are offered, by mix.Codec.
var formats = [...]sdp.Codec{
	mix.Opus: {Type: 111, Name: "opus", Rate: 48000, Channels: 2, Params: "useinbandfec=1"},
	mix.PCMU: {Type: 0, Name: "PCMU", Rate: 8000},
	mix.PCMA: {Type: 8, Name: "PCMA", Rate: 8000},
	mix.G722: {Type: 9, Name: "G722", Rate: 8000},
}

// suite is an SRTP crypto suite, with the lengths of its master key and salt in bytes.
type suite struct {
	profile   srtp.Profile
	key, salt int
}

var suites = map[string]suite{
	defaultSuite:       {srtp.CM128, 16, 14},
	shortSuite:         {srtp.CM128Short, 16, 14},
	"AEAD_AES_128_GCM": {srtp.GCM128, 16, 12},
	"AEAD_AES_256_GCM": {srtp.GCM256, 32, 12},
}

func (s suite) split(k sdp.MasterKey) srtp.Keys {
	return srtp.Keys{Key: k.Key[:s.key], Salt: k.Key[s.key:]}
}

func splitKeys(c sdp.Crypto) (srtp.Profile, srtp.Keys) {
	return suites[c.Suite].profile, suites[c.Suite].split(c.Keys[0])
}

func newKeyring(c sdp.Crypto) (*srtp.Keyring, error) {
	s := suites[c.Suite]
	ring := srtp.NewKeyring(s.profile, maxSSRCs)
	for _, k := range c.Keys {
		if err := ring.Add(s.split(k), k.MKI); err != nil {
			return nil, err
		}
	}
	return ring, nil
}

func isUnusable(c sdp.Crypto) bool {
	s, known := suites[c.Suite]
	return !known || slices.ContainsFunc(c.Keys, func(k sdp.MasterKey) bool { return len(k.Key) != s.key+s.salt })
}

// payloadKind is the meaning of an incoming payload type.
type payloadKind struct {
	audio, event bool
	codec        mix.Codec
}

// Agreement is the result of a negotiation.
type Agreement struct {
	Codec    mix.Codec // of outgoing audio
	Sends    bool      // audio is sent
	Receives bool      // the client's audio is expected and used
	Hold     bool

	payloadType         uint8
	packetTime          int
	incoming            [128]payloadKind
	events              bool           // the client's SDP has telephone-event
	remote              netip.AddrPort // from the client's SDP; may be invalid
	remoteRTCP          netip.AddrPort // likewise
	mux                 bool           // RTCP uses the ports of RTP
	localKey, remoteKey sdp.Crypto     // without a Suite for plain RTP
}

// Negotiator holds the SDP state of a call. It is not safe for concurrent use.
type Negotiator struct {
	// Options, Codecs and Port must be set before the first call, and never change.
	Options bridge.PlainOptions
	Codecs  []string // as in bridge.PeerOptions
	Port    int
	ID      uint64 // for the o= line

	version uint64
	text    string           // the last local SDP
	local   []sdp.PlainMedia // of the last completed negotiation
	offer   []sdp.PlainMedia // the local offer awaiting an answer, or nil
	key     sdp.Crypto       // the local key in use
	twoWay  bool             // the client has agreed to sendrecv before
}

func errNoMedia() error {
	return bridge.Errorf(bridge.NotSupported, "the SDP has no audio with a supported codec and profile")
}

// Offer creates an offer. After a negotiation, it repeats the agreed m-lines and keys.
func (n *Negotiator) Offer() string {
	if n.offer = slices.Clone(n.local); n.offer == nil {
		n.offer = []sdp.PlainMedia{n.firstOffer()}
	}
	n.offer[activeLine(n.offer)].Direction = sdp.SendRecv
	return n.write(n.offer)
}

func (n *Negotiator) firstOffer() sdp.PlainMedia {
	m := sdp.PlainMedia{Kind: "audio", Proto: plainProfile, Port: n.Port, PacketTime: defaultPacketTime}
	for _, c := range []mix.Codec{mix.Opus, mix.PCMA, mix.PCMU, mix.G722} {
		if _, allowed := n.codecOf(formats[c]); allowed {
			m.Codecs = append(m.Codecs, formats[c])
		}
	}
	m.Codecs = append(m.Codecs, eventFormat(101, 8000))
	if m.Codecs[0].Rate == 48000 {
		m.Codecs = append(m.Codecs, eventFormat(110, 48000))
	}
	if n.Options.SRTP == bridge.RequireSRTP {
		m.Proto, m.Crypto = srtpProfile, []sdp.Crypto{n.localKey(1, defaultSuite)}
	}
	return m
}

func eventFormat(payloadType uint8, rate int) sdp.Codec {
	return sdp.Codec{Type: payloadType, Name: eventName, Rate: rate, Params: "0-15"}
}

func isEvent(c sdp.Codec) bool { return strings.EqualFold(c.Name, eventName) }

func activeLine(local []sdp.PlainMedia) int {
	return slices.IndexFunc(local, func(m sdp.PlainMedia) bool { return m.Port != 0 })
}

// Answer applies an offer. It accepts the first usable audio m-line, with the first supported codec.
func (n *Negotiator) Answer(offer string) (string, *Agreement, error) {
	theirs, err := sdp.ParsePlain(offer)
	if err != nil {
		return "", nil, err
	}
	var a *Agreement
	ours := make([]sdp.PlainMedia, len(theirs))
	for i, m := range theirs {
		ours[i] = sdp.PlainMedia{Kind: m.Kind, Proto: m.Proto, MID: m.MID, Format: m.Format}
		if a != nil {
			continue
		}
		if a = n.agree(m); a != nil {
			if a.remoteKey.Suite != "" {
				a.localKey = n.localKey(a.remoteKey.Tag, a.remoteKey.Suite)
			}
			n.fillAnswer(&ours[i], m, a)
			n.commit(ours, m, a)
		}
	}
	if a == nil {
		return "", nil, errNoMedia()
	}
	return n.write(ours), a, nil
}

func (n *Negotiator) fillAnswer(ours *sdp.PlainMedia, theirs sdp.PlainMedia, a *Agreement) {
	audio := formats[a.Codec]
	audio.Type = a.payloadType
	ours.Port, ours.Codecs, ours.PacketTime, ours.RTCPMux = n.Port, []sdp.Codec{audio}, a.packetTime, a.mux
	if events := slices.DeleteFunc(slices.Clone(theirs.Codecs), func(c sdp.Codec) bool { return !isEvent(c) }); len(events) > 0 {
		e := events[max(0, slices.IndexFunc(events, func(c sdp.Codec) bool { return c.Rate == audio.Rate }))]
		ours.Codecs = append(ours.Codecs, eventFormat(e.Type, e.Rate))
	}
	if a.localKey.Suite != "" {
		ours.Crypto = []sdp.Crypto{a.localKey}
	}
	ours.Direction = map[sdp.Direction]sdp.Direction{
		sdp.SendRecv: sdp.SendRecv, sdp.SendOnly: sdp.RecvOnly, sdp.RecvOnly: sdp.SendOnly, sdp.Inactive: sdp.Inactive,
	}[theirs.Direction]
}

// Accept applies the answer to the last offer.
func (n *Negotiator) Accept(answer string) (*Agreement, error) {
	if n.offer == nil {
		return nil, bridge.Errorf(bridge.BadRequest, "unexpected answer: no offer is pending")
	}
	all, err := sdp.ParsePlain(answer)
	if err != nil {
		return nil, err
	}
	i := activeLine(n.offer)
	if i >= len(all) {
		return nil, errNoMedia()
	}
	ours, theirs := n.offer[i], all[i]
	var key sdp.Crypto
	if len(ours.Crypto) > 0 {
		key = ours.Crypto[0]
	}
	theirs.Crypto = slices.DeleteFunc(theirs.Crypto, func(c sdp.Crypto) bool { return c.Suite != key.Suite })
	a := n.agree(theirs)
	if a == nil || a.remoteKey.Suite != key.Suite {
		return nil, errNoMedia()
	}
	a.localKey, a.mux = key, a.mux && ours.RTCPMux
	n.addIncoming(a, ours.Codecs) // the client sends with the payload types of the offer
	n.commit(n.offer, theirs, a)
	return a, nil
}

// agree returns the parameters for one of the client's m-lines, or nil if it cannot be used.
func (n *Negotiator) agree(m sdp.PlainMedia) *Agreement {
	first := slices.IndexFunc(m.Codecs, func(c sdp.Codec) bool { _, ok := n.codecOf(c); return ok })
	key, ok := n.chooseKey(m)
	if m.Kind != "audio" || m.Port == 0 || first < 0 || !ok {
		return nil
	}
	a := &Agreement{
		payloadType: m.Codecs[first].Type, packetTime: defaultPacketTime, remoteKey: key, events: slices.ContainsFunc(m.Codecs, isEvent),
		remote: netip.AddrPortFrom(m.Addr, uint16(m.Port)), remoteRTCP: m.RTCP, mux: m.RTCPMux,
	}
	if a.Codec, _ = n.codecOf(m.Codecs[first]); a.Codec != mix.Opus {
		a.packetTime = min(max(cmp.Or(m.PacketTime, defaultPacketTime), minPacketTime), maxPacketTime)
	}
	n.addIncoming(a, m.Codecs)
	// A session that starts as sendonly is a source of audio. The address 0.0.0.0 is the hold of RFC 2543.
	a.Hold = m.Direction == sdp.Inactive || n.twoWay && (m.Direction == sdp.SendOnly || m.Addr.IsUnspecified())
	a.Sends, a.Receives = m.Direction.Receives() && !a.Hold, m.Direction.Sends() && !a.Hold
	return a
}

func (n *Negotiator) addIncoming(a *Agreement, codecs []sdp.Codec) {
	for _, c := range codecs {
		codec, audio := n.codecOf(c)
		a.incoming[c.Type] = payloadKind{audio: audio, event: isEvent(c), codec: codec}
	}
}

// chooseKey returns the client's first usable key, or the zero value for plain RTP. It reports false if the m-line's
// profile is not permitted. A key on an RTP/AVP m-line is an offer of optional encryption (RFC 8643).
func (n *Negotiator) chooseKey(m sdp.PlainMedia) (sdp.Crypto, bool) {
	proto := strings.TrimSuffix(strings.ToUpper(m.Proto), "F")
	if proto != plainProfile && proto != srtpProfile {
		return sdp.Crypto{}, false
	}
	if usable := slices.DeleteFunc(slices.Clone(m.Crypto), isUnusable); len(usable) > 0 && n.Options.SRTP != bridge.NoSRTP {
		// A tag of 32 bits is the last resort.
		return usable[max(0, slices.IndexFunc(usable, func(c sdp.Crypto) bool { return c.Suite != shortSuite }))], true
	}
	return sdp.Crypto{}, proto == plainProfile && n.Options.SRTP != bridge.RequireSRTP
}

// codecOf returns the codec of a format, or false if it is not supported or not permitted.
func (n *Negotiator) codecOf(c sdp.Codec) (mix.Codec, bool) {
	named := func(name string) bool { return strings.EqualFold(name, c.Name) }
	i := slices.IndexFunc(formats[:], func(f sdp.Codec) bool { return named(f.Name) && f.Rate == c.Rate && c.Channels <= max(f.Channels, 1) })
	const rtcpFirst, rtcpLast = 64, 95 // payload types that cannot be told from RTCP (RFC 5761, 4)
	usable := c.Type < rtcpFirst || c.Type > rtcpLast
	return mix.Codec(max(i, 0)), i >= 0 && usable && (len(n.Codecs) == 0 || slices.ContainsFunc(n.Codecs, named))
}

// HasCodec reports whether Codecs permits at least one supported codec.
func (n *Negotiator) HasCodec() bool {
	return slices.ContainsFunc(formats[:], func(f sdp.Codec) bool { _, ok := n.codecOf(f); return ok })
}

// localKey returns the key in use if it has the given suite, and otherwise a new one.
func (n *Negotiator) localKey(tag int, name string) sdp.Crypto {
	c := sdp.Crypto{Tag: tag, Suite: name, Keys: n.key.Keys}
	if n.key.Suite != name {
		c.Keys = []sdp.MasterKey{{Key: make([]byte, suites[name].key+suites[name].salt)}}
		_, _ = rand.Read(c.Keys[0].Key) // it never fails
	}
	return c
}

func (n *Negotiator) commit(ours []sdp.PlainMedia, theirs sdp.PlainMedia, a *Agreement) {
	n.local, n.offer, n.key, n.twoWay = ours, nil, a.localKey, n.twoWay || theirs.Direction == sdp.SendRecv
}

// write returns a local SDP. Its version changes only with its content (RFC 3264, 8).
func (n *Negotiator) write(media []sdp.PlainMedia) string {
	if sdp.WritePlain(n.ID, n.version, n.Options.Address, media) != n.text {
		n.version++
		n.text = sdp.WritePlain(n.ID, n.version, n.Options.Address, media)
	}
	return n.text
}
