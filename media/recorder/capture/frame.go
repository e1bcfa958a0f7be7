package capture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/vp9"
	"github.com/pion/rtp/codecs"
	"github.com/pion/rtp/codecs/av1/obu"
)

// The video codecs, as media.TimedPacket names them.
const (
	codecVP8  = "VP8"
	codecVP9  = "VP9"
	codecAV1  = "AV1"
	codecH264 = "H264"
)

// maxDimension is the largest width and height, in pixels.
const maxDimension = 8192

var errNoStart = errors.New("the first packet is missing")

// parseFrame converts the RTP payloads of a frame to its container's form. Package h264 does that for H.264.
func parseFrame(codec string, payloads [][]byte) (f frame, err error) {
	defer func() { // the payloads come from clients
		if r := recover(); r != nil {
			err = fmt.Errorf("damaged %s frame: %v", codec, r)
		}
	}()
	switch codec {
	case codecVP8:
		f, err = parseVP8(payloads)
	case codecVP9:
		f, err = parseVP9(payloads)
	case codecAV1:
		f, err = parseAV1(payloads)
	default:
		return f, fmt.Errorf("unsupported codec %s", codec)
	}
	if err == nil && f.key {
		err = checkSize(f.width, f.height)
	}
	if err != nil {
		return frame{}, fmt.Errorf("damaged %s frame: %w", codec, err)
	}
	f.codec = codec
	return f, nil
}

func checkSize(width, height int) error {
	if min(width, height) < 1 || max(width, height) > maxDimension {
		return fmt.Errorf("invalid size %dx%d", width, height)
	}
	return nil
}

// parseVP8 follows RFC 7741, and RFC 6386, 9.1.
func parseVP8(payloads [][]byte) (f frame, err error) {
	f.data = make([]byte, 0, len(payloads)*len(payloads[0]))
	for i, payload := range payloads {
		var p codecs.VP8Packet
		data, err := p.Unmarshal(payload)
		if err != nil {
			return f, err
		}
		if i == 0 && (p.S == 0 || p.PID != 0) {
			return f, errNoStart
		}
		f.data = append(f.data, data...)
	}
	if len(f.data) == 0 || f.data[0]&1 != 0 {
		return f, nil
	}
	if len(f.data) < 10 || !bytes.Equal(f.data[3:6], []byte{0x9d, 0x01, 0x2a}) {
		return f, errors.New("invalid key frame header")
	}
	f.key = true
	f.width, f.height = int(binary.LittleEndian.Uint16(f.data[6:])&0x3fff), int(binary.LittleEndian.Uint16(f.data[8:])&0x3fff)
	return f, nil
}

// parseVP9 follows RFC 9628. It joins spatial layers in a superframe (VP9 bitstream specification, annex B).
func parseVP9(payloads [][]byte) (f frame, err error) {
	const maxLayers = 8
	var sizes []uint32
	for _, payload := range payloads {
		var p codecs.VP9Packet
		data, err := p.Unmarshal(payload)
		if err != nil {
			return f, err
		}
		if p.B {
			sizes = append(sizes, 0)
		}
		if len(sizes) == 0 {
			return f, errNoStart
		}
		sizes[len(sizes)-1] += uint32(len(data))
		f.data = append(f.data, data...)
		if n := len(p.Width); n > 0 {
			f.width, f.height = int(p.Width[n-1]), int(p.Height[n-1])
		}
	}
	if len(sizes) > maxLayers {
		return f, errors.New("too many spatial layers")
	}
	var h vp9.Header
	if err := h.Unmarshal(f.data); err != nil {
		return f, err
	}
	f.key = !h.NonKeyFrame && !h.ShowExistingFrame
	if len(sizes) == 1 || f.width == 0 {
		f.width, f.height = h.Width(), h.Height()
	}
	if len(sizes) > 1 {
		marker := 0xc0 | 3<<3 | byte(len(sizes)-1)
		f.data = append(f.data, marker)
		for _, size := range sizes {
			f.data = binary.LittleEndian.AppendUint32(f.data, size)
		}
		f.data = append(f.data, marker)
	}
	return f, nil
}

// parseAV1 follows the RTP payload format for AV1. A key frame starts with a sequence header.
func parseAV1(payloads [][]byte) (f frame, err error) {
	var d codecs.AV1Depacketizer
	if !d.IsPartitionHead(payloads[0]) {
		return f, errNoStart
	}
	for _, payload := range payloads {
		data, err := d.Unmarshal(payload)
		if err != nil {
			return f, err
		}
		f.data = append(f.data, data...)
	}
	if len(f.data) < 2 || obu.Type(f.data[0]>>3&0xf) != obu.OBUSequenceHeader {
		return f, nil
	}
	head := 1 + int(f.data[0]>>2&1) // with the extension
	size, n, err := obu.ReadLeb128(f.data[head:])
	if head += int(n); err != nil || size > uint(len(f.data)-head) {
		return f, errors.New("truncated sequence header")
	}
	body := f.data[head : head+int(size)]
	var h av1.SequenceHeader
	if err := h.Unmarshal(append([]byte{byte(obu.OBUSequenceHeader) << 3}, body...)); err != nil {
		return f, err
	}
	f.key, f.width, f.height = true, h.Width(), h.Height()
	f.config = [][]byte{append(av1Config(&h), f.data[:head+int(size)]...)}
	return f, nil
}

// av1Config returns the fixed part of an AV1CodecConfigurationRecord.
func av1Config(h *av1.SequenceHeader) []byte {
	c := &h.ColorConfig
	flags := byte(c.ChromaSamplePosition)
	for i, set := range []bool{h.SeqTier[0], c.HighBitDepth, c.TwelveBit, c.MonoChrome, c.SubsamplingX, c.SubsamplingY} {
		if set {
			flags |= 0x80 >> i
		}
	}
	return []byte{0x81, h.SeqProfile<<5 | h.SeqLevelIdx[0], flags, 0}
}
