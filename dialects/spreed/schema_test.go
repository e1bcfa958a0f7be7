package spreed_test

import (
	"bytes"
	"errors"
	"testing"

	"dragoman/e2e/dialecttest"
)

var checkSchema = dialecttest.Schema("schema/server.json")

// checkFrame checks the schema, and the trailing newline that the original server writes.
func checkFrame(frame []byte) error {
	if !bytes.HasSuffix(frame, []byte("\n")) {
		return errors.New("frame does not end with a newline")
	}
	return checkSchema(frame)
}

func TestSchemaRefuses(t *testing.T) {
	const id = `"0cDghZ0eSBank4CzWUKA23cipjXX0K8dRc7zx119es0"`
	for name, frame := range map[string]string{
		"a document without an envelope": `{"Type":"Left","Id":` + id + `,"Status":"hard"}`,
		"no data":                        `{"Data":null,"From":` + id + `}`,
		"a nested Welcome":               `{"Data":{"Type":"Welcome","Welcome":{}},"From":` + id + `}`,
		"Left without Status":            `{"Data":{"Type":"Left","Id":` + id + `},"From":` + id + `,"A":"AAAAADhtQ4AAKvyXHT2FTnG45aD1X"}`,
		"Bye without an object":          `{"Data":{"To":` + id + `,"Type":"Bye","Bye":null},"From":` + id + `,"To":` + id + `,"A":"AAAAADhtQ4AAKvyXHT2FTnG45aD1X"}`,
		"a unicast without attestation":  `{"Data":{"To":` + id + `,"Type":"Bye","Bye":{}},"From":` + id + `,"To":` + id + `}`,
		"Joined with Rev":                `{"Data":{"Type":"Joined","Id":` + id + `,"Prio":100,"Rev":1},"From":` + id + `,"A":"AAAAADhtQ4AAKvyXHT2FTnG45aD1X"}`,
		"a chat without Status":          `{"Data":{"To":"","Type":"Chat","Chat":{"Message":"x","Time":""}},"From":` + id + `,"A":"AAAAADhtQ4AAKvyXHT2FTnG45aD1X"}`,
		"an unknown error code":          `{"Data":{"Type":"Error","Code":"oops","Message":"x"},"From":` + id + `}`,
		"Turn null":                      `{"Data":{"Type":"Self","Id":` + id + `,"Sid":"u414lQ4EVdN6klgSX8-8m27OHNVSp6pu","Userid":"","Suserid":"","Token":"7PeFnIEC3EfXsTKNhDRUvkoqfS2Iqx5l4rgYZFjAB45X6rx","Version":"0.29.7","ApiVersion":1.4,"Turn":null,"Stun":[]},"From":` + id + `}`,
	} {
		if checkSchema([]byte(frame)) == nil {
			t.Errorf("%s: the schema allows %s", name, frame)
		}
	}
}
