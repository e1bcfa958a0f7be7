// Chooses the visible view from the URL's fragment. A section names its views in data-views.

const views = ["rooms", "room", "nodes", "media", "diagnostics", "clients", "history"];

export const currentView = () => views.find((view) => view === /^#(\w+)/.exec(location.hash)?.[1]) ?? "rooms";

/** @param {string} id */
export const roomLink = (id) => "#room/" + encodeURIComponent(id);

/** Returns the name of the room whose page is open, or "". */
export function currentRoom() {
  const name = /^#room\/(.*)/.exec(location.hash)?.[1] ?? "";
  try {
    return decodeURIComponent(name);
  } catch { // a typed URL can have a bare percent sign
    return name;
  }
}

function showView() {
  const view = currentView();
  if (document.body.dataset.view !== view) scrollTo(0, 0);
  document.body.dataset.view = view;
  for (const section of document.querySelectorAll("[data-views]")) {
    section.classList.toggle("inactive", !section.getAttribute("data-views")?.split(" ").includes(view));
  }
  for (const link of document.querySelectorAll("#top nav a")) {
    if (link.id === "nav-" + (view === "room" ? "rooms" : view)) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

addEventListener("hashchange", showView);
showView();
