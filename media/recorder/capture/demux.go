package capture

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
)

// errDamaged means that a part of a file was skipped.
var errDamaged = errors.New("the captured file is damaged")

// maxChunk is larger than any cluster or fragment, which holds at most a stall's media.
const maxChunk = 256 << 20

// A demuxer reads the audio of a container that this package has written. The container is a sequence of chunks: pages,
// clusters or fragments.
type demuxer struct {
	marker   string // identifies a chunk
	markerAt int
	// read consumes a chunk, or at least one byte of a damaged one.
	read func(*bufio.Reader) ([]audioPacket, error)
}

var audioDemuxers = map[string]demuxer{
	extOgg:  {oggMagic, 0, readOggPage},
	extWebM: {idCluster, 0, readCluster},
	extMP4:  {"moof", 4, readFragment},
}

// readAudioFile passes a file's Opus packets to yield, which may retain them, until that returns false.
func readAudioFile(path string, yield func(at time.Duration, packet []byte) bool) (damage error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	d, r := audioDemuxers[filepath.Ext(path)], bufio.NewReaderSize(f, 2*oggMaxPage)
	for {
		packets, err := d.readNext(r)
		switch {
		case errors.Is(err, io.EOF):
			return damage
		case errors.Is(err, errDamaged):
			damage = err
		case err != nil:
			return err
		}
		for _, p := range packets {
			if !yield(p.at, p.data) {
				return nil
			}
		}
	}
}

// readNext skips to the next chunk, and reads it.
func (d demuxer) readNext(r *bufio.Reader) ([]audioPacket, error) {
	for {
		b, err := r.Peek(d.markerAt + len(d.marker))
		if err != nil {
			return nil, err
		}
		if string(b[d.markerAt:]) == d.marker {
			return d.read(r)
		}
		_, _ = r.Discard(1) // the byte is buffered
	}
}

// readChunk appends size bytes to b. It allocates no more than the file has.
func readChunk(r *bufio.Reader, b *bytes.Buffer, size, least uint64) error {
	if size < least || size > maxChunk {
		_, _ = r.Discard(1) // the caller has peeked at the size
		return errDamaged
	}
	_, err := io.CopyN(b, r, int64(size))
	if errors.Is(err, io.EOF) {
		return errDamaged
	}
	return err
}

func readOggPage(r *bufio.Reader) (packets []audioPacket, err error) {
	b, err := r.Peek(oggMaxPage)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	page := oggPage(b)
	_, _ = r.Discard(max(len(page), 1)) // the bytes are buffered
	if page == nil {
		return nil, errDamaged
	}
	at, all := fromTicks(binary.LittleEndian.Uint64(page[oggGranuleAt:]), opusRate), oggPackets(page)
	if at == 0 { // a header
		return nil, nil
	}
	packets = make([]audioPacket, len(all))
	for i := len(all) - 1; i >= 0; i-- {
		at -= opusLength(all[i])
		packets[i] = audioPacket{at: at, data: all[i]}
	}
	return packets, nil
}

func readCluster(r *bufio.Reader) (packets []audioPacket, err error) {
	header, err := r.Peek(topHeaderSize)
	if err != nil {
		return nil, err
	}
	var cluster bytes.Buffer
	if err := readChunk(r, &cluster, topHeaderSize+binary.BigEndian.Uint64(header[4:])&unknownSize, clusterBlocksAt); err != nil {
		return nil, err
	}
	base := int64(binary.BigEndian.Uint64(cluster.Next(clusterBlocksAt)[clusterTimeAt:]))
	for cluster.Len() >= blockHeaderSize {
		size := int(binary.BigEndian.Uint32(cluster.Next(blockHeaderSize)[1:]) & (1<<28 - 1))
		if size < blockPrefixSize || size > cluster.Len() {
			return packets, errDamaged
		}
		if block := cluster.Next(size); block[0] == 0x80|audioTrackID {
			millis := base + int64(int16(binary.BigEndian.Uint16(block[1:])))
			packets = append(packets, audioPacket{at: time.Duration(millis) * time.Millisecond, data: block[blockPrefixSize:]})
		}
	}
	return packets, nil
}

func readFragment(r *bufio.Reader) (packets []audioPacket, err error) {
	const boxHeaderSize = 8
	var fragment bytes.Buffer
	for range 2 { // the boxes moof and mdat
		header, err := r.Peek(boxHeaderSize)
		if err == nil {
			err = readChunk(r, &fragment, uint64(binary.BigEndian.Uint32(header)), boxHeaderSize)
		}
		if err != nil {
			return nil, err
		}
	}
	var parts fmp4.Parts
	if parts.Unmarshal(fragment.Bytes()) != nil || len(parts) == 0 {
		return nil, errDamaged
	}
	for _, t := range parts[0].Tracks {
		if t.ID != audioTrackID {
			continue
		}
		ticks := t.BaseTime
		for _, s := range t.Samples {
			packets = append(packets, audioPacket{at: fromTicks(ticks, opusRate), data: s.Payload})
			ticks += uint64(s.Duration)
		}
	}
	return packets, nil
}
