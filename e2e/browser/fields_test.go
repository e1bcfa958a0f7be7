//go:build long && !race

package browser

import (
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"dragoman/e2e/node"
)

func TestMonthlyRulesFollowTheDate(t *testing.T) {
	t.Parallel()
	s := install(t, node.Binary(t))
	jane := s.visitFrom(t, "Europe/Berlin", "en-US", "Jane Doe", s.url).opensHome()
	jane.signsIn("jdoe", "open sesame")
	jane.presses("#schedule", "")
	jane.types("title", "Board")
	jane.types("starts", "2049-01-05T00:30")
	jane.types("repeat", "monthly_weekday")
	for _, c := range [][2]string{{"05", "1st Tuesday"}, {"29", "last Friday"}, {"26", "last Tuesday"}, {"13", "2nd Wednesday"}} {
		jane.types("starts", "2049-01-"+c[0]+"T00:30")
		jane.waitFor(`document.querySelector("#repeat :checked").text === "Monthly on the ` + c[1] + `"`)
	}
	jane.savePicture("monthly-form")
	jane.presses("#save", "")
	jane.presses("#meetings button", "Dates")
	jane.shows("#date-list", "Feb 10, 2049")
}

func TestChatOfSeveralLinesAndWireTab(t *testing.T) {
	t.Parallel()
	page := "http://" + serveRoom(t, node.Binary(t), "default_role: moderator") + "/?room=board&audio=0&video=0"
	ann := openLink(t, &chromium, page, "Ann", "lobby").submitsForm()
	ann.presses("#show-chat", "")
	ann.types("text", "one")
	press := func(keys string) {
		_, err := run(t.Context(), ann.driver.(*chromiumTab), chromedp.KeyEvent(keys))
		check(t, err)
	}
	_, err := chromedp.Call(ann.driver.(*chromiumTab).ctx, input.DispatchKeyEvent,
		input.DispatchKeyEventParams{Type: "keyDown", Key: "Enter", Text: "\r", Modifiers: 8}) // with Shift
	check(t, err)
	press("two")
	ann.waitFor(`((e) => e.value === "one\ntwo" && e.scrollHeight <= e.clientHeight)(document.getElementById("text"))`)
	ann.savePicture("chat-lines")
	press("\r")
	ann.shows("#lines", "one\ntwo")

	ann.choosesFromMenu("#other-clients")
	ann.shows("#client-links a", "")
	other := openLink(t, &chromium, eval[string](ann, `document.querySelector("#client-links a").href`), "Other", "ahoy")
	other.shows("#frames li", "")
}
