// Package siptest provides a scripted telephone, a store and a name server for tests of dial-in.
package siptest

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/emiago/sipgo/sip"
)

// Offer returns an SDP offer of PCMA with a direction such as sendrecv.
func Offer(direction string) string {
	return "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio 9 RTP/AVP 8 101\r\n" +
		"a=rtpmap:8 PCMA/8000\r\na=rtpmap:101 telephone-event/8000\r\na=" + direction + "\r\n"
}

// Phone is the signalling of one call. Its methods fail the test on errors of the connection.
type Phone struct {
	net.Conn
	Caller, Called string
	From           string // a URI; empty: that of Caller
	Via, Contact   string // hosts, with optional ports and parameters

	t             testing.TB
	stream        *sip.ParserStream
	callID, toTag string
	seq           int
	branch        string
}

// NewPhone returns a telephone that uses a UDP, TCP or TLS connection, and closes that when the test ends.
func NewPhone(t testing.TB, conn net.Conn, caller, called string) *Phone {
	t.Cleanup(func() { _ = conn.Close() })
	return &Phone{
		Conn: conn, Caller: caller, Called: called, Via: conn.LocalAddr().String(), Contact: "phone.invalid",
		t: t, stream: sip.NewParser().NewSIPStream(), callID: rand.Text(),
	}
}

// Text returns the next request. A body is SDP unless a header gives its type.
func (p *Phone) Text(method, body string, headers ...string) string {
	if method != "ACK" && method != "CANCEL" {
		p.seq, p.branch = p.seq+1, rand.Text()
	}
	if body != "" && !strings.Contains(strings.Join(headers, ""), "Content-Type") {
		headers = append(headers, "Content-Type: application/sdp")
	}
	return fmt.Sprintf("%[1]s sip:%[2]s@dragoman.test SIP/2.0\r\nVia: SIP/2.0/%[3]s %[11]s;branch=z9hG4bK%[4]s\r\n"+
		"From: <%[12]s>;tag=1\r\nTo: <sip:%[2]s@dragoman.test>%[6]s\r\nCall-ID: %[7]s\r\nCSeq: %[8]d %[1]s\r\n"+
		"Contact: <sip:%[5]s@%[13]s>\r\n%[9]s\r\n\r\n%[10]s", method, p.Called, strings.ToUpper(p.LocalAddr().Network()), p.branch, p.Caller,
		p.toTag, p.callID, p.seq, strings.Join(append(headers, fmt.Sprint("Content-Length: ", len(body))), "\r\n"), body,
		p.Via, cmp.Or(p.From, "sip:"+p.Caller+"@phone.test"), p.Contact)
}

// Send sends text.
func (p *Phone) Send(text string) {
	p.t.Helper()
	if _, err := io.WriteString(p, text); err != nil {
		p.t.Fatalf("send: %v", err)
	}
}

// Next returns the next message.
func (p *Phone) Next() sip.Message {
	p.t.Helper()
	_ = p.SetReadDeadline(time.Now().Add(2 * time.Minute))
	for buf := make([]byte, 8192); ; {
		if p.stream.Buffer().Len() > 0 {
			msg, _, err := p.stream.ParseNext()
			if err == nil {
				return msg
			}
			if !errors.Is(err, io.ErrUnexpectedEOF) {
				p.t.Fatalf("parse: %v", err)
			}
		}
		n, err := p.Read(buf)
		if err != nil {
			p.t.Fatalf("receive: %v", err)
		}
		_, _ = p.stream.Write(buf[:n])
	}
}

// Response returns the final response to the last request. It skips other messages.
func (p *Phone) Response() *sip.Response {
	p.t.Helper()
	for {
		if res, ok := p.Next().(*sip.Response); ok && !res.IsProvisional() && (res.CSeq() == nil || int(res.CSeq().SeqNo) == p.seq) {
			return res
		}
	}
}

// Do is like Try, but the response must have a status.
func (p *Phone) Do(status int, method, body string, headers ...string) *sip.Response {
	p.t.Helper()
	res := p.Try(method, body, headers...)
	if res.StatusCode != status {
		p.t.Fatalf("%s: want status %d, got\n%s", method, status, res)
	}
	return res
}

// Try sends a request and returns its response. It acknowledges the response to an INVITE, and answers an offer in it.
func (p *Phone) Try(method, body string, headers ...string) *sip.Response {
	p.t.Helper()
	p.Send(p.Text(method, body, headers...))
	res := p.Response()
	if answer := ""; method == "INVITE" {
		if res.IsSuccess() {
			p.toTag, p.branch = ";tag="+res.To().Params.GetOr("tag", ""), rand.Text()
			if body == "" {
				answer = Offer("sendrecv")
			}
		}
		p.Send(p.Text("ACK", answer))
	}
	return res
}

// Call establishes the call, and returns the SDP answer.
func (p *Phone) Call(headers ...string) string {
	p.t.Helper()
	return string(p.Do(200, "INVITE", Offer("sendrecv"), headers...).Body())
}

// Press sends keys in INFO requests.
func (p *Phone) Press(keys string) {
	p.t.Helper()
	for _, key := range keys {
		p.Do(200, "INFO", "Signal="+string(key)+"\r\nDuration=100\r\n", "Content-Type: application/dtmf-relay")
	}
}

// Accept waits for a request with a method, and responds with status 200 and a body.
func (p *Phone) Accept(method, body string) *sip.Request {
	p.t.Helper()
	for {
		req, ok := p.Next().(*sip.Request)
		if !ok || req.IsAck() {
			continue
		}
		if string(req.Method) != method {
			p.t.Fatalf("want %s, got\n%s", method, req)
		}
		p.Send(sip.NewResponseFromRequest(req, 200, "OK", []byte(body)).String())
		return req
	}
}
