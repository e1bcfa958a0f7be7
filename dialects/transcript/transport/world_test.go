package transport

import "testing"

func TestRemoteAddress(t *testing.T) {
	for address, want := range map[string]string{
		"ws://a": "a:80", "wss://a/x": "a:443", "http://[::1]:8": "[::1]:8", "https://a:1": "a:1",
	} {
		w, err := Remote(address)
		if err != nil {
			t.Fatal(err)
		}
		if got := w.(*remote).address; got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
	for _, address := range []string{"", "a:80", "ftp://a", "ws://", ":"} {
		if _, err := Remote(address); err == nil {
			t.Errorf("invalid address %q was accepted", address)
		}
	}
}
