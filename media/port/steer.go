package port

import (
	"encoding/binary"

	"golang.org/x/net/bpf"
)

// ShardedSSRCs bounds the SSRCs whose RTP and sender reports are read by the loop SSRC modulo Port.Loops. A receiver
// that chooses its SSRCs can thus spread one connection over all loops. Other packets are spread by source address.
const ShardedSSRCs = 1 << 24

// RTCP packet types (RFC 3550, 12.1 and RFC 4585, 6.1).
const (
	firstRTCP    = 192
	senderReport = 200
	afterRTCP    = 224
	// transportFeedback is the start of transport-wide feedback, under a mask that omits the padding bit.
	transportFeedback, feedbackMask = 0x8fcd, 0xdfff
)

// ShardedSSRC returns the SSRC of an RTP packet or a sender report if it is below ShardedSSRCs, and otherwise 0.
func ShardedSSRC(b []byte) uint32 {
	at := 8
	switch {
	case len(b) < 12 || b[0]>>6 != 2:
		return 0
	case b[1] == senderReport:
		at = 4
	case IsRTCP(b):
		return 0
	}
	if ssrc := binary.BigEndian.Uint32(b[at:]); ssrc < ShardedSSRCs {
		return ssrc
	}
	return 0
}

// sockets are the devices that share a port, in the order in which they were bound. Without steering, there are only
// media sockets, which receive everything.
type sockets struct {
	media    []device // one for each loop
	feedback []device // as many, for transport-wide feedback
	control  device   // for STUN and DTLS
}

// steeringProgram returns the filter with which the kernel chooses among the sockets of n loops (socket(7),
// SO_ATTACH_REUSEPORT_CBPF). It reads the UDP payload and returns an index. Any socket can handle any packet, so a
// wrong choice costs only time.
func steeringProgram(n uint32) []bpf.Instruction {
	const (
		ipHeader = 1<<32 - 0x100000 // SKF_NET_OFF
		golden   = 0x9e3779b9
	)
	// X = the hash of the source address, modulo n. IP options only make the hash worse.
	hash := []bpf.Instruction{
		bpf.LoadAbsolute{Off: ipHeader, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: 6 << 4, SkipTrue: 4},
		bpf.LoadAbsolute{Off: ipHeader + 12, Size: 4},
		bpf.TAX{},
		bpf.LoadAbsolute{Off: ipHeader + 20, Size: 2},
		bpf.Jump{Skip: 3},
		bpf.LoadAbsolute{Off: ipHeader + 20, Size: 4},
		bpf.TAX{},
		bpf.LoadAbsolute{Off: ipHeader + 40, Size: 2},
		bpf.ALUOpX{Op: bpf.ALUOpAdd},
		bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: golden},
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 16},
		bpf.ALUOpConstant{Op: bpf.ALUOpMod, Val: n},
		bpf.TAX{},
	}
	return append(hash,
		// STUN and DTLS.
		bpf.LoadAbsolute{Off: 0, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: 128 << 8, SkipTrue: 1},
		bpf.RetConstant{Val: 2 * n},
		// Transport-wide feedback.
		bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: feedbackMask},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: transportFeedback, SkipFalse: 3},
		bpf.TXA{}, bpf.ALUOpConstant{Op: bpf.ALUOpAdd, Val: n}, bpf.RetA{},
		// ShardedSSRC.
		bpf.LoadAbsolute{Off: 1, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: senderReport, SkipFalse: 2},
		bpf.LoadAbsolute{Off: 4, Size: 4}, bpf.Jump{Skip: 3},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: afterRTCP, SkipTrue: 1},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: firstRTCP, SkipTrue: 4},
		bpf.LoadAbsolute{Off: 8, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: ShardedSSRCs, SkipTrue: 2},
		bpf.ALUOpConstant{Op: bpf.ALUOpMod, Val: n}, bpf.RetA{},
		// Everything else.
		bpf.TXA{}, bpf.RetA{},
	)
}
