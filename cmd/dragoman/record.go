package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cluster/link"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
	"dragoman/dialects/transcript/record"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/replay"
)

// recorder implements "dragoman record".
type recorder struct {
	targetServer
	listen, out, dialect, title string
	secretsFile                 string // file for the values of redacted secrets
	certificate, key            string
	httpOnly, verbatimChat      bool
}

func recordCommand() *cobra.Command {
	var r recorder
	c := &cobra.Command{
		Use: "record", Short: "Record clients' signalling as a transcript, through a proxy", Args: cobra.NoArgs,
		Long: "Proxies clients to a server, either the old one or a Dragoman node, and writes their signalling\n" +
			"as a transcript. Each step is written immediately, so the file is valid however the recorder exits.\n" +
			"Rooms, names and IDs that clients choose are regenerated in each replay, the server's IDs are\n" +
			"captured, and secrets and chat texts are replaced by placeholders.\n" +
			"Every participant of the meeting must connect through the recorder, or the file cannot be replayed.\n" +
			"Review the file before you share it.",
		Example: "  dragoman record --listen 127.0.0.1:9000 --upstream wss://old.example --dialect ahoy --out lock.jsonl\n" +
			"  dragoman record … --secrets lock.secrets   # save the secrets in a separate file",
	}
	f := c.Flags()
	f.StringVar(&r.listen, "listen", "127.0.0.1:9000", "address on which to accept clients")
	f.StringVar(&r.address, "upstream", "", "URL of the server: http, https, ws or wss; tcp or tls for asn over plain TCP")
	f.StringVar(&r.out, "out", "", "transcript file to write; it must not exist")
	f.StringVar(&r.dialect, "dialect", "", "the clients' dialect: "+strings.Join(quirks.Names(), ", ")+"; with any other name, secrets and chat may remain in the file")
	f.StringVar(&r.title, "title", "recorded", "title for the transcript's header")
	f.StringVar(&r.secretsFile, "secrets", "", "save the secrets in this new file, for replay --secrets (default: discard them)")
	f.StringVar(&r.certificate, "certificate", "", "PEM certificate, to accept clients over TLS")
	f.StringVar(&r.key, "key", "", "PEM private key for --certificate")
	httpOnlyFlag(c, &r.httpOnly)
	verbatimChatFlag(c, &r.verbatimChat)
	r.addTLSFlags(c)
	requireFlags(c, "upstream", "out", "dialect")
	c.RunE = func(c *cobra.Command, _ []string) error { return r.run(c) }
	return c
}

// createPrivateFile creates a new file and its directory, which only the user can read.
func createPrivateFile(name string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
}

func (r *recorder) run(c *cobra.Command) (err error) {
	world, err := r.world()
	if err != nil {
		return err
	}
	if transport.IsTCP(world) && framer(r.dialect) == nil {
		return usageError{fmt.Errorf("--upstream %s: only asn supports plain TCP", r.address)}
	}
	l, err := r.listener(c)
	if err != nil {
		return err
	}
	defer l.Close()
	file, err := createPrivateFile(r.out)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	rec, err := record.ToFile(file, r.dialect, r.title)
	if err != nil {
		return err
	}
	rec.Decode(media.Codecs(r.dialect))
	if r.verbatimChat {
		rec.KeepChat()
	}
	if r.secretsFile != "" {
		kept, err := createPrivateFile(r.secretsFile)
		if err != nil {
			return errors.Join(err, os.Remove(r.out)) // the empty transcript would block the next attempt
		}
		defer kept.Close()
		rec.Reveal(func(name, value string) { _ = json.NewEncoder(kept).Encode(map[string]string{name: value}) }) // only errors in the transcript are fatal
	}
	troubles := r.countUpstreamErrors(c, rec)
	r.warnOfSecrets(c, 0)
	err = r.serveProxy(c, l, rec, world)
	r.warnOfSecrets(c, rec.Undecoded())
	if n := rec.Parts(); n > 0 {
		c.PrintErrf("%d requests for web page assets were proxied but not recorded\n", n)
	}
	if n := troubles(); n > 0 {
		err = errors.Join(err, fmt.Errorf("%d connections to the server failed: those requests are missing from %s", n, r.out))
	}
	err = errors.Join(err, r.checkReplayable(c, rec))
	if failed := r.nameVariables(rec); failed != nil {
		c.PrintErrln(escapeControl("warning: could not name the variables after the participants: "+failed.Error(), ""))
	}
	return err
}

// nameVariables rewrites the finished transcript. A participant's name may arrive long after its IDs were written.
func (r *recorder) nameVariables(rec *record.Transcriber) error {
	script, err := transcript.Load(r.out)
	if err != nil {
		return err
	}
	rec.NameVariables(script)
	return replaceFile(r.out, script.Write)
}

// checkReplayable reports why a finished transcript cannot be replayed. A transcript with outsiders is no error,
// because it can still be read.
func (r *recorder) checkReplayable(c *cobra.Command, rec *record.Transcriber) error {
	if rec.Steps() == 0 || !rec.HasSignalling() && !r.httpOnly {
		return noSignallingError(r.out)
	}
	n, err := rec.MarkOutsiders()
	if n > 0 {
		r.warnOfOutsiders(c, n)
	}
	return err
}

func (r *recorder) warnOfOutsiders(c *cobra.Command, n int) {
	c.PrintErrf("WARNING: %s cannot be replayed: %d of the meeting's participants did not connect through the recorder, "+
		"so their actions are missing. Use a new room, and connect every participant to %s\n", r.out, n, r.listen)
}

// outsiderDelay is how long a participant must be unknown to the recorder before the warning about it.
const outsiderDelay = 2 * time.Second

// awaitEnd waits until the transcript ends, and returns the proxy's error. Meanwhile it warns of the first outsider.
func (r *recorder) awaitEnd(ctx context.Context, c *cobra.Command, rec *record.Transcriber, served <-chan error) error {
	check := time.NewTicker(outsiderDelay / 2)
	defer check.Stop()
	for {
		select {
		case err := <-served:
			return err
		case <-ctx.Done():
			return nil
		case <-rec.Broken():
			return nil
		case <-check.C:
			if n := rec.Outsiders(outsiderDelay); n > 0 {
				r.warnOfOutsiders(c, n)
				check.Stop()
			}
		}
	}
}

// warnOfSecrets warns if the file may contain secrets that the recorder could not find.
func (r *recorder) warnOfSecrets(c *cobra.Command, undecoded int) {
	if !slices.Contains(quirks.Names(), r.dialect) {
		c.PrintErrf("WARNING: unknown dialect %q: %s may contain passwords, tokens, chat and client addresses. Do not share it unchecked. Known dialects: %s\n",
			r.dialect, r.out, strings.Join(quirks.Names(), ", "))
	}
	if undecoded > 0 {
		c.PrintErrf("WARNING: %d binary messages could not be decoded: %s may contain their secrets, in base64. Do not share it unchecked, and check --dialect\n",
			undecoded, r.out)
	}
}

// countUpstreamErrors prints errors in reaching the server, and returns a function that counts them.
func (r *recorder) countUpstreamErrors(c *cobra.Command, rec *record.Transcriber) func() int {
	var mu sync.Mutex
	n := 0
	rec.Trouble(func(err error) {
		mu.Lock()
		defer mu.Unlock()
		n++
		c.PrintErrln(escapeControl(err.Error(), ""))
	})
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		return n
	}
}

func (r *recorder) listener(c *cobra.Command) (net.Listener, error) {
	l, err := (&net.ListenConfig{}).Listen(c.Context(), "tcp", r.listen)
	if err != nil || r.certificate == "" {
		return l, err
	}
	pair, err := link.ReadPair(r.certificate, r.key)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS10}), nil // old clients need TLS 1.0
}

// serveProxy runs the proxy until a signal arrives or the transcript can no longer be written.
func (r *recorder) serveProxy(c *cobra.Command, l net.Listener, rec *record.Transcriber, world replay.World) error {
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	c.PrintErrf("recording: clients connect to %s and are proxied to %s; press Ctrl-C to stop\n", l.Addr(), r.address)
	server := &http.Server{Handler: rec.Proxy(world), ReadHeaderTimeout: 10 * time.Second}
	served := make(chan error, 1)
	go func() {
		if transport.IsTCP(world) {
			served <- rec.ProxyTCP(l, world, framer(r.dialect)) // ends when run closes the listener
			return
		}
		served <- server.Serve(l)
	}()
	err := errors.Join(r.awaitEnd(ctx, c, rec, served), rec.Close(), server.Close())
	c.PrintErrf("recorded %d steps in %s\n", rec.Steps(), r.out)
	return err
}
