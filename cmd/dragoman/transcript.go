package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/transport"
	"dragoman/e2e/transcript/media"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

// targetServer is a server from which transcripts are recorded, or against which they are replayed.
type targetServer struct {
	address, caFile, minTLS string
	tcpAddress              string
	tcp                     replay.World   // nil without --tcp-target
	targets                 []string       // the values of --target
	nodes                   []replay.World // the targets before the last one, which is address
}

// targetFlag adds --target.
func (s *targetServer) targetFlag(c *cobra.Command, usage string) {
	c.Flags().StringArrayVar(&s.targets, "target", nil, usage+"; repeat it to spread the clients of a meeting over the nodes of a cluster")
}

// readTargets sets address and nodes.
func (s *targetServer) readTargets() error {
	for _, s.address = range s.targets {
		w, err := s.world()
		if err != nil {
			return err
		}
		s.nodes = append(s.nodes, w)
	}
	s.nodes = s.nodes[:len(s.nodes)-1]
	return nil
}

// reachNodes returns Options.Nodes for a script. Only a meeting uses more than the last target.
func (s *targetServer) reachNodes(c *cobra.Command, script *transcript.Script) ([]replay.World, error) {
	if script.Dialect != transcript.Meeting {
		return nil, nil
	}
	return s.reachAllNodes(c)
}

func (s *targetServer) reachAllNodes(c *cobra.Command) ([]replay.World, error) {
	for i, w := range s.nodes {
		if err := (&targetServer{address: s.targets[i]}).checkReachable(c, w); err != nil {
			return nil, err
		}
	}
	return s.nodes, nil
}

// addTLSFlags adds the flags for the TLS connection to the server.
func (s *targetServer) addTLSFlags(c *cobra.Command) {
	c.Flags().StringVar(&s.caFile, "ca", "", "PEM file with the CA certificates that verify the server")
	c.Flags().StringVar(&s.minTLS, "tls-min", "1.2", "minimum TLS version: 1.0, 1.1, 1.2 or 1.3")
}

// world returns the server as a replay.World.
func (s *targetServer) world() (replay.World, error) {
	config := &tls.Config{}
	versions := map[string]uint16{"1.0": tls.VersionTLS10, "1.1": tls.VersionTLS11, "1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}
	if config.MinVersion = versions[s.minTLS]; config.MinVersion == 0 {
		return nil, usageError{fmt.Errorf("invalid --tls-min %q: expected 1.0, 1.1, 1.2 or 1.3", s.minTLS)}
	}
	if config.MinVersion < tls.VersionTLS12 { // old servers support only old cipher suites
		for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
			config.CipherSuites = append(config.CipherSuites, suite.ID)
		}
	}
	if s.caFile != "" {
		pem, err := textfile.ReadBytes(s.caFile, textfile.MaxSize)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usageError{fmt.Errorf("--ca %s: the file contains no PEM certificate", s.caFile)}
		}
	}
	w, err := transport.RemoteTLS(s.address, config)
	if err != nil {
		return nil, usageError{err}
	}
	return w, nil
}

// targetError is a failed connection to a targetServer, to which advice on the admin API does not apply.
type targetError struct{ error }

func (e targetError) Unwrap() error { return e.error }

// checkReachable returns an error if the server does not accept a connection.
func (s *targetServer) checkReachable(c *cobra.Command, w replay.World) error {
	conn, err := w.Dial(c.Context())
	if err != nil {
		if _, ok := errors.AsType[*net.OpError](err); ok {
			return targetError{&ctl.Unreachable{Base: s.address, Err: err}}
		}
		return fmt.Errorf("%s: %w", s.address, err)
	}
	return conn.Close()
}

// framer returns how a dialect delimits messages on plain TCP; nil if it has no such transport.
func framer(dialect string) dialects.Framer {
	if dialect == "asn" {
		return asn.Framer()
	}
	return nil
}

// tcpFlag adds the second address that transcripts with both kinds of clients need.
func (s *targetServer) tcpFlag(c *cobra.Command) {
	c.Flags().StringVar(&s.tcpAddress, "tcp-target", "", "address for asn clients that use plain TCP, if --target serves the others: tcp://HOST:PORT or tls://HOST:PORT")
}

// reachTCP sets s.tcp if --tcp-target is given.
func (s *targetServer) reachTCP(c *cobra.Command) (err error) {
	if s.tcpAddress == "" {
		return nil
	}
	port := targetServer{address: s.tcpAddress, caFile: s.caFile, minTLS: s.minTLS}
	if s.tcp, err = port.world(); err != nil {
		return err
	}
	return port.checkReachable(c, s.tcp)
}

// playOptions holds the flags that learn and replay share.
type playOptions struct {
	httpOnly bool
	keyFile  string
	accept   string
	sign     func(claims map[string]any) (string, error) // nil without an API key

	createRoom bool
	node       *adminTarget
}

// options returns the options for a script, or an error that lists the needs of a meeting which the flags do not meet.
func (p *playOptions) options(c *cobra.Command, s *targetServer, script *transcript.Script, values map[string]string) (o replay.Options, err error) {
	o = replay.Options{Values: values, TCP: s.tcp, Sign: p.sign}
	if p.createRoom {
		if o.Admin, err = p.node.client(); err != nil {
			return o, err
		}
	}
	if err := replay.CheckNeeds(script, o); err != nil {
		return o, err
	}
	o.Nodes, err = s.reachNodes(c, script)
	return o, err
}

func (p *playOptions) addPlayFlags(c *cobra.Command) {
	httpOnlyFlag(c, &p.httpOnly)
	c.Flags().BoolVar(&p.createRoom, "create-room", false, "create a temporary room for a meeting, with its settings, passwords and links, through the admin API at --url or as its host")
	p.node = nodeFlags(c)
	c.Flags().StringVar(&p.accept, "accept", "", "file of accepted differences, one JSON object each, with dialect, frame, path, kind and a required reason")
	c.Flags().StringVar(&p.keyFile, "livekit-key-file", "", "file with the line \"KEY: SECRET\", to sign LiveKit tokens (default: $LIVEKIT_API_KEY and $LIVEKIT_API_SECRET)")
}

func httpOnlyFlag(c *cobra.Command, value *bool) {
	c.Flags().BoolVar(value, "http-only", false, "accept a transcript that has HTTP requests but no signalling")
}

// accepted reads the file of --accept.
func (p *playOptions) accepted() ([]report.Accepted, error) {
	if p.accept == "" {
		return nil, nil
	}
	text, err := textfile.Read(p.accept)
	if err != nil {
		return nil, err
	}
	all, err := report.ReadAccepted(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.accept, err)
	}
	return all, nil
}

// loadKey reads the API key that signs LiveKit's access tokens, if there is one.
func (p *playOptions) loadKey() error {
	key, secret := os.Getenv("LIVEKIT_API_KEY"), os.Getenv("LIVEKIT_API_SECRET")
	if p.keyFile != "" {
		data, err := textfile.ReadBytes(p.keyFile, textfile.MaxSize)
		if err != nil {
			return err
		}
		keys, err := config.ParseKeyFile(data)
		if err != nil {
			return usageError{fmt.Errorf("--livekit-key-file %s is invalid: %w", p.keyFile, err)}
		}
		key = slices.Min(slices.Collect(maps.Keys(keys)))
		secret = keys[key]
	}
	if key != "" && secret != "" {
		p.sign = media.LiveKitSigner(key, secret)
	}
	return nil
}

// noSignallingError explains a transcript whose clients have not sent their signalling through the recorder.
func noSignallingError(name string) error {
	return fmt.Errorf("%s has no signalling: no client exchanged a message with the server through the recorder. "+
		"Check that clients open their WebSocket at the recorder's address, or pass --http-only to accept a transcript of HTTP requests", name)
}

// hasOnlyRefusals reports whether a script has signalling, and all of it is refused connections.
func hasOnlyRefusals(script *transcript.Script) bool {
	isSignalling := func(s transcript.Step) bool { return transcript.IsSignalling(script.Dialect, &s) }
	isMessage := func(s transcript.Step) bool { return s.Do != "dial" && isSignalling(s) }
	return slices.ContainsFunc(script.Steps, isSignalling) && !slices.ContainsFunc(script.Steps, isMessage)
}

// load reads a transcript, and rejects it if playing it would prove nothing or needs a missing API key.
func (p *playOptions) load(c *cobra.Command, name string, values map[string]string) (*transcript.Script, error) {
	script, err := transcript.Load(name)
	if err != nil || script.Dialect == transcript.Meeting { // see options
		return script, err
	}
	return script, p.checkScript(c, name, script, values)
}

func (p *playOptions) checkScript(c *cobra.Command, name string, script *transcript.Script, values map[string]string) error {
	recorded, signalling := false, false
	for i := range script.Steps {
		s := &script.Steps[i]
		recorded, signalling = recorded || s.T != 0, signalling || transcript.IsSignalling(script.Dialect, s)
		if s.Do == "token" && p.sign == nil && values[s.As] == "" {
			return usageError{fmt.Errorf("%s: %w: pass --livekit-key-file, or set LIVEKIT_API_KEY and LIVEKIT_API_SECRET", name, replay.ErrNoSigner)}
		}
	}
	lacksSignalling := recorded && !signalling && !p.httpOnly
	if len(script.Steps) == 0 || lacksSignalling {
		return noSignallingError(name)
	}
	if recorded && hasOnlyRefusals(script) {
		c.PrintErrf("warning: %s has only refused connections, so it tests no meeting; check record's --upstream\n", name)
	}
	return nil
}

// printProgress prints a transcript's progress to the standard error.
func printProgress(c *cobra.Command, name, text string) {
	c.PrintErrln(escapeControl(name+": "+text, ""))
}

// transcriptFiles expands the arguments: a directory stands for all *.jsonl files under it.
func transcriptFiles(args []string) (files []string, err error) {
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			files = append(files, arg)
			continue
		}
		found, err := findTranscripts(arg, map[string]bool{})
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("no transcript (*.jsonl) found in %s", arg)
		}
		files = append(files, found...)
	}
	return files, nil
}

// readVariables returns the values of transcript variables, from a file of JSON objects (as "record --secrets"
// writes it) and from name=value pairs.
func readVariables(file string, set []string) (map[string]string, error) {
	values := map[string]string{}
	if file != "" {
		text, err := textfile.Read(file)
		if err != nil {
			return nil, err
		}
		for d := json.NewDecoder(strings.NewReader(text)); ; {
			err := d.Decode(&values)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil || values == nil { // the decoder's error might quote a secret
				return nil, fmt.Errorf("%s is invalid: expected JSON objects like {\"password1\":\"…\"}", file)
			}
		}
	}
	for _, s := range set {
		name, value, ok := strings.Cut(s, "=")
		if !ok {
			name, _, _ = strings.Cut(name, ":") // a password may follow
			return nil, usageError{fmt.Errorf("invalid --set %q: expected name=value", name)}
		}
		values[name] = value
	}
	return values, nil
}

// defaultReplayTimeout is the default timeout for one transcript.
const defaultReplayTimeout = 10 * time.Minute
