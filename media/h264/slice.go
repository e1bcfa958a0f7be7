package h264

import (
	"bytes"
	"errors"
	"fmt"

	codec "github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

var (
	errSliceHeader = errors.New("invalid slice header")
	errInvalidSPS  = errors.New("invalid SPS")
)

// parsedSPS is an SPS with its fields.
type parsedSPS struct {
	codec.SPS
	nal           []byte
	width, height int
}

func parseSPS(nal []byte) (*parsedSPS, error) {
	const maxLog2Minus4 = 12
	width, height := NewUnit(nal).FrameSize()
	s := &parsedSPS{nal: nal, width: int(width), height: int(height)}
	err := s.Unmarshal(nal)
	if s.VUI != nil {
		err = nil // some cameras truncate the VUI, which decoding does not need
	}
	if err != nil || width == 0 || max(s.Log2MaxFrameNumMinus4, s.Log2MaxPicOrderCntLsbMinus4) > maxLog2Minus4 {
		return nil, errInvalidSPS
	}
	return s, nil
}

// pictureID has the fields of a slice header that are equal in all slices of a picture, and of which one differs in the
// next picture (H.264, 7.4.1.2.4). The PPS is not among them, because decoders accept several in one picture.
type pictureID struct {
	frameNum, idrID uint32
	order           uint32 // pic_order_cnt_lsb, or the code of delta_pic_order_cnt[0]
	idr, reference  bool
	field, bottom   bool
}

// slice is a slice with the parameter sets that were valid at its arrival.
type slice struct {
	pictureID
	nal   []byte
	sps   *parsedSPS
	pps   []byte
	ppsID uint8
	first bool // it starts at the first macroblock
	intra bool
}

// parseSlice reads the start of a slice header (H.264, 7.3.3).
func (a *Assembler) parseSlice(nal []byte) (s slice, err error) {
	const sliceTypes, typeI, refIdcMask = 5, 2, 0x60
	r := rbspReader{rest: nal[1:]}
	address, kind, ppsID := r.golomb(), r.golomb(), r.golomb()
	if r.short || kind >= 2*sliceTypes || ppsID > maxPPSID {
		return s, errSliceHeader
	}
	s = slice{nal: nal, ppsID: uint8(ppsID), first: address == 0, intra: kind%sliceTypes == typeI}
	s.idr, s.reference = NewUnit(nal).Type() == TypeIDR, nal[0]&refIdcMask != 0
	if s.sps, s.pps, err = a.findSets(s.ppsID); err != nil {
		return s, err
	}
	if s.sps.SeparateColourPlaneFlag {
		plane := r.read(2)
		s.first = s.first && plane == 0
	}
	s.readPictureID(&r)
	if r.short {
		return s, errSliceHeader
	}
	return s, nil
}

func (s *slice) readPictureID(r *rbspReader) {
	s.frameNum = r.read(int(s.sps.Log2MaxFrameNumMinus4) + 4)
	s.field = !s.sps.FrameMbsOnlyFlag && r.flag()
	s.bottom = s.field && r.flag()
	if s.idr {
		s.idrID = r.golomb()
	}
	switch {
	case s.sps.PicOrderCntType == 0:
		s.order = r.read(int(s.sps.Log2MaxPicOrderCntLsbMinus4) + 4)
	case s.sps.PicOrderCntType == 1 && !s.sps.DeltaPicOrderAlwaysZeroFlag:
		s.order = r.golomb()
	}
}

// findSets returns a PPS and its SPS.
func (a *Assembler) findSets(ppsID uint8) (sps *parsedSPS, pps []byte, err error) {
	pps = a.sets.PPS(ppsID)
	_, spsID, ok := NewUnit(pps).PPSID()
	if !ok {
		return nil, nil, fmt.Errorf("a parameter set is missing: PPS %d", ppsID)
	}
	nal := a.sets.SPS(spsID)
	if nal == nil {
		return nil, nil, fmt.Errorf("a parameter set is missing: SPS %d", spsID)
	}
	if a.lastSPS == nil || !bytes.Equal(a.lastSPS.nal, nal) {
		a.lastSPS, err = parseSPS(nal)
	}
	return a.lastSPS, pps, err
}

func (s *slice) format() Format {
	return Format{SPS: s.sps.nal, PPS: s.pps, Width: s.sps.width, Height: s.sps.height, DisplayWidth: scaleWidth(s.sps.width, s.sps.VUI)}
}

// sentSets is the parameter sets that a decoder has if it starts at the last key frame.
type sentSets struct {
	sps []byte
	pps map[uint8][]byte
}

// appendSets appends the sets of a slice that the decoder lacks. A PPS is interpreted by its SPS, so it follows each new one.
func (sent *sentSets) appendSets(units [][]byte, s *slice) [][]byte {
	if !bytes.Equal(sent.sps, s.sps.nal) {
		sent.sps, sent.pps = s.sps.nal, map[uint8][]byte{}
		units = append(units, s.sps.nal)
	}
	if !bytes.Equal(sent.pps[s.ppsID], s.pps) {
		sent.pps[s.ppsID] = s.pps
		units = append(units, s.pps)
	}
	return units
}
