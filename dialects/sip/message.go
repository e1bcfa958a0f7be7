package sip

import (
	"mime"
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

// mailboxKey identifies a dialog or a registration by its Call-ID and the local tag, which is random.
func mailboxKey(callID, localTag string) string { return localTag + " " + callID }

// parseInfoKey returns the key in the body of an INFO request, or "". The body is "Signal=5" with further lines, or
// only the key; some devices send the event numbers of RFC 4733.
func parseInfoKey(body string) string {
	key := body
	for line := range strings.Lines(body) {
		if name, value, ok := strings.Cut(line, "="); ok && strings.EqualFold(strings.TrimSpace(name), "signal") {
			key = value
		}
	}
	switch key = strings.ToUpper(strings.TrimSpace(key)); {
	case key == "10":
		return "*"
	case key == "11":
		return "#"
	case len(key) == 1 && strings.Contains("0123456789*#ABCD", key):
		return key
	}
	return ""
}
