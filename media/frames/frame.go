package frames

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
	VP8  = "VP8"
	VP9  = "VP9"
	AV1  = "AV1"
	H264 = "H264"
)

// maxDimension is the largest width and height, in pixels.
const maxDimension = 8192

var errNoStart = errors.New("the first packet is missing")

// parseFrame converts the RTP payloads of a frame to its container's form. Package h264 does that for H.264.
func parseFrame(codec string, payloads [][]byte) (f Frame, err error) {
	defer func() { // the payloads come from clients
		if r := recover(); r != nil {
			err = fmt.Errorf("damaged %s frame: %v", codec, r)
		}
	}()
	switch codec {
	case VP8:
		f, err = parseVP8(payloads)
	case VP9:
		f, err = parseVP9(payloads)
	case AV1:
		f, err = parseAV1(payloads)
	default:
		return f, fmt.Errorf("unsupported codec %s", codec)
	}
	if err == nil && f.Key {
		err = checkSize(f.Width, f.Height)
	}
	if err != nil {
		return Frame{}, fmt.Errorf("damaged %s frame: %w", codec, err)
	}
	f.Codec = codec
	return f, nil
}

func checkSize(width, height int) error {
	if min(width, height) < 1 || max(width, height) > maxDimension {
		return fmt.Errorf("invalid size %dx%d", width, height)
	}
	return nil
}

// parseVP8 follows RFC 7741, and RFC 6386, 9.1.
func parseVP8(payloads [][]byte) (f Frame, err error) {
	f.Data = make([]byte, 0, len(payloads)*len(payloads[0]))
	for i, payload := range payloads {
		var p codecs.VP8Packet
		data, err := p.Unmarshal(payload)
		if err != nil {
			return f, err
		}
		if i == 0 && (p.S == 0 || p.PID != 0) {
			return f, errNoStart
		}
		f.Data = append(f.Data, data...)
	}
	if len(f.Data) == 0 || f.Data[0]&1 != 0 {
		return f, nil
	}
	if len(f.Data) < 10 || !bytes.Equal(f.Data[3:6], []byte{0x9d, 0x01, 0x2a}) {
		return f, errors.New("invalid key frame header")
	}
	f.Key = true
	f.Width, f.Height = int(binary.LittleEndian.Uint16(f.Data[6:])&0x3fff), int(binary.LittleEndian.Uint16(f.Data[8:])&0x3fff)
	return f, nil
}

// parseVP9 follows RFC 9628. It joins spatial layers in a superframe (VP9 bitstream specification, annex B).
func parseVP9(payloads [][]byte) (f Frame, err error) {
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
		f.Data = append(f.Data, data...)
		if n := len(p.Width); n > 0 {
			f.Width, f.Height = int(p.Width[n-1]), int(p.Height[n-1])
		}
	}
	if len(sizes) > maxLayers {
		return f, errors.New("too many spatial layers")
	}
	var h vp9.Header
	if err := h.Unmarshal(f.Data); err != nil {
		return f, err
	}
	f.Key = !h.NonKeyFrame && !h.ShowExistingFrame
	if len(sizes) == 1 || f.Width == 0 {
		f.Width, f.Height = h.Width(), h.Height()
	}
	if len(sizes) > 1 {
		marker := 0xc0 | 3<<3 | byte(len(sizes)-1)
		f.Data = append(f.Data, marker)
		for _, size := range sizes {
			f.Data = binary.LittleEndian.AppendUint32(f.Data, size)
		}
		f.Data, f.Layers = append(f.Data, marker), sizes
	}
	return f, nil
}

// parseAV1 follows the RTP payload format for AV1. A key frame starts with a sequence header.
func parseAV1(payloads [][]byte) (f Frame, err error) {
	var d codecs.AV1Depacketizer
	if !d.IsPartitionHead(payloads[0]) {
		return f, errNoStart
	}
	for _, payload := range payloads {
		data, err := d.Unmarshal(payload)
		if err != nil {
			return f, err
		}
		f.Data = append(f.Data, data...)
	}
	if len(f.Data) < 2 || obu.Type(f.Data[0]>>3&0xf) != obu.OBUSequenceHeader {
		return f, nil
	}
	head := 1 + int(f.Data[0]>>2&1) // with the extension
	size, n, err := obu.ReadLeb128(f.Data[head:])
	if head += int(n); err != nil || size > uint(len(f.Data)-head) {
		return f, errors.New("truncated sequence header")
	}
	body := f.Data[head : head+int(size)]
	var h av1.SequenceHeader
	if err := h.Unmarshal(append([]byte{byte(obu.OBUSequenceHeader) << 3}, body...)); err != nil {
		return f, err
	}
	f.Key, f.Width, f.Height = true, h.Width(), h.Height()
	f.Config = [][]byte{append(av1Config(&h), f.Data[:head+int(size)]...)}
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
