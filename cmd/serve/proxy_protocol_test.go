package serve

import (
	"net"
	"strings"
	"testing"
)

// TestProxyProtocol checks that a PROXY header is accepted only from a trusted proxy.
func TestProxyProtocol(t *testing.T) {
	for trusted, says := range map[string]string{"127.0.0.1": `"remote":"192.0.2.7"`, "127.0.0.9": "400 Bad Request"} {
		c := free()
		c.HTTP.ProxyProtocol, c.HTTP.TrustedProxies = true, []string{trusted}
		conn, err := net.Dial("tcp", start(t, c).Ports().HTTP)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := conn.Write([]byte("PROXY TCP4 192.0.2.7 127.0.0.1 4000 443\r\nGET " + WhoamiPath + " HTTP/1.0\r\nHost: x\r\n\r\n")); err != nil {
			t.Fatal(err)
		}
		var answer strings.Builder
		buf := make([]byte, 4096)
		for n, err := conn.Read(buf); ; n, err = conn.Read(buf) {
			answer.Write(buf[:n])
			if err != nil {
				break
			}
		}
		if !strings.Contains(answer.String(), says) {
			t.Errorf("trusted %s: no %s in %s", trusted, says, &answer)
		}
	}
}
