// Package rose implements the messages of the asn dialect: the ROSE envelope, and the operations and types of the
// conference interface, in JSON and in BER (X.690).
//
// The program gen generates the types from the ASN.1 modules in ../schema. Each type passes its fields, in order,
// to a walker, which writes or reads JSON or BER, or checks bounds.
package rose

//go:generate go run ./gen

import (
	"slices"
	"time"
)

// EventID is the invokeID of events, which get no response (PROTOCOL.md 2.2).
const EventID = 99999

// Problem codes of a Reject (PROTOCOL.md 2.1). The code 0 is never sent, because clients treat it as absent.
const (
	UnrecognisedOperation    = 1
	MistypedArgument         = 2
	ResourceLimitation       = 3
	UnexpectedChildOperation = 7 // sent for data that is not a message
	AuthenticationFailed     = 10
)

// Operation is a method or an event of the interface.
type Operation struct {
	ID       int64
	Name     string
	Argument func() Value // returns a new, empty argument
	Result   func() Value // returns a new, empty result; nil for an event
}

// Event reports whether the operation is an event, which gets no response.
func (o Operation) Event() bool { return o.Result == nil }

// Operations returns all operations, ordered by number.
func Operations() []Operation { return slices.Clone(operations) }

// Lookup finds the operation of an invoke: by its number, or else by its name
// (PROTOCOL.md 2.4).
func Lookup(id int64, name string) (Operation, bool) {
	for _, o := range operations {
		if o.ID == id {
			return o, true
		}
	}
	for _, o := range operations {
		if name != "" && o.Name == name {
			return o, true
		}
	}
	return Operation{}, false
}

// Call returns the invoke of an operation.
func (o Operation) Call(invokeID int64, argument Value) *Message {
	return &Message{Invoke: &Invoke{
		InvokeID: invokeID, OperationID: new(o.ID), OperationName: new(o.Name), Argument: Any{Value: argument},
	}}
}

// Answer returns the result message for an invoke.
func Answer(invokeID int64, result Value) *Message {
	return &Message{Result: &Result{InvokeID: invokeID, Result: &ResultSeq{Result: Any{Value: result}}}}
}

// Fail returns the error message for an invoke. Clients ignore the value of error_value, but require the field
// (PROTOCOL.md 2.1).
func Fail(invokeID int64, e *RequestError) *Message {
	return &Message{Error: &Error{InvokedID: invokeID, ErrorValue: e.ErrorDetail, Error: Any{Value: e}}}
}

// Refuse returns the reject message for an invoke.
func Refuse(invokeID int64, problem int64, details string) *Message {
	r := &Reject{InvokedID: RejectChoice{InvokedID: &invokeID}, Reject: &RejectProblem{InvokeProblem: &problem}}
	if details != "" {
		r.Details = &details
	}
	return &Message{Reject: r}
}

// A Value is a generated SEQUENCE or CHOICE type of this package.
type Value interface {
	typeName() string
	walk(w walker)
}

// TypeName returns the ASN.1 name of a value's type, as it appears in "_type".
func TypeName(v Value) string { return v.typeName() }

// walker visits the fields of a value in order. A decoder writes through the pointers; an encoder or a checker
// only reads them.
type walker interface {
	text(f field, v *string)
	octets(f field, v *[]byte)
	truth(f field, v *bool)
	number(f field, v *int64)
	enumerated(f field, v *int64, known func() bool)
	moment(f field, v *time.Time)
	null(f field, v *struct{})
	any(f field, v *Any)
	sequence(f field, v Value)
	choice(f field, v Value)
	list(f field, items items)

	// reads reports whether the walker is a decoder. For a decoder, has reports whether an optional field is
	// present.
	reads() bool
	has(f field) bool
}

// field describes a field to a walker.
type field struct {
	name  string // in JSON
	ids   string // the possible BER identifier octets; empty for ANY
	inner byte   // the identifier of the inner value, if the tag is explicit
	high  int    // the tag number, if it does not fit into the identifier octet
	own   string // the name in ../schema, if the vendor's module has another
}

// items gives a walker access to a list of any type.
type items struct {
	n    int
	at   func(w walker, i int) // walks an existing item
	grow func(w walker)        // appends an item and walks it
}

func enum[E interface {
	~int64
	Known() bool
}](w walker, f field, v *E) {
	n := int64(*v)
	w.enumerated(f, &n, func() bool { return E(n).Known() })
	if E(n) != *v { // encoding must not write to the value, which may be shared
		*v = E(n)
	}
}

// list walks a list. A decoded list is never nil.
func list[T any](w walker, f field, v *[]T, ids string, walk func(w walker, f field, v *T)) {
	item := field{name: f.name, ids: ids}
	if w.reads() {
		*v = []T{}
	}
	w.list(f, items{
		n:  len(*v),
		at: func(w walker, i int) { walk(w, item, &(*v)[i]) },
		grow: func(w walker) {
			*v = append(*v, *new(T))
			walk(w, item, &(*v)[len(*v)-1])
		},
	})
}

// optional walks an optional field, which is nil if absent.
func optional[T any](w walker, f field, v **T, walk func(w walker, f field, v *T)) {
	if w.reads() {
		*v = nil
		if w.has(f) {
			*v = new(T)
		}
	}
	if *v != nil {
		walk(w, f, *v)
	}
}

// some walks an optional list. A present but empty list is not nil.
func some[T any](w walker, f field, v *[]T, walk func(w walker, f field, v *[]T)) {
	if w.reads() {
		*v = nil
		if !w.has(f) {
			return
		}
		*v = []T{}
	}
	if *v != nil {
		walk(w, f, v)
	}
}

// maybe walks an optional field of type ANY.
func maybe(w walker, f field, v *Any) {
	there := v.Present()
	if w.reads() {
		*v = Any{}
		there = w.has(f)
	}
	if there {
		w.any(f, v)
	}
}
