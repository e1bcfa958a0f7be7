package capture

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"slices"
	"time"

	"dragoman/media/frames"
)

// The Matroska element IDs (RFC 8794, RFC 9559).
const (
	idEBML, idDocType                           = "\x1a\x45\xdf\xa3", "\x42\x82"
	idDocTypeVersion, idDocTypeReadVersion      = "\x42\x87", "\x42\x85"
	idSegment, idVoid                           = "\x18\x53\x80\x67", "\xec"
	idSeekHead, idSeek, idSeekID, idSeekPos     = "\x11\x4d\x9b\x74", "\x4d\xbb", "\x53\xab", "\x53\xac"
	idInfo, idTimestampScale, idDuration        = "\x15\x49\xa9\x66", "\x2a\xd7\xb1", "\x44\x89"
	idMuxingApp, idWritingApp                   = "\x4d\x80", "\x57\x41"
	idTracks, idTrackEntry, idTrackNumber       = "\x16\x54\xae\x6b", "\xae", "\xd7"
	idTrackUID, idTrackType                     = "\x73\xc5", "\x83"
	idCodecID, idCodecPrivate, idSeekPreRoll    = "\x86", "\x63\xa2", "\x56\xbb"
	idVideo, idPixelWidth, idPixelHeight        = "\xe0", "\xb0", "\xba"
	idAudio, idSamplingFrequency, idChannels    = "\xe1", "\xb5", "\x9f"
	idCluster, idTimestamp, idSimpleBlock       = "\x1f\x43\xb6\x75", "\xe7", "\xa3"
	idCues, idCuePoint, idCueTime               = "\x1c\x53\xbb\x6b", "\xbb", "\xb3"
	idCuePositions, idCueTrack, idCueClusterPos = "\xb7", "\xf7", "\xf1"
)

// Every element except a block has a size of 8 bytes, so that finishWebM can rewrite the header in place and find
// the fields of a cluster at fixed offsets.
const (
	sizeLength      = 8
	unknownSize     = 1<<56 - 1
	topHeaderSize   = 4 + sizeLength // of an element of the segment
	clusterTimeAt   = topHeaderSize + 1 + sizeLength
	clusterBlocksAt = clusterTimeAt + 8
	blockHeaderSize = 1 + 4 // the ID and a size of 4 bytes
	blockPrefixSize = 4     // track, relative time and flags
	blockKeyFlag    = 0x80
)

// The track numbers in WebM and MP4, which are also Matroska's track types.
const (
	videoTrackID = 1
	audioTrackID = 2
)

func appendSize(b []byte, size uint64) []byte { return binary.BigEndian.AppendUint64(b, 1<<56|size) }

func element(id string, parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return append(appendSize([]byte(id), uint64(len(body))), body...)
}

func uintElement(id string, v uint64) []byte {
	return element(id, binary.BigEndian.AppendUint64(nil, v))
}

func floatElement(id string, v float64) []byte { return uintElement(id, math.Float64bits(v)) }

func voidElement(like []byte) []byte { return element(idVoid, make([]byte, len(like)-1-sizeLength)) }

// webmHeader returns the file's start up to the tracks, and the offset of the segment's content. Its length is
// constant. Arguments that are 0 are left out.
func webmHeader(segmentSize, cuesAt uint64, length time.Duration) (header []byte, segmentAt int64) {
	seek := element(idSeekHead, element(idSeek, element(idSeekID, []byte(idCues)), uintElement(idSeekPos, cuesAt)))
	if cuesAt == 0 {
		seek = voidElement(seek)
	}
	duration := floatElement(idDuration, float64(length.Milliseconds()))
	if length == 0 {
		duration = voidElement(duration)
	}
	if segmentSize == 0 {
		segmentSize = unknownSize
	}
	header = element(idEBML, element(idDocType, []byte("webm")), uintElement(idDocTypeVersion, 4), uintElement(idDocTypeReadVersion, 2))
	header = appendSize(append(header, idSegment...), segmentSize)
	app := []byte("Dragoman")
	info := element(idInfo, uintElement(idTimestampScale, uint64(time.Millisecond)), element(idMuxingApp, app), element(idWritingApp, app), duration)
	return slices.Concat(header, seek, info), int64(len(header))
}

// webmMuxer writes WebM. It starts a cluster at each key frame and each flush, and writes only complete clusters.
type webmMuxer struct {
	out    *output
	time   int64 // of the cluster, in ms
	blocks []byte
}

func newWebMMuxer(out *output, key *frames.Frame, hasAudio bool) *webmMuxer {
	entry := func(id uint64, codec string, parts ...[]byte) []byte {
		return element(idTrackEntry, uintElement(idTrackNumber, id), uintElement(idTrackUID, id), uintElement(idTrackType, id),
			element(idCodecID, []byte(codec)), slices.Concat(parts...))
	}
	var private []byte
	if len(key.Config) > 0 {
		private = element(idCodecPrivate, key.Config...)
	}
	tracks := entry(videoTrackID, "V_"+key.Codec, private,
		element(idVideo, uintElement(idPixelWidth, uint64(key.Width)), uintElement(idPixelHeight, uint64(key.Height))))
	if hasAudio {
		tracks = append(tracks, entry(audioTrackID, "A_OPUS", element(idCodecPrivate, opusHead(2, 0)),
			uintElement(idSeekPreRoll, uint64(80*time.Millisecond)),
			element(idAudio, floatElement(idSamplingFrequency, opusRate), uintElement(idChannels, 2)))...)
	}
	header, _ := webmHeader(0, 0, 0)
	out.write(append(header, element(idTracks, tracks)...))
	return &webmMuxer{out: out}
}

func (m *webmMuxer) writeAudio(at, _ time.Duration, data []byte) {
	m.addBlock(audioTrackID, at, blockKeyFlag, data)
}

func (m *webmMuxer) writeVideo(at time.Duration, f *frames.Frame) {
	var flags byte
	if f.Key {
		m.flush()
		flags = blockKeyFlag
	}
	m.addBlock(videoTrackID, at, flags, f.Data)
}

func (m *webmMuxer) addBlock(track byte, at time.Duration, flags byte, data []byte) {
	ms := at.Milliseconds()
	if ms-m.time > math.MaxInt16 {
		m.flush()
	}
	if len(m.blocks) == 0 {
		m.time = max(m.time, ms)
	}
	m.blocks = binary.BigEndian.AppendUint32(append(m.blocks, idSimpleBlock...), 1<<28|uint32(blockPrefixSize+len(data)))
	m.blocks = binary.BigEndian.AppendUint16(append(m.blocks, 0x80|track), uint16(max(ms-m.time, math.MinInt16)))
	m.blocks = append(append(m.blocks, flags), data...)
}

func (m *webmMuxer) flush() {
	if len(m.blocks) > 0 {
		m.out.write(element(idCluster, uintElement(idTimestamp, uint64(m.time)), m.blocks))
		m.blocks = m.blocks[:0]
	}
}

// finishWebM cuts the file after its last complete cluster, and adds the cues and the duration.
func finishWebM(f *os.File, size int64) (time.Duration, error) {
	header, segmentAt := webmHeader(0, 0, 0)
	points, last, end := scanClusters(f, int64(len(header)), segmentAt, size)
	if last == 0 {
		return 0, errNoMedia
	}
	cluster := make([]byte, end-last)
	if _, err := f.ReadAt(cluster, last); err != nil {
		return 0, err
	}
	length, cuesAt := clusterEnd(cluster), uint64(0)
	if len(points) > 0 {
		cues := element(idCues, points)
		if _, err := f.WriteAt(cues, end); err == nil { // on a full disk the file stays playable without cues
			cuesAt, end = uint64(end-segmentAt), end+int64(len(cues))
		}
	}
	if err := f.Truncate(end); err != nil {
		return 0, err
	}
	header, _ = webmHeader(uint64(end-segmentAt), cuesAt, length)
	_, err := f.WriteAt(header, 0)
	return length, err
}

// scanClusters reads the elements from the tracks on. It returns the cue points, and the range of the last complete
// cluster; last is 0 if there is none.
func scanClusters(f *os.File, tracksAt, segmentAt, size int64) (points []byte, last, end int64) {
	b := make([]byte, clusterBlocksAt+blockHeaderSize+blockPrefixSize)
	for at := tracksAt; ; {
		if _, err := f.ReadAt(b, at); err != nil {
			return points, last, end
		}
		next := at + topHeaderSize + int64(binary.BigEndian.Uint64(b[4:])&unknownSize)
		if at == tracksAt {
			at = next
			continue
		}
		if !bytes.HasPrefix(b, []byte(idCluster)) || next > size || next < at+int64(len(b)) {
			return points, last, end
		}
		if block := b[clusterBlocksAt+blockHeaderSize:]; block[0] == 0x80|videoTrackID && block[3]&blockKeyFlag != 0 {
			points = append(points, element(idCuePoint, element(idCueTime, b[clusterTimeAt:clusterBlocksAt]),
				element(idCuePositions, uintElement(idCueTrack, videoTrackID), uintElement(idCueClusterPos, uint64(at-segmentAt))))...)
		}
		last, end, at = at, next, next
	}
}

// clusterEnd returns the time at which a cluster's last block ends, assuming that it lasts one audioFrame.
func clusterEnd(cluster []byte) time.Duration {
	var latest int16
	for at := clusterBlocksAt; at+blockHeaderSize+blockPrefixSize <= len(cluster); {
		latest = max(latest, int16(binary.BigEndian.Uint16(cluster[at+blockHeaderSize+1:])))
		at += blockHeaderSize + int(binary.BigEndian.Uint32(cluster[at+1:])&(1<<28-1))
	}
	return time.Duration(binary.BigEndian.Uint64(cluster[clusterTimeAt:])+uint64(latest))*time.Millisecond + audioFrame
}
