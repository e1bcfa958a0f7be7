package asn

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// serveTCP serves one plain TCP connection (PROTOCOL.md 4.4).
func (srv *server) serveTCP(ctx context.Context, c net.Conn) {
	h := &connHandler{server: srv}
	dialects.ServeRaw(ctx, c, srv.env, dialects.Options{Limits: connLimits(), OtherRooms: bridge.OtherRoomsNever}, framer{}, h)
	h.linger(ctx)
}

// framer splits a stream into messages: JSON after a header of J and a decimal length, or bare
// BER. Other bytes are skipped.
type framer struct{}

// Framer returns the framing of plain TCP, which is the same in both directions.
func Framer() dialects.Framer { return framer{} }

// The length in a header has seven digits when written, and up to nine when read.
const (
	headDigits = 7
	maxDigits  = 9
)

var errLong = errors.New("the message is too long")

// Next implements dialects.Framer.
func (framer) Next(r *bufio.Reader, limit int64) (dialects.Frame, error) {
	for {
		head, err := r.Peek(1)
		if err != nil {
			return dialects.Frame{}, err
		}
		switch {
		case head[0] >= 0xa1 && head[0] <= 0xa4:
			data, err := readBER(r, limit)
			return dialects.Frame{Binary: true, Data: data}, err
		case head[0] == 'J':
			if data, err := readJSON(r, limit); data != nil || err != nil {
				return dialects.Frame{Data: data}, err
			}
		default:
			if _, err := r.Discard(1); err != nil {
				return dialects.Frame{}, err
			}
		}
	}
}

// Pack implements dialects.Framer. The header counts bytes.
func (framer) Pack(f dialects.Frame) []byte {
	if f.Binary {
		return f.Data
	}
	return append(fmt.Appendf(nil, "J%0*d", headDigits, len(f.Data)), f.Data...)
}

// readBER reads one BER packet.
func readBER(r *bufio.Reader, limit int64) ([]byte, error) {
	for n := 2; ; n++ {
		head, err := r.Peek(n)
		if err != nil {
			return nil, err
		}
		length, err := rose.Length(head)
		if err != nil {
			return nil, err
		}
		if int64(length) > limit {
			return nil, errLong
		}
		if length > 0 {
			return readFull(r, int64(length))
		}
	}
}

// readFull reads n bytes. It allocates as they arrive, so that a header alone takes no memory.
func readFull(r io.Reader, n int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, n))
	if err == nil && int64(len(data)) < n {
		err = io.ErrUnexpectedEOF
	}
	return data, err
}

// readJSON reads a JSON message, or skips an invalid header and returns nil. One client counts UTF-16 units
// instead of bytes, so the length may be too small.
func readJSON(r *bufio.Reader, limit int64) ([]byte, error) {
	if _, err := r.Discard(1); err != nil {
		return nil, err
	}
	digits := []byte{}
	for len(digits) < maxDigits {
		b, err := r.Peek(1)
		if err != nil {
			return nil, err
		}
		if b[0] < '0' || b[0] > '9' {
			break
		}
		digits = append(digits, b[0])
		if _, err := r.Discard(1); err != nil {
			return nil, err
		}
	}
	length, err := strconv.ParseInt(string(digits), 10, 64)
	if len(digits) < headDigits || err != nil {
		return nil, nil // bytes before a header
	}
	if length > limit {
		return nil, errLong
	}
	data, err := readFull(r, length)
	if err != nil {
		return nil, err
	}
	return readUTF16Remainder(r, data, limit)
}

// readUTF16Remainder reads the rest of a JSON message whose header counts UTF-16 units.
func readUTF16Remainder(r *bufio.Reader, data []byte, limit int64) ([]byte, error) {
	units, most := len(data), min(limit, int64(3*len(data)))
	if json.Valid(data) || ascii(data) {
		return data, nil
	}
	for have, at := 0, 0; have < units && int64(len(data)) < most; {
		for !utf8.FullRune(data[at:]) {
			b, err := r.ReadByte()
			if err != nil {
				return nil, err
			}
			data = append(data, b)
		}
		c, n := utf8.DecodeRune(data[at:])
		at += n
		if have++; c > 0xffff {
			have++
		}
	}
	return data, nil
}

func ascii(data []byte) bool {
	return !bytes.ContainsFunc(data, func(r rune) bool { return r >= utf8.RuneSelf })
}
