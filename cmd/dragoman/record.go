package main

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/habits"
)

// recorder is the command that records.
type recorder struct {
	server
	listen, out, dialect, title string
	hidden                      string // file for what the names of secrets stand for
	certificate, key            string
}

func recordCommand() *cobra.Command {
	var r recorder
	c := &cobra.Command{
		Use: "record", Short: "Stand between clients and a server and write a transcript", Args: cobra.NoArgs,
		Long: "Listens for clients, passes everything on to a server, the old one or a node of ours, and\n" +
			"writes what they say to each other as a transcript, step by step: the file is whole\n" +
			"however the recorder ends. Rooms, names and ids that clients make up are new in each\n" +
			"replay, ids of the server's are remembered, and secrets have names in their place:\n" +
			"look through the file all the same before you give it away.",
		Example: "  dragoman record --listen 127.0.0.1:9000 --upstream wss://old.example --dialect ahoy --out lock.jsonl\n" +
			"  dragoman record … --secrets lock.secrets   # keep what the names stand for, in a file of its own",
	}
	f := c.Flags()
	f.StringVar(&r.listen, "listen", "127.0.0.1:9000", "where clients connect")
	f.StringVar(&r.address, "upstream", "", "the server: http, https, ws or wss; tcp or tls for asn's plain TCP")
	f.StringVar(&r.out, "out", "", "file to write; it must not exist")
	f.StringVar(&r.dialect, "dialect", "", "the clients' dialect: "+strings.Join(habits.Names(), ", ")+"; with any other name, secrets may remain in the file")
	f.StringVar(&r.title, "title", "recorded", "what the file is about, for its header")
	f.StringVar(&r.hidden, "secrets", "", "file for the secrets, for replay --secrets; it must not exist. Without, they are written nowhere")
	f.StringVar(&r.certificate, "certificate", "", "certificate for clients that want TLS, in PEM")
	f.StringVar(&r.key, "key", "", "its key")
	r.flags(c)
	require(c, "upstream", "out", "dialect")
	c.RunE = func(c *cobra.Command, _ []string) error { return r.run(c) }
	return c
}

func create(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
}

func (r *recorder) run(c *cobra.Command) (err error) {
	world, err := r.world()
	if err != nil {
		return err
	}
	if transcript.IsTCP(world) && framer(r.dialect) == nil {
		return usageError{fmt.Errorf("--upstream %s: only asn has clients that come by plain TCP", r.address)}
	}
	l, err := r.listener(c)
	if err != nil {
		return err
	}
	defer l.Close()
	file, err := create(r.out)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	rec, err := transcript.RecordTo(file, r.dialect, r.title)
	if err != nil {
		return err
	}
	rec.Decode(codecs(r.dialect))
	if r.hidden != "" {
		kept, err := create(r.hidden)
		if err != nil {
			return err
		}
		defer kept.Close()
		rec.Reveal(func(name, value string) { _ = json.NewEncoder(kept).Encode(map[string]string{name: value}) }) // the transcript counts
	}
	troubles := r.troubles(c, rec)
	r.warnOfSecrets(c, 0)
	err = r.between(c, l, rec, world)
	r.warnOfSecrets(c, rec.Undecoded())
	if n := rec.Parts(); n > 0 {
		c.PrintErrf("%d parts of web pages were passed on and left out\n", n)
	}
	if n := troubles(); n > 0 {
		err = errors.Join(err, fmt.Errorf("the server was not reached %d times: what clients wanted then is not in %s", n, r.out))
	}
	return err
}

// warnOfSecrets warns if the file may contain secrets that the recorder could not find.
func (r *recorder) warnOfSecrets(c *cobra.Command, undecoded int) {
	if !slices.Contains(habits.Names(), r.dialect) {
		c.PrintErrf("WARNING: unknown dialect %q: %s may contain passwords, tokens and client addresses. Do not share it unchecked. Known dialects: %s\n",
			r.dialect, r.out, strings.Join(habits.Names(), ", "))
	}
	if undecoded > 0 {
		c.PrintErrf("WARNING: %d binary messages could not be decoded: %s may contain their secrets, in base64. Do not share it unchecked, and check --dialect\n",
			undecoded, r.out)
	}
}

// troubles prints what goes wrong between us and the server, and counts it.
func (r *recorder) troubles(c *cobra.Command, rec *transcript.Recording) func() int {
	var mu sync.Mutex
	n := 0
	rec.Trouble(func(err error) {
		mu.Lock()
		defer mu.Unlock()
		n++
		c.PrintErrln(visible(err.Error(), ""))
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
	pair, err := tls.LoadX509KeyPair(r.certificate, r.key)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS10}), nil //nolint:gosec // old clients are who it is for
}

// between runs the proxy until it is told to stop, or nothing can be written any more.
func (r *recorder) between(c *cobra.Command, l net.Listener, rec *transcript.Recording, world transcript.World) error {
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	c.PrintErrf("clients connect to %s, everything goes to %s; Ctrl-C ends the recording\n", l.Addr(), r.address)
	server := &http.Server{Handler: rec.Proxy(world), ReadHeaderTimeout: 10 * time.Second}
	served := make(chan error, 1)
	go func() {
		if transcript.IsTCP(world) {
			served <- rec.ProxyTCP(l, world, framer(r.dialect)) // ends when run closes the listener
			return
		}
		served <- server.Serve(l)
	}()
	var err error
	select {
	case err = <-served:
	case <-ctx.Done():
	case <-rec.Broken():
	}
	err = errors.Join(err, rec.Close(), server.Close())
	c.PrintErrf("%d steps in %s\n", rec.Steps(), r.out)
	return err
}
