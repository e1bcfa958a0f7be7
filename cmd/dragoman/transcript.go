package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/ber"
	"dragoman/e2e/transcript/lkproto"
)

// server is one that transcripts are recorded of or played against.
type server struct {
	address, authority, least string
	tcpAddress                string
	tcp                       transcript.World // nil: none
}

// flags adds how the server's certificate is checked.
func (s *server) flags(c *cobra.Command) {
	c.Flags().StringVar(&s.authority, "ca", "", "file with the certificates of the authority that the server's certificate is of, in PEM")
	c.Flags().StringVar(&s.least, "tls-min", "1.2", "oldest version of TLS to speak: 1.0, 1.1, 1.2 or 1.3")
}

// world returns the server as transcripts know it.
func (s *server) world() (transcript.World, error) {
	config := &tls.Config{} //nolint:gosec // the version follows
	versions := map[string]uint16{"1.0": tls.VersionTLS10, "1.1": tls.VersionTLS11, "1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}
	if config.MinVersion = versions[s.least]; config.MinVersion == 0 {
		return nil, usageError{fmt.Errorf("--tls-min %q is none of 1.0, 1.1, 1.2 and 1.3", s.least)}
	}
	if config.MinVersion < tls.VersionTLS12 { // old servers have old ciphers only
		for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
			config.CipherSuites = append(config.CipherSuites, suite.ID)
		}
	}
	if s.authority != "" {
		pem, err := os.ReadFile(s.authority)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usageError{fmt.Errorf("--ca %s: there is no certificate in it", s.authority)}
		}
	}
	w, err := transcript.RemoteTLS(s.address, config)
	if err != nil {
		return nil, usageError{err}
	}
	return w, nil
}

// reach fails when nobody listens at the address of a server.
func (s *server) reach(c *cobra.Command, w transcript.World) error {
	conn, err := w.Dial(c.Context())
	if err != nil {
		if _, ok := errors.AsType[*net.OpError](err); ok {
			return &ctl.Unreachable{Base: s.address, Err: err}
		}
		return fmt.Errorf("%s: %w", s.address, err)
	}
	return conn.Close()
}

// codecs are the encodings of a dialect's binary messages.
func codecs(dialect string) map[string]transcript.Codec {
	if dialect == "livekit" {
		return map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}}
	}
	return map[string]transcript.Codec{"ber": ber.New()}
}

// framer returns how a dialect delimits messages on plain TCP; nil if it has no such transport.
func framer(dialect string) dialects.Framer {
	if dialect == "asn" {
		return asn.Framer()
	}
	return nil
}

// tcpFlag adds the second address that transcripts with both kinds of clients need.
func (s *server) tcpFlag(c *cobra.Command) {
	c.Flags().StringVar(&s.tcpAddress, "tcp-target", "", "where asn clients by plain TCP go if --target is for the others: tcp://HOST:PORT or tls://HOST:PORT")
}

// reachTCP sets s.tcp if --tcp-target is given.
func (s *server) reachTCP(c *cobra.Command) (err error) {
	if s.tcpAddress == "" {
		return nil
	}
	port := server{address: s.tcpAddress, authority: s.authority, least: s.least}
	if s.tcp, err = port.world(); err != nil {
		return err
	}
	return port.reach(c, s.tcp)
}

// transcripts returns the files of the arguments; of a folder all that end in .jsonl.
func transcripts(args []string) (files []string, err error) {
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			files = append(files, arg)
			continue
		}
		before := len(files)
		err = filepath.WalkDir(arg, func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && filepath.Ext(name) == ".jsonl" {
				files = append(files, name)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if len(files) == before {
			return nil, fmt.Errorf("there is no transcript (*.jsonl) in %s", arg)
		}
	}
	return files, nil
}

// secrets reads what names in transcripts stand for: a file of JSON objects, as the recorder
// writes it, or one that a person has written.
func secrets(file string, set []string) (map[string]string, error) {
	values := map[string]string{}
	if file != "" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		for d := json.NewDecoder(f); ; {
			err := d.Decode(&values)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil { // which might quote a secret
				return nil, fmt.Errorf("%s is no file of JSON objects like {\"password1\":\"…\"}", file)
			}
		}
	}
	for _, s := range set {
		name, value, ok := strings.Cut(s, "=")
		if !ok {
			return nil, usageError{fmt.Errorf("--set %q is not like name=value", name)}
		}
		values[name] = value
	}
	return values, nil
}

// once is how long one transcript may take unless somebody says something else.
const once = 10 * time.Minute
