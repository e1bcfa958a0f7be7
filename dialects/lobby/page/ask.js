// The one question that the lobby asks in a window of its own.

import { $ } from "./dom.js";
import { askQuestion } from "./question.js";
import { text as tr } from "./texts.js";

function open(title, text, withUser, readAnswer) {
  const answer = askQuestion($("ask"), () => {
    $("ask-title").textContent = title;
    $("ask-text").textContent = text;
    $("ask-value").value = $("ask-user").value = "";
    $("ask-account").hidden = !withUser;
    $("ask-user").disabled = !withUser; // or else it would have to be filled in
  }, readAnswer);
  $(withUser ? "ask-user" : "ask-value").focus();
  return answer;
}

// ask asks for one secret; null: the person thought better of it.
export async function ask(title, text) {
  return open(title, text, false, () => $("ask-value").value);
}

// askAccount asks for a user's name and password; null as above.
export async function askAccount(text) {
  return open(tr("dialog.logIn"), text, true, () => ({ user: $("ask-user").value.trim(), password: $("ask-value").value }));
}
