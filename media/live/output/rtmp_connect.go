package output

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"net"
	"strings"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"

	"dragoman/bridge"
)

// connect opens a connection on which the destination has accepted the stream. Its errors have only our own texts, because
// those of the library and the destination may quote the key.
func connect(ctx context.Context, cfg RTMPConfig) (*rtmpConn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	d, query := cfg.Destination, ""
	for range 3 { // Adobe's authentication takes three connections
		socket, err := cfg.Policy.dial(ctx, d)
		if err != nil {
			return nil, err
		}
		stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
		conn, err := publish(socket, cfg, query)
		if stop() && err == nil {
			conn.startReading()
			return conn, nil
		}
		_ = socket.Close()
		if ctx.Err() != nil {
			return nil, bridge.Errorf(bridge.Unavailable, "%s did not respond within %v; check the port, and whether it needs rtmp:// or rtmps://", d.host, connectTimeout)
		}
		challenge, ok := errors.AsType[authChallenge](err)
		if !ok {
			return nil, err
		}
		if d.user == "" {
			return nil, bridge.Errorf(bridge.Forbidden, "%s requires a user and a password; write them as %s://USER:PASSWORD@HOST/", d.host, d.scheme)
		}
		if query = challenge.answer(d); query == "" {
			break
		}
	}
	return nil, bridge.Errorf(bridge.Forbidden, "%s refused the user or the password", d.host)
}

// publish runs the handshakes and the commands that precede the media. query is added to the application's name.
func publish(socket net.Conn, cfg RTMPConfig, query string) (*rtmpConn, error) {
	d := cfg.Destination
	stream := socket
	if d.scheme == "rtmps" {
		secured := tls.Client(socket, &tls.Config{ServerName: d.host, RootCAs: cfg.RootCAs, MinVersion: tls.VersionTLS12})
		if err := secured.Handshake(); err != nil {
			if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
				return nil, bridge.Errorf(bridge.Unavailable, "the certificate of %s is not trusted, has expired, or is for another host", d.host)
			}
			return nil, bridge.Errorf(bridge.Unavailable, "the TLS handshake with %s failed; check the port, or use rtmp://", d.host)
		}
		stream = secured
	}
	c := newRTMPConn(socket, stream, cfg)
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, _, err := handshake.DoClient(c.bytes, false, false); err != nil {
		return nil, bridge.Errorf(bridge.Unavailable, "the RTMP handshake with %s failed; check the port, and whether it needs rtmps://", d.host)
	}
	if ok, description := c.connectApplication(d, query); !ok {
		if strings.Contains(description, "authmod=adobe") {
			return nil, authChallenge(description)
		}
		return nil, bridge.Errorf(bridge.Forbidden, "%s refused the connection; check the path of the stream URL", d.host)
	}
	if !c.publishStream() {
		return nil, bridge.Errorf(bridge.Forbidden, "%s refused the stream; check the stream key, and that no other encoder uses it", d.host)
	}
	return c, nil
}

// connectApplication sends the connect command. After a refusal, it returns the destination's description.
func (c *rtmpConn) connectApplication(d Destination, query string) (ok bool, description string) {
	app := string(d.app)
	if query != "" && strings.Contains(app, "?") {
		app += "&" + query
	} else if query != "" {
		app += "?" + query
	}
	err := errors.Join(c.Write(&message.SetChunkSize{Value: chunkSize}), c.writeCommand(0, "connect", 1, amf0.Object{
		{Key: "app", Value: app},
		{Key: "type", Value: "nonprivate"},
		{Key: "flashVer", Value: "FMLE/3.0 (compatible; Dragoman)"}, // some servers accept only this prefix from a publisher
		{Key: "tcUrl", Value: d.scheme + "://" + d.authority + "/" + app},
	}))
	if err != nil {
		return false, ""
	}
	result := c.readResult(1)
	return result.Name == "_result", findInfo(result, "description")
}

func (c *rtmpConn) publishStream() bool {
	err := errors.Join(c.writeCommand(0, "releaseStream", 2, nil, c.key), c.writeCommand(0, "FCPublish", 3, nil, c.key),
		c.writeCommand(0, "createStream", 4, nil))
	if err != nil {
		return false
	}
	// The library's writer can only use the first stream of a connection.
	if r := c.readResult(4); r.Name != "_result" || len(r.Arguments) < 2 || r.Arguments[1] != any(float64(1)) {
		return false
	}
	if c.writeCommand(firstStream, "publish", 5, nil, c.key, "live") != nil {
		return false
	}
	for {
		switch r := c.readCommand(); {
		case r.Name == "", r.Name == "_error" && r.CommandID == 5, r.Name == "onStatus" && findInfo(r, "level") == "error":
			return false
		case r.Name == "onStatus" && findInfo(r, "code") == "NetStream.Publish.Start":
			return true
		}
	}
}

// readCommand returns the next command, or one without a name if the connection has failed.
func (c *rtmpConn) readCommand() *message.CommandAMF0 {
	for {
		m, err := c.Read()
		if err != nil {
			return new(message.CommandAMF0)
		}
		if command, ok := m.(*message.CommandAMF0); ok {
			return command
		}
	}
}

func (c *rtmpConn) readResult(id int) *message.CommandAMF0 {
	for {
		if r := c.readCommand(); r.Name == "" || r.CommandID == id && (r.Name == "_result" || r.Name == "_error") {
			return r
		}
	}
}

// findInfo returns a field of a response's information object.
func findInfo(r *message.CommandAMF0, key string) (value string) {
	if len(r.Arguments) < 2 {
		return ""
	}
	switch info := r.Arguments[1].(type) {
	case amf0.Object:
		value, _ = info.GetString(key)
	case amf0.ECMAArray:
		value, _ = amf0.Object(info).GetString(key)
	}
	return value
}

// authChallenge is the description of a refusal that asks for Adobe's authentication, which Wowza and some CDNs use.
type authChallenge string

func (authChallenge) Error() string { return "authentication required" }

// answer returns the query for the next connection, or "" if the credentials were refused.
func (c authChallenge) answer(d Destination) string {
	query := "authmod=adobe&user=" + string(d.user)
	_, parameters, ok := strings.Cut(string(c), "?reason=")
	if !ok {
		return query
	}
	if !strings.HasPrefix(parameters, "needauth") {
		return ""
	}
	values := map[string]string{}
	for parameter := range strings.SplitSeq(parameters, "&") { // not percent-encoded
		name, value, _ := strings.Cut(parameter, "=")
		values[name] = value
	}
	hash := func(s string) string {
		sum := md5.Sum([]byte(s))
		return base64.StdEncoding.EncodeToString(sum[:])
	}
	nonce := rand.Text()[:8]
	response := hash(hash(string(d.user)+values["salt"]+string(d.password)) + cmp.Or(values["opaque"], values["challenge"]) + nonce)
	query += "&challenge=" + nonce + "&response=" + response
	if values["opaque"] != "" {
		query += "&opaque=" + values["opaque"]
	}
	return query
}
