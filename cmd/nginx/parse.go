package nginx

import (
	"fmt"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	fileHeader = regexp.MustCompile(`(?m)^# configuration file (.+):\n`)
	// token matches a comment, a delimiter, a quoted string or a word.
	token = regexp.MustCompile(`(?s)#[^\n]*|[;{}]|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(?:\\.|\$\{|[^\s;{])+`)
)

type file struct {
	name, text string
	open       bool // it is being parsed

	isSample, setsLog bool // it forwards to Dragoman as the samples do; it has an access_log that is not "combined"
}

// parser follows the includes of a dump, because only they show in which block a file's directives are.
type parser struct {
	files  []*file // the main file is first
	blocks []string
	config Config
}

// parseDump parses the output of "nginx -T".
func parseDump(dump string) *Config {
	var p parser
	texts := fileHeader.Split(dump, -1)
	for i, header := range fileHeader.FindAllStringSubmatch(dump, -1) {
		p.files = append(p.files, &file{name: header[1], text: texts[i+1]})
	}
	if len(p.files) > 0 {
		p.parseFile(p.files[0])
	}
	for _, f := range p.files {
		if f.isSample && !f.setsLog {
			p.config.LogsURLs = append(p.config.LogsURLs, f.name)
		}
	}
	return &p.config
}

func (p *parser) parseFile(f *file) {
	f.open = true
	defer func() { f.open = false }()
	var words []string
	line, start := 1, 0 // of the directive
	for _, at := range token.FindAllStringIndex(f.text, -1) {
		switch text := f.text[at[0]:at[1]]; text[0] {
		case '#':
		case '{':
			p.blocks, words = append(p.blocks, strings.Join(words, " ")), nil
		case '}':
			p.blocks, words = p.blocks[:max(len(p.blocks)-1, 0)], nil
		case ';':
			if len(words) > 1 {
				f.noteDirective(words)
				p.apply(words[0], words[1:], fmt.Sprint(f.name, ":", line))
			}
			words = nil
		default:
			if words == nil {
				line, start = line+strings.Count(f.text[start:at[0]], "\n"), at[0]
			}
			words = append(words, strings.Trim(text, `"'`))
		}
	}
}

func (f *file) noteDirective(words []string) {
	f.isSample = f.isSample || words[0] == "proxy_set_header" && slices.Contains(words, "$dragoman_connection")
	hasOwnFormat := len(words) > 2 && words[2] != "combined"
	f.setsLog = f.setsLog || words[0] == "access_log" && (words[1] == "off" || hasOwnFormat)
}

func (p *parser) apply(name string, args []string, place string) {
	switch {
	case name == "include":
		p.include(args[0])
	case name == "load_module" && path.Base(args[0]) == "ngx_stream_module.so":
		p.config.HasStream = true
	case name == "proxy_pass" && args[0] == "$dragoman_route":
		p.config.Shares = true
	case name == "listen" && len(p.blocks) == 2 && p.blocks[1] == "server":
		if !slices.Contains(args, "quic") && !slices.Contains(args, "udp") {
			host, port := splitAddress(args[0])
			p.config.Listeners = append(p.config.Listeners, Listener{Place: place, Block: p.blocks[0], Host: host, Port: port})
		}
	}
}

func (p *parser) include(pattern string) {
	if !path.IsAbs(pattern) {
		pattern = path.Join(path.Dir(p.files[0].name), pattern)
	}
	for _, f := range p.files {
		if matches, _ := path.Match(path.Clean(pattern), path.Clean(f.name)); matches && !f.open { // an invalid pattern matches nothing
			p.parseFile(f)
		}
	}
}

// splitAddress parses the address of a listen directive, in which the host or the port may be missing.
func splitAddress(address string) (host, port string) {
	if strings.Trim(address, "0123456789") == "" {
		address = "*:" + address
	}
	host, port, err := net.SplitHostPort(strings.Replace(address, "*", "0.0.0.0", 1))
	if err != nil {
		return strings.Trim(address, "[]"), "80"
	}
	return host, port
}
