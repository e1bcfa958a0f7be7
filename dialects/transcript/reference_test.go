package transcript

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// readSection returns the text below a heading of the format's reference, up to the next one.
func readSection(t *testing.T, heading string) string {
	t.Helper()
	_, text, ok := strings.Cut(readText(t, "../../docs/reference/transcript-format.md"), "# "+heading+"\n")
	if !ok {
		t.Fatalf("the reference has no section %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n#")
	return text
}

func findAll(pattern, text string) (groups []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}

func checkMentions(t *testing.T, place, text string, names ...string) {
	t.Helper()
	for _, name := range names {
		if !strings.Contains(text, "`"+name+"`") {
			t.Errorf("the reference lacks %q in: %s", name, place)
		}
	}
}

func TestReferenceHasAllSteps(t *testing.T) {
	section, rows := readSection(t, "Steps"), map[string]string{}
	for _, row := range strings.Split(section, "\n| `")[1:] { // with the rows that continue it
		name, _, _ := strings.Cut(row, "`")
		rows[strings.NewReplacer(">", "send", "<", "hear").Replace(name)] = row
	}
	if got, want := slices.Sorted(maps.Keys(rows)), slices.Sorted(maps.Keys(fields)); !slices.Equal(got, want) {
		t.Errorf("the reference has the steps %v, want %v", got, want)
	}
	for kind, allowed := range fields {
		checkMentions(t, kind, rows[kind], slices.DeleteFunc(strings.Fields(allowed), func(key string) bool {
			return slices.Contains([]string{"|", "who", "do", "dir"}, key)
		})...)
	}
	checkMentions(t, "Steps", section, listKeys(reflect.TypeFor[*Step]())...)
	checkMentions(t, "Header", readSection(t, "Header"), append(listKeys(reflect.TypeFor[*Header]()), listKeys(reflect.TypeFor[*Credential]())...)...)
}

func TestReferenceHasAllValues(t *testing.T) {
	checkMentions(t, "Matchers", readSection(t, "Matchers"), append(matcherNames(), "$rest")...)

	source := readText(t, "value.go")
	checkMentions(t, "Generated values", readSection(t, "Generated values"), findAll(`case "(\$\w+)"`, source)...)
	encodings := findAll(`"(\w+)"`, strings.Join(findAll(`case ("\w.*):`, source), ""))
	slices.Sort(encodings)
	if !slices.Equal(encodings, Encodings()) {
		t.Errorf("Get accepts %v, but Encodings returns %v", encodings, Encodings())
	}
	for _, name := range encodings {
		if !strings.Contains(readSection(t, "Variables"), "`${"+name+":") {
			t.Errorf("the reference lacks the encoding %q", name)
		}
	}

	meaning, err := Meaning(Wish{Type: "offer", Video: "sendonly", Screen: "sendonly"}.Offer())
	if err != nil {
		t.Fatal(err)
	}
	properties := slices.Collect(maps.Keys(meaning))
	for field := range reflect.TypeFor[Wish]().Fields() {
		properties = append(properties, strings.ToLower(field.Name))
	}
	checkMentions(t, "SDP", readSection(t, "SDP"), properties...)
}

func TestReferenceExamplesParse(t *testing.T) {
	for heading, step := range map[string]string{
		"Steps":            "@",
		"Matchers":         `{"who":"a","dir":"<","msg":@}`,
		"Meetings":         `{"who":"a","dir":"<","msg":@}`,
		"Generated values": `{"who":"a","dir":">","msg":@}`,
	} {
		examples := findAll("`(\\{\"[^`]*)`", readSection(t, heading))
		if len(examples) == 0 {
			t.Errorf("%s has no examples", heading)
		}
		for _, example := range examples {
			if _, err := Read(strings.NewReader(`{"transcript":1}` + "\n" + strings.Replace(step, "@", example, 1))); err != nil {
				t.Errorf("%s: %v", example, err)
			}
		}
	}
}
