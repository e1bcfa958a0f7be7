package replay

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/dialects/transcript"
)

func TestReportsNameMistakes(t *testing.T) {
	const (
		dial    = `{"who":"a","do":"dial","path":"/"}` + "\n"
		capture = `{"who":"a","dir":"<","msg":{"id":{"$cap":"room"}}}` + "\n"
		typo    = `{"who":"a","dir":"<","msg":{"id":{"$ref":"rom"}}}` + "\n"
	)
	twice := scriptedServer(`{"id":"7"}`, `{"id":"7"}`)
	status := func(code int) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) })
	}
	for name, c := range map[string]struct {
		server      http.Handler
		steps, want string
	}{
		"reference":                     {twice, dial + capture + typo, `line 4: undefined variable "rom": no step captures or declares it`},
		"placeholder":                   {twice, dial + capture + `{"who":"a","dir":"<","msg":{"id":"${rom}"}}`, `line 4: undefined variable "rom"`},
		"request":                       {twice, dial + `{"who":"a","dir":">","msg":"${path:rom}"}` + "\n" + `{"who":"a","do":"closed"}`, `line 3: undefined variable "rom"`},
		"nearest variable":              {twice, dial + capture + typo, `did you mean "room"?`},
		"unknown client":                {twice, dial + `{"who":"A","dir":"<","msg":1}`, `line 3: unknown client "A": no earlier dial step has that name (clients: a); did you mean "a"?`},
		"before its dial":               {twice, `{"who":"a","dir":">","msg":1}` + "\n" + dial, `line 2: unknown client "a"`},
		"unknown sender":                {twice, dial + `{"who":"a","do":"media","silent":["b"]}`, `line 3: unknown client "b"`},
		"after a refusal":               {status(403), `{"who":"a","do":"dial","path":"/","expect":{"status":403}}` + "\n" + capture, "false <nil> []"},
		"after a close":                 {scriptedServer(), dial + `{"who":"a","do":"close"}` + "\n" + capture, "false <nil> []"},
		"in flight at a recorded close": {scriptedServer(), dial + `{"who":"a","do":"close","t":1}` + "\n" + `{"who":"a","dir":"<","msg":1,"t":2}`, "true <nil> [] [4]"},
		"repeated typo":                 {twice, dial + typo + typo, `line 3: undefined variable "rom"`},
		"typo in a recording":           {twice, dial + capture + `{"who":"a","dir":"<","t":1,"msg":{"id":{"$ref":"rom"}}}`, `line 4: undefined variable "rom"`},
		"capture that learn removed":    {scriptedServer(`{"id":"7"}`), dial + `{"who":"a","dir":"<","t":1,"msg":{"id":{"$ref":"id3"}}}`, "true <nil>"},
		"header of a dial":              {twice, `{"who":"a","do":"dial","path":"/","expect":{"status":101,"headers":{"X":"y"}}}`, `line 2: the "expect" of a dial step has only "status"`},
		"empty media step":              {twice, dial + `{"who":"a","do":"media"}`, "line 3: a media step needs one of"},
		"receives without LiveKit":      {twice, dial + `{"who":"a","do":"media","receives":"x"}`, `line 3: "receives" needs`},
		"channel":                       {twice, dial + `{"who":"a","dir":">","msg":1,"channel":"p"}`, `line 3: "channel" is only valid`},
		"named group":                   {twice, dial + `{"who":"a","dir":"<","msg":{"id":{"$re":"(?P<rom>.)"}},"note":"${x}"}` + "\n" + typo, "true <nil> []"},
		"escape":                        {scriptedServer(`"${x}"`), dial + `{"who":"a","dir":"<","msg":"$${x}"}`, "true <nil> []"},
		"lobby's page":                  {status(200), dial, "the prefix /nkmedia"},
		"unknown route":                 {status(404), `{"who":"a","do":"http","path":"/v1","expect":{"status":200}}`, "the prefix /nkmedia"},
		"refusal":                       {status(403), dial, "false <nil> []"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, err := transcript.Read(strings.NewReader(`{"transcript":1,"dialect":"nkmedia","title":"t","needs":[]}` + "\n" + c.steps))
			if err != nil {
				t.Fatal(name, err)
			}
			w := Handler(c.server)
			defer w.Close()
			r := Try(t.Context(), s, w, Options{})
			if got := fmt.Sprint(r.Same(), r.Err, r.Hints, r.Optional); !strings.Contains(got, c.want) {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}
