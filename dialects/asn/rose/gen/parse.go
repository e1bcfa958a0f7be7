package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A typ is a named or anonymous type of the modules.
type typ struct {
	name   string
	doc    []string
	kind   string // SEQUENCE, CHOICE, LIST, ENUMERATED, REF (an alias) or a basic type
	of     string // the element type of a LIST, or the target of a REF
	fields []member

	// Set by adapter, for the vendor's module.
	wire    string          // the name in "_type", if it differs
	numbers map[int64]int64 // the wire number of each value of an ENUMERATED, if any differs
}

// member is a field of a SEQUENCE, an alternative of a CHOICE, or a value of an
// ENUMERATED.
type member struct {
	name     string
	doc      []string
	tag      int // -1 if it has no context tag
	explicit bool
	of       string // name of its type
	optional bool
	value    int64

	// Set by adapter, for the vendor's module.
	wire   *member // the name, tag and optionality on the wire; nil: as above
	wireID byte    // the universal tag on the wire, if INTEGER and ENUMERATED are exchanged
	absent bool    // the member exists only in Go
}

// onWire returns the member as it is encoded.
func (f member) onWire() member {
	if f.wire != nil {
		return *f.wire
	}
	return f
}

// operation is an OPERATION. Without a result it is an event.
type operation struct {
	name, argument, result string
	id                     int64
	wire                   string // the vendor's name, if it differs
}

// errorType is the type of every operation's error.
const errorType = "AsnRequestError"

// module holds the definitions of all files.
type module struct {
	types      []*typ
	byName     map[string]*typ
	operations []operation
}

// tokens matches the subset of ASN.1 tokens that the modules use. Comments are kept for documentation.
var tokens = regexp.MustCompile(`--[^\n]*|::=|\.\.\.|[{}\[\](),]|[A-Za-z0-9_-]+|\S`)

// parser reads one file.
type parser struct {
	m        *module
	all      []string
	explicit bool // tags are explicit by default
	doc      []string
}

func newModule() *module { return &module{byName: map[string]*typ{}} }

// parse adds the definitions of one file.
func (m *module) parse(text string) error {
	return (&parser{m: m, all: tokens.FindAllString(text, -1), explicit: true}).file()
}

func (m *module) add(t *typ) {
	m.types = append(m.types, t)
	m.byName[t.name] = t
}

// resolve follows type aliases. A name without a definition is returned as the kind.
func (m *module) resolve(name string) (*typ, error) {
	for range 10 {
		t := m.byName[name]
		switch {
		case t == nil:
			return &typ{kind: name}, nil
		case t.kind == "REF":
			name = t.of
		default:
			return t, nil
		}
	}
	return nil, fmt.Errorf("%s refers to itself", name)
}

// peek returns the next token, and collects the comments before it.
func (p *parser) peek() string {
	for len(p.all) > 0 && strings.HasPrefix(p.all[0], "--") {
		p.doc = append(p.doc, strings.TrimSpace(strings.TrimPrefix(p.all[0], "--")))
		p.all = p.all[1:]
	}
	if len(p.all) == 0 {
		return ""
	}
	return p.all[0]
}

func (p *parser) next() string {
	t := p.peek()
	if t != "" {
		p.all = p.all[1:]
	}
	return t
}

// comments returns the comments since the last call. Lines up to a ruler (====) are dropped, because they do not
// describe the next definition.
func (p *parser) comments() []string {
	doc := p.doc
	p.doc = nil
	for i, line := range doc {
		if strings.HasPrefix(line, "===") {
			return (&parser{doc: doc[i+1:]}).comments()
		}
	}
	return doc
}

func (p *parser) expect(want ...string) error {
	for _, w := range want {
		if got := p.next(); got != w {
			return fmt.Errorf("want %q, got %q before %q", w, got, strings.Join(p.all[:min(8, len(p.all))], " "))
		}
	}
	return nil
}

// take consumes the next token if it equals want.
func (p *parser) take(want string) bool {
	if p.peek() != want {
		return false
	}
	p.next()
	return true
}

// skipTo consumes all tokens up to and including end.
func (p *parser) skipTo(end string) {
	for t := p.next(); t != end && t != ""; t = p.next() {
	}
}

// file reads a module: its header, imports and definitions.
func (p *parser) file() error {
	for t := p.next(); t != "BEGIN"; t = p.next() {
		switch t {
		case "":
			return fmt.Errorf("missing BEGIN")
		case "IMPLICIT":
			p.explicit = false
		case "AUTOMATIC":
			return fmt.Errorf("AUTOMATIC TAGS are not supported")
		}
	}
	for _, list := range []string{"EXPORTS", "IMPORTS"} {
		if p.take(list) {
			p.skipTo(";")
		}
	}
	p.comments()
	for !p.take("END") {
		name := p.next()
		if name == ";" { // the vendor's compiler tolerates it between definitions
			continue
		}
		if name == "" {
			return fmt.Errorf("missing END")
		}
		if err := p.definition(name, p.comments()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (p *parser) definition(name string, doc []string) error {
	if p.take("OPERATION") {
		return p.operation(name)
	}
	if p.take("OBJECT") { // an OBJECT IDENTIFIER value
		p.skipTo("}")
		return nil
	}
	if err := p.expect("::="); err != nil {
		return err
	}
	t := &typ{name: name, doc: doc}
	if p.m.byName[name] != nil {
		return fmt.Errorf("defined twice")
	}
	p.m.add(t)
	return p.body(t)
}

// body reads a type.
func (p *parser) body(t *typ) error {
	switch t.kind = p.next(); t.kind {
	case "SEQUENCE":
		if p.take("OF") {
			t.kind = "LIST"
			var err error
			t.of, err = p.reference()
			return err
		}
		return p.members(t)
	case "CHOICE", "ENUMERATED":
		return p.members(t)
	case "OCTET":
		t.kind = "OCTETS"
		return p.expect("STRING")
	case "BOOLEAN", "INTEGER", "UTF8String", "REAL", "NULL", "ANY":
		return nil
	}
	t.kind, t.of = "REF", t.kind
	return nil
}

// reference reads a type name. Anonymous constructed types are not supported.
func (p *parser) reference() (string, error) {
	switch t := p.peek(); t {
	case "OCTET":
		p.next()
		return "OCTETS", p.expect("STRING")
	case "SEQUENCE", "CHOICE", "ENUMERATED":
		return "", fmt.Errorf("a %s without a name is not supported", t)
	}
	return p.next(), nil
}

func (p *parser) members(t *typ) error {
	if err := p.expect("{"); err != nil {
		return err
	}
	for !p.take("}") {
		if p.take("...") || p.take(",") {
			continue
		}
		name := p.next()
		if name == "" {
			return fmt.Errorf("missing }")
		}
		f := member{name: name, doc: p.comments(), tag: -1, explicit: p.explicit}
		if err := p.member(t, &f); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		t.fields = append(t.fields, f)
	}
	return nil
}

func (p *parser) member(t *typ, f *member) (err error) {
	if t.kind == "ENUMERATED" {
		if err := p.expect("("); err != nil {
			return err
		}
		if f.value, err = strconv.ParseInt(p.next(), 10, 64); err != nil {
			return err
		}
		return p.expect(")")
	}
	if p.take("[") {
		if f.tag, err = strconv.Atoi(p.next()); err != nil {
			return err
		}
		if err := p.expect("]"); err != nil {
			return err
		}
		f.explicit = !p.take("IMPLICIT") && (p.take("EXPLICIT") || f.explicit)
	}
	if f.of, err = p.memberType(t); err != nil {
		return err
	}
	if f.optional = p.take("OPTIONAL"); p.peek() == "DEFAULT" {
		return fmt.Errorf("DEFAULT is not supported")
	}
	return nil
}

// memberType reads the type of a member of outer. An inline type is named after outer.
func (p *parser) memberType(outer *typ) (string, error) {
	suffix, inline := map[string]string{"CHOICE": "Choice", "SEQUENCE": "Sequence", "ENUMERATED": "Enumerated"}[p.peek()]
	if !inline {
		return p.reference()
	}
	inner := &typ{name: outer.name + suffix}
	for n := 2; p.m.byName[inner.name] != nil; n++ {
		inner.name = outer.name + suffix + strconv.Itoa(n)
	}
	p.m.add(inner)
	return inner.name, p.body(inner)
}

func (p *parser) operation(name string) error {
	o := operation{name: name}
	if err := p.expect("ARGUMENT"); err != nil {
		return err
	}
	p.next() // the argument's name
	o.argument = p.next()
	if p.take("RESULT") {
		p.next()
		o.result = p.next()
	}
	if p.take("ERRORS") {
		if err := p.expect("{", errorType, "}"); err != nil {
			return err
		}
	}
	if err := p.expect("::="); err != nil {
		return err
	}
	id, err := strconv.ParseInt(p.next(), 10, 64)
	o.id = id
	p.m.operations = append(p.m.operations, o)
	return err
}
