// Package doctor checks whether a node with a given configuration works on this host. Each check has its own file.
package doctor

import (
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
)

// A Finding is one result of a check.
type Finding struct {
	What   string `json:"what"`
	Grade  string `json:"grade"` // ok, warn, fail
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`
}

// checks returns the checks in the order in which they run. checkNode is early, because others use its result.
func checks() []func(context.Context, *checkup) []Finding {
	return []func(context.Context, *checkup) []Finding{
		checkUser, checkNode, checkPending, checkPorts, checkAddresses, checkCertificate, checkClients, checkReadable, checkSecrets, checkSandbox,
		checkProxy, checkClock, checkSystem, checkStop, checkData, checkDisk, checkStore, checkUserFiles,
		checkDependencies, checkCluster, checkLiveKit, checkLogins, checkLiveKitKeys, checkMeetings, checkMail,
	}
}

// Run runs all checks and returns their findings in order. An error means that the configuration is invalid.
func Run(ctx context.Context, loaded *config.Loaded) ([]Finding, error) {
	raw, err := serve.RawListeners(loaded.Config)
	if err != nil {
		return nil, loaded.Explain(err)
	}
	_, err = os.Stat("/run/systemd/system")
	p := &checkup{
		cfg: loaded.Config, raw: raw, now: time.Now(), systemd: err == nil,
		files: loaded.Files(), inlineSecret: loaded.HasInlineSecret(), kernel: "/proc/sys", notifies: unitNotifies("/"),
		unit: readUnit("/", loaded.Files()[""]),
	}
	found := []Finding{{"configuration", "ok", "is valid", ""}}
	for _, check := range checks() {
		found = append(found, check(ctx, p)...)
		p.failed = slices.ContainsFunc(found, func(f Finding) bool { return f.Grade == "fail" })
	}
	return found, nil
}

// checkup is the input of the checks.
type checkup struct {
	cfg          config.Config
	raw          map[string]string // plain TCP listen addresses, by key
	running      bool              // a node with this configuration is running
	now          time.Time
	systemd      bool                                                     // the host runs systemd
	notifies     bool                                                     // the node's unit has Type=notify
	admin        string                                                   // base URL of the admin listener
	files        map[string]string                                        // files that the configuration refers to, by key; "" is the configuration file
	inlineSecret bool                                                     // the configuration file contains a secret
	kernel       string                                                   // directory of the kernel's settings, normally /proc/sys
	unit         unit                                                     // the systemd unit that runs this configuration; nil if there is none
	failed       bool                                                     // an earlier check has failed
	lookup       func(ctx context.Context, host string) ([]string, error) // nil selects the system's resolver
	roots        *x509.CertPool                                           // nil selects the system's CAs
}

// publicEndpoints describes how clients reach the shared listener.
func (p *checkup) publicEndpoints() dialects.PublicEndpoints {
	o := dialects.PublicEndpoints{TLS: p.cfg.TLS.Mode != "off", Bound: func() (shared, own string) { return p.cfg.HTTP.Listen, "" }}
	if u, err := url.Parse(p.cfg.HTTP.PublicURL); err == nil && u.Host != "" {
		o.Public = u
	}
	return o
}

// dialectEnabled reports whether a dialect is enabled.
func (p *checkup) dialectEnabled(dialect string) bool {
	return slices.ContainsFunc(p.cfg.Dialects, func(d config.Dialect) bool { return d.Name == dialect && d.Enabled })
}

// errorCause returns the text of the error that a bridge.Error wraps, rather than its message for clients.
func errorCause(err error) string {
	if e, ok := errors.AsType[*bridge.Error](err); ok && e.Err != nil {
		return e.Err.Error()
	}
	return err.Error()
}

// request sends a request without a body, through the environment's HTTP proxy. The response's body is closed.
func request(ctx context.Context, method, to string) (http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, http.NoBody)
	if err != nil {
		return http.Response{}, err
	}
	answer, err := (&http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return http.Response{}, err
	}
	answer.Body.Close()
	return *answer, nil
}
