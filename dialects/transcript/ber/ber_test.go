package ber_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"dragoman/dialects"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/ber"
	"dragoman/dialects/transcript/record"
)

// vector is one message in both encodings.
type vector struct {
	Kind string
	JSON json.RawMessage
	BER  string
}

func vectors(t *testing.T) (all []vector) {
	t.Helper()
	data, err := os.ReadFile("../../../dialects/asn/testdata/vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &all); err != nil || len(all) < 50 {
		t.Fatal(len(all), err)
	}
	return all
}

// Redact overwrites the login in a call of an unknown operation and keeps the length.
func TestRedact(t *testing.T) {
	c := ber.New()
	data, err := c.Encode("a", json.RawMessage(`{"invoke":{"invokeID":1,"operationID":1,"authentication":{"auth":{"method":"Basic","authdata":"c2VzYW1l"}}}}`))
	if err != nil || !bytes.Contains(data, []byte("sesame")) {
		t.Fatalf("%q, %v", data, err)
	}
	if got := c.Redact(data); bytes.Contains(got, []byte("sesame")) || len(got) != len(data) {
		t.Errorf("the login in an unknown operation was not redacted: %q", got)
	}
}

func TestCodec(t *testing.T) {
	there, back := ber.New(), ber.New()
	for _, v := range vectors(t) {
		if v.Kind == "result" {
			continue // the vectors have no matching calls
		}
		data, err := hex.DecodeString(v.BER)
		if err != nil {
			t.Fatal(err)
		}
		msg, err := there.Decode("a", data)
		if err != nil {
			t.Errorf("%s: %v", v.JSON, err)
			continue
		}
		if again, err := back.Encode("a", msg); err != nil || !bytes.Equal(again, data) {
			t.Errorf("%s: %x, %v, want %x", v.JSON, again, err, data)
		}
	}
}

// A BER login is recorded in decoded form, without its password.
func TestSecretsInBER(t *testing.T) {
	const password = "hunter2hunter2"
	login := base64.StdEncoding.EncodeToString([]byte(base64.StdEncoding.EncodeToString([]byte("ann:" + password))))
	data, err := ber.New().Encode("a", map[string]any{"invoke": map[string]any{
		"invokeID": 1, "operationID": 3500, "operationName": "asnRequestAuthToken",
		"authentication": map[string]any{"auth": map[string]any{"method": "Basic", "authdata": login}}, "argument": map[string]any{},
	}})
	if err != nil {
		t.Fatal(err)
	}
	r := record.NewTranscriber("asn", "a login")
	r.Decode(map[string]transcript.Codec{"ber": ber.New()})
	r.Frame(1, dialects.In, data)
	var b strings.Builder
	if err := r.Script().Write(&b); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	for _, want := range []string{`"encoding":"ber"`, `"operationName":"asnRequestAuthToken"`, `"authdata":"${base64:base64:`} {
		if !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
	for _, secret := range []string{password, login, base64.StdEncoding.EncodeToString([]byte("ann:" + password)), base64.StdEncoding.EncodeToString(data)[:40]} {
		if strings.Contains(text, secret) {
			t.Errorf("%q is in\n%s", secret, text)
		}
	}
}
