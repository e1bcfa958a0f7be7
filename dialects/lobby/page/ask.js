// The one question that the lobby asks in a window of its own.

import { $ } from "./dom.js";
import { text as tr } from "./texts.js";

function open(title, text, withUser) {
  const d = $("ask");
  $("ask-title").textContent = title;
  $("ask-text").textContent = text;
  $("ask-value").value = $("ask-user").value = "";
  $("ask-account").hidden = !withUser;
  $("ask-user").disabled = !withUser; // or else it would have to be filled in
  d.returnValue = "";
  d.showModal();
  $(withUser ? "ask-user" : "ask-value").focus();
  return new Promise((resolve) => { d.onclose = () => resolve(d.returnValue === "ok"); });
}

// ask asks for one secret; null: the person thought better of it.
export async function ask(title, text) {
  return await open(title, text, false) ? $("ask-value").value : null;
}

// askAccount asks for a user's name and password; null as above.
export async function askAccount(text) {
  return await open(tr("dialog.logIn"), text, true) ? { user: $("ask-user").value.trim(), password: $("ask-value").value } : null;
}
