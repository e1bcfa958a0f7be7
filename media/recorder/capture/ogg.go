package capture

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"time"

	"dragoman/media/frames"
)

// The layout of an Ogg page (RFC 3533, 6).
const (
	oggMagic       = "OggS\x00"
	oggFlagsAt     = 5
	oggGranuleAt   = 6
	oggChecksumAt  = 22
	oggHeaderSize  = 27
	oggMaxSegments = 255
	oggMaxPage     = oggHeaderSize + oggMaxSegments*256
	oggFirstPage   = 2
	oggLastPage    = 4
)

var oggChecksums = func() (table [256]uint32) {
	for i := range table {
		sum := uint32(i) << 24
		for range 8 {
			sum = sum<<1 ^ 0x04c11db7*(sum>>31)
		}
		table[i] = sum
	}
	return table
}()

// oggMuxer writes Ogg Opus (RFC 7845), one page per flush.
type oggMuxer struct {
	out          *output
	serial, page uint32
	granule      uint64
	segments     []byte
	data         []byte
}

// opusHead returns the identification header. skip is the number of samples to discard at the start.
func opusHead(channels uint8, skip uint16) []byte {
	b := binary.LittleEndian.AppendUint16(append([]byte("OpusHead\x01"), channels), skip)
	return append(binary.LittleEndian.AppendUint32(b, opusRate), 0, 0, 0)
}

func newOggMuxer(out *output, channels uint8, skip uint16) *oggMuxer {
	m := &oggMuxer{out: out, serial: rand.Uint32()}
	for _, header := range [][]byte{opusHead(channels, skip), []byte("OpusTags\x08\x00\x00\x00Dragoman\x00\x00\x00\x00")} {
		m.writeAudio(0, 0, header)
		m.flush()
	}
	return m
}

func (m *oggMuxer) writeAudio(at, length time.Duration, data []byte) {
	if len(m.segments)+len(data)/255+1 > oggMaxSegments {
		m.flush()
	}
	for range len(data) / 255 {
		m.segments = append(m.segments, 255)
	}
	m.segments, m.data = append(m.segments, byte(len(data)%255)), append(m.data, data...)
	m.granule = toTicks(at+length, opusRate)
}

func (*oggMuxer) writeVideo(time.Duration, *frames.Frame) {}

func (m *oggMuxer) flush() {
	if len(m.segments) == 0 {
		return
	}
	page := append([]byte(oggMagic), 0)
	if m.page == 0 {
		page[oggFlagsAt] = oggFirstPage
	}
	page = binary.LittleEndian.AppendUint64(page, m.granule)
	page = binary.LittleEndian.AppendUint32(page, m.serial)
	page = binary.LittleEndian.AppendUint32(page, m.page)
	page = append(page, 0, 0, 0, 0, byte(len(m.segments)))
	page = append(append(page, m.segments...), m.data...)
	setOggChecksum(page)
	m.out.write(page)
	m.page, m.segments, m.data = m.page+1, m.segments[:0], m.data[:0]
}

// setOggChecksum updates a page's checksum, and reports whether it was correct.
func setOggChecksum(page []byte) (unchanged bool) {
	was := binary.LittleEndian.Uint32(page[oggChecksumAt:])
	clear(page[oggChecksumAt : oggChecksumAt+4])
	var sum uint32
	for _, b := range page {
		sum = sum<<8 ^ oggChecksums[byte(sum>>24)^b]
	}
	binary.LittleEndian.PutUint32(page[oggChecksumAt:], sum)
	return sum == was
}

// finishOgg makes the last complete page the end of the stream.
func finishOgg(f *os.File, size int64) (time.Duration, error) {
	tail, err := readTail(f, size, 2*oggMaxPage)
	if err != nil {
		return 0, err
	}
	for at := len(tail); ; {
		if at = bytes.LastIndex(tail[:at], []byte(oggMagic)); at < 0 {
			return 0, errNoMedia
		}
		page := oggPage(tail[at:])
		if page == nil {
			continue
		}
		granule := binary.LittleEndian.Uint64(page[oggGranuleAt:])
		if granule == 0 {
			return 0, errNoMedia
		}
		page[oggFlagsAt] |= oggLastPage
		setOggChecksum(page)
		offset := size - int64(len(tail)-at)
		if _, err := f.WriteAt(page, offset); err != nil {
			return 0, err
		}
		return fromTicks(granule, opusRate), f.Truncate(offset + int64(len(page)))
	}
}

// oggPage returns a copy of the page at the start of b, or nil if it is incomplete.
func oggPage(b []byte) []byte {
	if len(b) < oggHeaderSize || len(b) < oggHeaderSize+int(b[oggHeaderSize-1]) {
		return nil
	}
	size := oggHeaderSize + int(b[oggHeaderSize-1])
	for _, n := range b[oggHeaderSize:size] {
		size += int(n)
	}
	if page := bytes.Clone(b[:min(size, len(b))]); len(page) == size && setOggChecksum(page) {
		return page
	}
	return nil
}

// oggPackets returns the packets of a complete page. An oggMuxer never continues a packet on the next page.
func oggPackets(page []byte) (packets [][]byte) {
	body := oggHeaderSize + int(page[oggHeaderSize-1])
	from, to := body, body
	for _, n := range page[oggHeaderSize:body] {
		if to += int(n); n < 255 {
			packets, from = append(packets, page[from:to]), to
		}
	}
	return packets
}

// toTicks converts a duration to ticks of a clock, in Hz.
func toTicks(d time.Duration, rate int64) uint64 { return uint64(d.Microseconds() * rate / 1e6) }

func fromTicks(ticks uint64, rate int64) time.Duration {
	return time.Duration(int64(ticks)*1e6/rate) * time.Microsecond
}
