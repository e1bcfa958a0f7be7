package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// vendorNames maps the members that vendorModule renames.
const vendorNames = `# a comment
u8sConferenceID u8sConfID
u8sSessionToken u8sConfSessionToken
u8sSDP sDescription
AsnConferenceContact.u8sDisplayName u8sName
u8sPassword -
`

// vendorModule writes a variant of the schema with every kind of difference, and returns its directory. edits are
// further pairs of a regular expression and its replacement.
func vendorModule(t *testing.T, names string, edits ...string) string {
	t.Helper()
	edits = append([]string{
		`u8sConferenceID`, `u8sConfID`, `u8sSessionToken`, `u8sConfSessionToken`, `u8sSDP`, `sDescription`,
		`AsnConferenceParty\b`, `AsnMember`, `u8sPassword.*`, ``,
		`u8sDisplayName\s+UTF8String`, `u8sName [40] UTF8String OPTIONAL, badge [41] AsnBadge OPTIONAL`,
		`(eROLEUSER\s+)\(0\)`, `$1(10)`, `(eROLEMODERATOR\s+)\(1\)`, `$1(0)`, `eMEDIASCREEN`, `eDESKTOP`,
		`(AsnJoinConferenceArgument ::= SEQUENCE\s+\{)`, `$1 iVersion INTEGER,`,
		`u8sToken\s+\[0\] UTF8String OPTIONAL`, `u8sToken UTF8String`, `eState\s+AsnMeetingStateEnum`, `eState INTEGER`,
		`\nEND`, "\nAsnBadge ::= SEQUENCE { kind ENUMERATED { eGOLD(-1) }, texts UTF8StringList, ... };\nEND",
	}, edits...)
	files := map[string]string{namesFile: names}
	for _, name := range []string{"common.asn1", "conference.asn1"} {
		text, err := os.ReadFile(filepath.Join("../../schema", name))
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(edits) && name == "conference.asn1"; i += 2 {
			text = regexp.MustCompile(edits[i]).ReplaceAll(text, []byte(edits[i+1]))
		}
		files[name] = "\ufeff" + string(text)
	}
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestVendorModule(t *testing.T) {
	var report bytes.Buffer
	source, err := generate("../../schema", vendorModule(t, vendorNames), &report)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`w.text(field{name: "u8sConfID", ids: "\f", own: "u8sConferenceID"}, &v.ConferenceID)`,
		`func (*ConferenceParty) typeName() string { return "AsnMember" }`,
		`omissible(w, field{name: "u8sName", ids: "\x9f", high: 40, own: "u8sDisplayName"}, &v.DisplayName`,
		`required(w, field{name: "u8sToken", ids: "\f"}, &v.Token`,
		`&v.Role, map[int64]int64{0: 10, 1: 0})`,
		`enum(w, field{name: "eState", ids: "\x02"}, &v.State)`,
		`VendorBadge *VendorAsnBadge`,
		`Password *bridge.Secret`,
	} {
		if !strings.Contains(strings.Join(strings.Fields(string(source)), " "), want) {
			t.Errorf("the source lacks %s", want)
		}
	}
	if bytes.Contains(source, []byte("&v.Password")) {
		t.Error("a member that the vendor lacks is encoded")
	}
	for _, want := range []string{"mandatory iVersion is ignored", "eMEDIASCREEN: stays 3, which is eDESKTOP"} {
		if !strings.Contains(report.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &report)
		}
	}
}

func TestVendorModuleErrors(t *testing.T) {
	for want, dir := range map[string]string{
		"no *.asn1 files":               t.TempDir(),
		"(unmatched there: u8sConfID)":  vendorModule(t, ""),
		"line for u8sTypo matches":      vendorModule(t, vendorNames+"u8sTypo u8sConfID"),
		"names.txt:7: expected":         vendorModule(t, vendorNames+"u8sSubject"),
		"u8sSDP is mapped twice":        vendorModule(t, vendorNames+"u8sSDP x"),
		"both stStart and stEnd":        vendorModule(t, vendorNames+"stStart stEnd"),
		"bNotify: BOOLEAN does not fit": vendorModule(t, vendorNames, `bNotify\s+BOOLEAN`, `bNotify INTEGER`),
		"AsnOther is not defined":       vendorModule(t, vendorNames, `room\s+AsnConferenceRoom`, `room AsnOther`),
		"split that type":               vendorModule(t, vendorNames, `organizer\s+AsnConferenceContact`, `organizer AsnBadge`),
		"uses 0 for another value":      vendorModule(t, vendorNames, `eROLEUSER`, `eGUEST`),
		"gives it a RESULT":             vendorModule(t, vendorNames, `::= 3560`, `RESULT res AsnBadge ::= 3560`),
	} {
		if _, err := generate("../../schema", dir, new(bytes.Buffer)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
