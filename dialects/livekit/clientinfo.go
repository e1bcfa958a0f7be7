package livekit

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/livekit/protocol/livekit"
)

// attrClient is the participant attribute that holds a client's client_protocol and capabilities, separated by
// commas. Participants of other dialects lack it.
const attrClient = "livekit/client"

// inlineProtocol is the first client_protocol that supports stream content in the header (PROTOCOL.md 13.2).
const inlineProtocol = 2

// encodeClient returns the value of attrClient. A v0 client sends its values in the query.
func (p connectParams) encodeClient(r *http.Request) string {
	info := p.initialRequest.GetClientInfo()
	if !p.single {
		info = decodeClient(r.FormValue("client_protocol") + "," + r.FormValue("capabilities"))
	}
	parts := []string{strconv.Itoa(int(info.GetClientProtocol()))}
	for _, c := range info.GetCapabilities() {
		if name := livekit.ClientInfo_Capability_name[int32(c)]; name != "" && !slices.Contains(parts, name) {
			parts = append(parts, name)
		}
	}
	return strings.Join(parts, ",")
}

// decodeClient parses the value of attrClient. It ignores invalid parts, as LiveKit's server does.
func decodeClient(text string) *livekit.ClientInfo {
	protocol, capabilities := parseClient(text, nil)
	return &livekit.ClientInfo{ClientProtocol: protocol, Capabilities: capabilities}
}

// parseClient is decodeClient without the message. It appends to capabilities.
func parseClient(text string, capabilities []livekit.ClientInfo_Capability) (protocol int32, _ []livekit.ClientInfo_Capability) {
	if text == "" {
		return 0, capabilities
	}
	number, names, _ := strings.Cut(text, ",")
	if n, err := strconv.ParseInt(number, 10, 32); err == nil {
		protocol = int32(n)
	}
	for name := range strings.SplitSeq(names, ",") {
		if c, ok := livekit.ClientInfo_Capability_value[strings.TrimSpace(name)]; ok {
			capabilities = append(capabilities, livekit.ClientInfo_Capability(c))
		}
	}
	return protocol, capabilities
}

// canRead reports whether the participant's client supports the form of a stream.
func (p participantView) canRead(h *livekit.DataStream_Header) bool {
	info := decodeClient(p.client)
	if h.GetCompression() != livekit.DataStream_NONE && !slices.Contains(info.GetCapabilities(), livekit.ClientInfo_CAP_COMPRESSION_DEFLATE_RAW) {
		return false
	}
	return h.GetInlineContent() == nil || info.GetClientProtocol() >= inlineProtocol
}
