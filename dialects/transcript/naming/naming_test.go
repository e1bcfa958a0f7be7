package naming

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
)

// listVariables returns the variable of each occurrence.
func listVariables(s *transcript.Script) (names []string) {
	for i := range s.Steps {
		s.Steps[i].ForEachVariable(func(name string, _ transcript.Role) { names = append(names, name) })
	}
	return names
}

func load(t testing.TB, file string) *transcript.Script {
	t.Helper()
	s, err := transcript.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

const realMeeting = "../../../e2e/replays/testdata/real-clients.jsonl"

func TestRecordedFiles(t *testing.T) {
	for file, want := range map[string]string{
		realMeeting: "room password1 cookie1 token2 anna anna_id anna_camera anna_spreed_id anna_livekit_id anna_livekit_camera " +
			"ben_spreed_id ben_token carla_ticket carla_screen david_livekit_sid david_livekit_microphone",
		"../../ahoy/testdata/recorded/lobby.jsonl":      "conferenceid1 anna anna_id anna_id_2 ben_offer",
		"../../asn/testdata/recorded/lobby.jsonl":       "conferenceid1 anna anna_id ben_publication ben_subscription",
		"../../k3k/testdata/recorded/lobby.jsonl":       "name1 roomid1 anna anna_id ben_id ben_ticket",
		"../../livekit/testdata/recorded/meeting.jsonl": "name1 anna anna_sid anna_camera anna_screen ben_microphone",
		"../../nkmedia/testdata/recorded/meeting.jsonl": "tid pass1 confid1 anna anna_publisher ben_session",
		"../../spreed/testdata/recorded/lobby.jsonl":    "name6 anna anna_id ben_id ben_offer",
	} {
		s := load(t, file)
		Variables(s, nil)
		names := listVariables(s)
		for name := range strings.FieldsSeq(want) {
			if !slices.Contains(names, name) {
				t.Errorf("%s lacks %s", file, name)
			}
		}
	}
}

// Renaming neither merges nor splits variables, and a second pass changes nothing.
func TestRenamingIsOneToOne(t *testing.T) {
	dialects, _ := filepath.Glob("../../*/testdata/recorded/*.jsonl")
	meetings, _ := filepath.Glob("../../../e2e/replays/testdata/*.jsonl")
	counts := func(s *transcript.Script) []int {
		n := map[string]int{}
		for _, name := range listVariables(s) {
			n[name]++
		}
		return slices.Sorted(maps.Values(n))
	}
	for _, file := range append(dialects, meetings...) {
		s := load(t, file)
		before := counts(s)
		Variables(s, nil)
		named := listVariables(s)
		Captures(s, nil)
		if !slices.Equal(counts(s), before) || !slices.Equal(listVariables(s), named) {
			t.Errorf("%s has the variables %v", file, listVariables(s))
		}
	}
}

func TestCapturesKeepsWhatUsersSet(t *testing.T) {
	s := load(t, realMeeting)
	Captures(s, nil)
	if names := listVariables(s); !slices.Contains(names, "participant1") || !slices.Contains(names, "anna_id") || slices.Contains(names, "anna") {
		t.Errorf("got %v", names)
	}
}

// meetingOf returns a meeting in which one client sees states. Each state is the variable of an ID and that of a name.
func meetingOf(t *testing.T, names []string, states ...string) *transcript.Script {
	t.Helper()
	text := `{"transcript":1,"dialect":"meeting"}` + "\n" + `{"do":"fresh","t":1,"as":"room","like":"team"}` + "\n"
	for i, name := range names {
		text += transcript.Stringify(transcript.Step{Do: "let", T: 1, As: fmt.Sprint("participant", i+1), Like: name}) + "\n"
	}
	text += `{"who":"x","do":"dial","dialect":"ahoy"}` + "\n" + `{"do":"let","t":1,"as":"name1","like":"Annie"}` + "\n"
	for _, state := range states {
		id, name, _ := strings.Cut(state, " ")
		text += fmt.Sprintf(`{"who":"x","dir":"<","msg":{"state":"participant","id":{"$cap":%q},"name":{"$ref":%q}}}`+"\n", id, name)
	}
	s, err := transcript.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestNames(t *testing.T) {
	cases := [][2]string{
		{"Ann", "ann"},
		{"ANN", "ann_2"},
		{"Ann 2", "ann_2_2"},
		{"Ann Ahoy ID", "ann_ahoy_id"},
		{`"${Zoë}": O'Neil`, "zoë_o_neil"},
		{"李 明", "李_明"},
		{"❤️ \u202e", "guest"},
		{strings.Repeat("é", 23) + " and more", strings.Repeat("é", 23)},
		{"Room", "room_2"},
		{"server", "server_2"},
		{"Spreed room", "spreed_room_2"},
		{"password1", "password_1"},
		{"account:olivia", "account_olivia"},
		{"BenOpen-Sesame!", "guest_2"},
		{"Eve 123", "guest_3"},
		{"Eve 1234", "eve_1234"},
	}
	var names, want []string
	for _, c := range cases {
		names, want = append(names, c[0]), append(want, c[1])
	}
	s := meetingOf(t, names, "id1 participant1")
	Variables(s, []string{"open sesame", "123", "***"})
	if got := s.ParticipantVariables(); !slices.Equal(got, want) || !slices.Contains(listVariables(s), "ann_ahoy_id_2") {
		t.Errorf("got %q\nwant %q", listVariables(s), want)
	}
}

func TestRenamesAndNamesakes(t *testing.T) {
	s := meetingOf(t, []string{"Ann"}, "id1 participant1", "id1 name1", "id2 name1", "id3 participant1", "id4 room", "mine participant1")
	Variables(s, nil)
	const want = "room ann name1 ann_ahoy_id ann ann_ahoy_id name1 ann_ahoy_id_2 name1 ann_ahoy_id_3 ann team_ahoy_id room mine ann"
	if got := strings.Join(listVariables(s), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func BenchmarkVariables(b *testing.B) {
	s := load(b, realMeeting)
	steps := slices.Repeat(s.Steps, 20000/len(s.Steps))
	for b.Loop() {
		s.Steps = steps
		Variables(s, nil)
	}
}
