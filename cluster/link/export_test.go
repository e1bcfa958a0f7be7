package link

import (
	"crypto/x509"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"
)

// WireNames returns the sorted wire names of all types.
func WireNames() []string { return slices.Sorted(maps.Keys(wireTypes())) }

// Table returns a value of each type, in the order of WireNames.
func Table() (all []any) {
	types := wireTypes()
	for _, name := range WireNames() {
		all = append(all, types[name])
	}
	return all
}

// NumberedFields returns the fields of a struct, and their numbers. A "!" marks an inverted field.
func NumberedFields(t reflect.Type) (fields []reflect.StructField, numbers []string) {
	for _, f := range numberFields(t) {
		number := strconv.FormatUint(f.number, 10)
		if f.inverted {
			number += "!"
		}
		fields, numbers = append(fields, t.FieldByIndex(f.index)), append(numbers, number)
	}
	return fields, numbers
}

// MakeCertificate returns a node's certificate, its key and the CA certificate, in DER.
func MakeCertificate(t *testing.T, name string, key []byte) (cert, private, ca []byte) {
	t.Helper()
	caCert, signer, err := deriveCA(key)
	if err != nil {
		t.Fatal(err)
	}
	own, err := issueCertificate(name, caCert, signer)
	if err != nil {
		t.Fatal(err)
	}
	private, err = x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return own.Certificate[0], private, caCert.Raw
}
