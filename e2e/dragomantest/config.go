package dragomantest

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"dragoman/config"
	"dragoman/e2e/node"
)

const freePort = "127.0.0.1:0"

// loadConfig returns the configuration of a test node.
func loadConfig(t testing.TB, o Options) (config.Config, error) {
	cfg, err := readConfig(t, o)
	if err != nil {
		return cfg, err
	}
	isolateNetwork(&cfg)
	if !o.ContactServices {
		isolateServices(t, &cfg)
	}
	cfg.DataDir, cfg.Store, cfg.Recorder.S3 = "", config.Store{Temporary: true}, config.Development().Recorder.S3
	for _, dir := range []*string{&cfg.Recorder.Dir, &cfg.Transcripts.Dir} {
		if *dir != "" {
			*dir = t.TempDir()
		}
	}
	return cfg, nil
}

func readConfig(t testing.TB, o Options) (config.Config, error) {
	switch {
	case o.Config != "" && o.ConfigFile != "":
		return config.Config{}, errors.New("both Config and ConfigFile are set: remove one of them")
	case o.Config != "":
		o.ConfigFile = filepath.Join(t.TempDir(), "dragoman.yaml")
		if err := os.WriteFile(o.ConfigFile, []byte(o.Config), 0o600); err != nil {
			return config.Config{}, err
		}
	}
	return node.LoadConfig(o.ConfigFile)
}

// isolateNetwork leaves only listeners on free ports of loopback. Without Insecure, the node refuses to start with any
// other listener that is not on loopback.
func isolateNetwork(c *config.Config) {
	dev := config.Development()
	c.Insecure = false
	c.HTTP.Listen, c.HTTP.PublicURL, c.HTTP.AllowFrom = freePort, "", nil
	c.HTTP.TrustedProxies, c.HTTP.ProxyProtocol, c.HTTP.MediaPort, c.HTTP.ReturnTo = nil, false, 0, ""
	c.Admin = config.Admin{Listen: freePort}
	c.Media.UDP, c.Media.TCP, c.Media.Advertise, c.Media.TURN = freePort, freePort, nil, dev.Media.TURN
	c.TLS, c.SIP, c.Cluster, c.Load.NodeURL = dev.TLS, dev.SIP, dev.Cluster, ""
	for i := range c.Dialects {
		d := &c.Dialects[i]
		d.Listen = ""
		if d.Name == string(ASN) {
			d.Settings["raw_listen"] = freePort // for transcripts with plain TCP clients
		}
	}
}

// isolateServices keeps the node from contacting the servers that its configuration names. It replaces a login service by
// one that refuses everyone, because a node in development mode that has none accepts everyone.
func isolateServices(t testing.TB, c *config.Config) {
	dev := config.Development()
	c.Webhooks, c.Mail, c.Traces, c.LiveKit = nil, dev.Mail, dev.Traces, nil
	for i := range c.Rooms {
		c.Rooms[i].Home = ""
	}
	if c.OIDC.Issuer != "" {
		c.OIDC.Issuer = startRefusingService(t)
	}
	for _, d := range c.Dialects {
		delete(d.Settings, "webhooks")
		if callback, _ := d.Settings["callback"].(string); callback != "" {
			d.Settings["callback"] = startRefusingService(t)
		}
	}
}

// startRefusingService returns the URL of a server that refuses all requests until the test ends.
func startRefusingService(t testing.TB) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(s.Close)
	return s.URL
}
