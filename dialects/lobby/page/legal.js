// The links to the site's legal notice and privacy policy.

import { create } from "./elements.js";
import { text } from "./texts.js";

/** @param {{legal_notice?: string, privacy_policy?: string}} site */
export function showLegalLinks(site) {
  const links = [[site.legal_notice, text("legal.notice")], [site.privacy_policy, text("legal.privacy")]].filter(([href]) => href);
  for (const list of document.querySelectorAll(".legal")) {
    list.replaceChildren(...links.map(([href, label]) => create("a", { href, target: "_blank", rel: "noopener" }, label)));
  }
}
