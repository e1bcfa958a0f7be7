package sip

import (
	"mime"
	"regexp"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// message is a received request or response.
type message struct {
	req  *sip.Request
	res  *sip.Response
	flow *flow
	tx   *sip.ServerTx // nil for a request that is answered without state (RFC 3261, 8.2.7)
}

const (
	allowedMethods = "INVITE, ACK, BYE, CANCEL, OPTIONS, UPDATE, INFO, PRACK"
	typeSDP        = "application/sdp"
	acceptedTypes  = typeSDP + ", multipart/mixed"

	statusIntervalTooSmall = 422
)

var reasonPhrases = map[int]string{
	200: "OK", 400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 405: "Method Not Allowed", 415: "Unsupported Media Type",
	420: "Bad Extension", 422: "Session Interval Too Small", 481: "Call/Transaction Does Not Exist", 488: "Not Acceptable Here",
	491: "Request Pending", 500: "Server Internal Error", 503: "Service Unavailable",
}

func (m message) newResponse(status int, body []byte, headers ...sip.Header) *sip.Response {
	res := sip.NewResponseFromRequest(m.req, status, reasonPhrases[status], body)
	for _, h := range headers {
		res.AppendHeader(h)
	}
	return res
}

// respond sends a final response without a body. A client that misses it retransmits its request or gives up.
func (m message) respond(status int, headers ...sip.Header) {
	switch res := m.newResponse(status, nil, headers...); {
	case m.req.IsAck():
	case m.tx != nil:
		_ = m.tx.Respond(res)
	default:
		m.flow.write(res)
	}
}

func allowHeader() sip.Header { return sip.NewHeader("Allow", allowedMethods) }

// warning returns a header that explains a refusal to the trunk's operator (RFC 3261, 20.43).
func warning(text string) sip.Header {
	return sip.NewHeader("Warning", `399 dragoman "`+strings.NewReplacer(`"`, "'", `\`, "", "\r", " ", "\n", " ").Replace(text)+`"`)
}

// headerValue returns the value of the first header that has one of the names, or "".
func headerValue(m sip.Message, names ...string) string {
	for _, name := range names {
		if all := m.GetHeaders(name); len(all) > 0 {
			return strings.TrimSpace(all[0].Value())
		}
	}
	return ""
}

// headerTokens returns the comma-separated values of all headers that have one of the names, in lower case.
func headerTokens(m sip.Message, names ...string) (all []string) {
	for _, name := range names {
		for _, h := range m.GetHeaders(name) {
			all = append(all, strings.FieldsFunc(strings.ToLower(h.Value()), func(r rune) bool { return strings.ContainsRune(", \t", r) })...)
		}
	}
	return all
}

// unsupportedExtensions returns the extensions that a request requires and the server lacks. 100rel needs no
// action, because the only provisional response is 100, which is never sent reliably (RFC 3262, 3).
func unsupportedExtensions(req *sip.Request) string {
	return strings.Join(slices.DeleteFunc(headerTokens(req, "Require"), func(t string) bool { return t == "timer" || t == "100rel" }), ", ")
}

func contentType(m sip.Message) string {
	kind, _, _ := mime.ParseMediaType(headerValue(m, "Content-Type", "c")) // empty if invalid
	return kind
}

// mailboxKey identifies a dialog or a registration by its Call-ID and the local tag, which is random. Only the Call-ID is
// case-sensitive.
func mailboxKey(callID, localTag string) string { return strings.ToUpper(localTag) + " " + callID }

// normalizeParams changes the names of header parameters to lower case, and removes the space around names and values
// (RFC 3261, 7.3.1). sipgo compares them exactly.
func normalizeParams(m sip.Message) {
	normalize := func(all sip.HeaderParams) {
		for i, p := range all {
			all[i] = sip.HeaderKV{K: strings.ToLower(strings.TrimSpace(p.K)), V: strings.TrimSpace(p.V)}
		}
	}
	if h := m.Via(); h != nil {
		normalize(h.Params)
	}
	if h := m.From(); h != nil {
		normalize(h.Params)
	}
	if h := m.To(); h != nil {
		normalize(h.Params)
	}
	for _, h := range m.GetHeaders("Contact") {
		if c, ok := h.(*sip.ContactHeader); ok {
			normalize(c.Params)
		}
	}
}

// digestPart matches a quoted string, or the name of a parameter.
var digestPart = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[\w-]+\s*=\s*`)

// normalizeDigest is normalizeParams for the value of a header with a challenge or credentials.
func normalizeDigest(value string) string {
	return digestPart.ReplaceAllStringFunc(value, func(part string) string {
		if part[0] == '"' {
			return part
		}
		return strings.ToLower(strings.Join(strings.Fields(part), ""))
	})
}
