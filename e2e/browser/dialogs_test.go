//go:build long && !race

package browser

import (
	"fmt"
	"strings"
	"testing"
)

// reopenScript closes a dialog and opens it again before the next frame, as on a busy page. Chromium sends the event
// close only with that frame. The arguments are the dialog's selector and an expression for each of the two buttons.
const reopenScript = `new Promise((resolve) => {
	document.querySelector(%q).addEventListener("close", () => resolve(true), { once: true });
	%s.click();
	%s.click();
})`

func (g *guest) reopens(dialog, closeButton, openButton string) {
	g.Helper()
	find := func(selector string) string { return fmt.Sprintf("document.querySelector(%q)", selector) }
	g.run(fmt.Sprintf(reopenScript, dialog, find(closeButton), find(openButton)))
}

// askTwice answers two password prompts, and opens the second before the first one's event close.
const askTwice = `import("/lobby/ask.js").then(async ({ ask }) => {
	const dialog = document.getElementById("ask");
	const answer = (value) => { document.getElementById("ask-value").value = value; dialog.close("ok"); };
	const closed = new Promise((resolve) => dialog.addEventListener("close", resolve));
	const first = ask("", "");
	answer("first");
	const second = ask("", "");
	await closed;
	await new Promise((resolve) => setTimeout(resolve));
	answer("second");
	return [await Promise.race([first, new Promise((resolve) => setTimeout(resolve, 0, "pending"))]), await second].join();
})`

// failTwice shows a failure before and after a reopening, and returns the displayed ones after each, and after the dialog has closed.
const failTwice = `import("/lobby/notices.js").then(async ({ showFailure }) => {
	const dialog = document.getElementById("ask");
	const readAfter = async (action) => {
		const closed = new Promise((resolve) => dialog.addEventListener("close", resolve));
		dialog.close();
		await action();
		await closed;
		await new Promise((resolve) => setTimeout(resolve));
		return document.getElementById("failure")?.textContent ?? "none";
	};
	dialog.showModal();
	showFailure("old");
	return [
		await readAfter(() => dialog.showModal()),
		await readAfter(() => { dialog.showModal(); showFailure("new"); }),
		await readAfter(() => {}),
	].join();
})`

func TestReopenedDialogs(t *testing.T) {
	inBothBrowsers(t, func(t *testing.T, in *shared) {
		r := startKeyboardRoom(t)
		mona := r.joinsFrom(t, in, r.moderatorLink, "Mona")
		mona.choosesFromMenu("#settings")
		mona.reopens("#settings-dialog", "#settings-dialog .close", "#settings")
		mona.waitFor(`document.querySelector("#settings-dialog[open] #devices")`)
		mona.presses("#settings-dialog .close", "")
		mona.waitFor(`document.querySelector("#join-devices #devices")`)

		if got := eval[string](mona, askTwice); got != "first,second" {
			t.Errorf("the prompts returned %s, want first,second", got)
		}
		if got := eval[string](mona, failTwice); got != "none,new,none" {
			t.Errorf("the dialog showed the failures %s, want none,new,none", got)
		}

		mona.strikes("cagenda\r")
		mona.shows("#lines", "agenda")
		mona.presses("#clear-chat", "")
		mona.reopens("#confirm", "#confirm-ok", "#end-meeting")
		mona.waitFor(`!document.getElementById("lines").textContent.includes("agenda")`)
		mona.presses("#confirm-ok", "")
		mona.shows("#ended", "")

		mona.opensHome().signsIn("jane", "any")
		mona.presses("#schedule", "")
		mona.shows("#editor", "")
		mona.refusesLongText("about", strings.Repeat("a", 4100), 4)
		mona.presses("#editor-back", "")
		mona.presses("#confirm[open] #confirm-ok", "")
		mona.waitFor(`!document.querySelector("dialog[open]")`)
		isValid := eval[bool](mona, `(document.getElementById("schedule").click(), !!document.querySelector("#editor[open] #about:valid"))`)
		if !isValid {
			t.Error("the reopened editor still refuses the text that it has discarded")
		}
	})
}
