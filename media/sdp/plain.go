package sdp

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"net/netip"
	"strconv"
	"strings"
)

// PlainMedia is an m-line of a session without ICE and DTLS (RFC 3264).
type PlainMedia struct {
	Kind, Proto string
	MID         string
	Port        int        // 0: rejected
	Format      string     // the first one, which a rejected m-line repeats
	Addr        netip.Addr // of the c= line; invalid if that is missing or has a host name
	Direction   Direction
	Codecs      []Codec
	PacketTime  int // ms; 0: not specified
	Crypto      []Crypto
	RTCP        netip.AddrPort // from a=rtcp (RFC 3605), or else the port after Port; not written
	RTCPMux     bool           // RFC 5761
}

// Crypto is an a=crypto attribute (RFC 4568, 9.1).
type Crypto struct {
	Tag   int
	Suite string
	Keys  []MasterKey // at least one; only the first is written, without its MKI
}

// MasterKey is one key of an a=crypto attribute.
type MasterKey struct {
	Key []byte // master key and salt
	MKI []byte // identifies the key in packets; may be empty
}

// String keeps the key out of logs.
func (MasterKey) String() string { return "redacted" }

// String keeps the key out of logs.
func (c Crypto) String() string { return c.Suite }

// ParsePlain parses the m-lines of an SDP without ICE and DTLS. It returns bridge.BadRequest if the text is not SDP.
func ParsePlain(text string) ([]PlainMedia, error) {
	d, err := LimitsFor(0).parse(text)
	if err != nil {
		return nil, err
	}
	all := make([]PlainMedia, 0, len(d.media))
	for _, s := range d.media {
		m := PlainMedia{Kind: s.kind, Proto: s.proto, MID: s.mid(), Port: s.port, Format: "0", Direction: s.direction(d.body), Codecs: s.codecs()}
		if len(s.formats) > 0 {
			m.Format = s.formats[0]
		}
		if m.Addr = connectionAddr(s.conn); s.conn == "" {
			m.Addr = connectionAddr(d.conn)
		}
		m.RTCP = rtcpAddr(s, m.Addr)
		_, m.RTCPMux = s.get("rtcp-mux")
		ptime, _ := s.get("ptime")
		if n, err := strconv.ParseUint(ptime, 10, 16); err == nil {
			m.PacketTime = int(n)
		}
		for _, value := range s.all("crypto") {
			if c, ok := parseCrypto(value); ok {
				m.Crypto = append(m.Crypto, c)
			}
		}
		all = append(all, m)
	}
	return all, nil
}

// connectionAddr returns the address of a c= line such as "IN IP4 192.0.2.1".
func connectionAddr(conn string) netip.Addr {
	if f := strings.Fields(conn); len(f) == 3 {
		if a, err := netip.ParseAddr(f[2]); err == nil {
			return a.Unmap().WithZone("")
		}
	}
	return netip.Addr{}
}

// rtcpAddr returns where an m-line whose RTP is at addr receives RTCP.
func rtcpAddr(s *section, addr netip.Addr) netip.AddrPort {
	value, _ := s.get("rtcp")
	number, conn, hasAddr := strings.Cut(value, " ")
	port, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return netip.AddrPortFrom(addr, uint16(s.port+1))
	}
	if hasAddr {
		addr = connectionAddr(conn)
	}
	return netip.AddrPortFrom(addr, uint16(port))
}

// parseCrypto reports false for an attribute that is malformed or changes the packet format by a session parameter
// other than the window size hint.
func parseCrypto(value string) (c Crypto, ok bool) {
	f := strings.Fields(value)
	if len(f) < 3 {
		return c, false
	}
	for _, param := range f[3:] {
		if !strings.HasPrefix(param, "WSH=") {
			return c, false
		}
	}
	const maxKeys = 16
	for param := range strings.SplitSeq(f[2], ";") {
		k, ok := parseMasterKey(param)
		if !ok || len(c.Keys) == maxKeys || len(c.Keys) > 0 && (len(k.MKI) == 0 || len(k.MKI) != len(c.Keys[0].MKI)) {
			return c, false
		}
		c.Keys = append(c.Keys, k)
	}
	tag, err := strconv.ParseUint(f[0], 10, 30)
	c.Tag, c.Suite = int(tag), f[1]
	return c, err == nil
}

// parseMasterKey parses "inline:KEY|LIFETIME|MKI:LENGTH", whose last two parts are optional (RFC 4568, 6.1).
func parseMasterKey(param string) (k MasterKey, ok bool) {
	const maxMKI = 128 // bytes
	info, inline := strings.CutPrefix(param, "inline:")
	parts := strings.Split(info, "|")
	var err error
	if k.Key, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(parts[0], "=")); err != nil || !inline {
		return k, false
	}
	digits, length, hasMKI := strings.Cut(parts[len(parts)-1], ":")
	if !hasMKI {
		return k, !strings.Contains(info, ":")
	}
	size, err := strconv.Atoi(length)
	value, ok := new(big.Int).SetString(digits, 10)
	if err != nil || size < 1 || size > maxMKI || !ok || value.Sign() < 0 || value.BitLen() > 8*size {
		return k, false
	}
	k.MKI = value.FillBytes(make([]byte, size))
	return k, true
}

// WritePlain writes a local SDP whose media are all at addr.
func WritePlain(id, version uint64, addr netip.Addr, media []PlainMedia) string {
	conn := "IN IP4 " + addr.String()
	if addr.Is6() {
		conn = "IN IP6 " + addr.String()
	}
	d := description{origin: fmt.Sprintf("- %d %d %s", id, version, conn), name: "-", body: body{conn: conn}}
	for _, m := range media {
		d.media = append(d.media, m.section())
	}
	return d.String()
}

func (m PlainMedia) section() *section {
	s := &section{kind: m.Kind, port: m.Port, proto: m.Proto}
	if m.MID != "" {
		s.add("mid", m.MID)
	}
	if m.Port == 0 {
		s.formats = []string{m.Format}
		return s
	}
	for _, c := range m.Codecs {
		pt, encoding := strconv.Itoa(int(c.Type)), fmt.Sprintf("%s/%d", c.Name, c.Rate)
		if c.Channels > 1 {
			encoding += "/" + strconv.Itoa(c.Channels)
		}
		s.formats = append(s.formats, pt)
		s.add("rtpmap", pt+" "+encoding)
		if c.Params != "" {
			s.add("fmtp", pt+" "+c.Params)
		}
	}
	for _, c := range m.Crypto {
		s.add("crypto", fmt.Sprintf("%d %s inline:%s", c.Tag, c.Suite, base64.StdEncoding.EncodeToString(c.Keys[0].Key)))
	}
	if m.RTCPMux {
		s.add("rtcp-mux", "")
	}
	if m.PacketTime > 0 {
		s.add("ptime", strconv.Itoa(m.PacketTime))
	}
	s.add(string(m.Direction), "")
	return s
}
