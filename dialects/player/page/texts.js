// The page's texts, in the browser's language.

const en = {
  recording: "Recording",
  timeline: "Timeline",
  download: "Download ({})",
  downloadCaptions: "Save captions",
  expiry: "Anyone with this link can play the recording until {}.",
  seek: "Go to {}",
  unnamed: "Guest",
  others: "Others",
  speaker: "Speakers",
  chat: "Chat",
  caption: "Captions",
  speakerVerb: "starts to speak",
  chatVerb: "writes",
  captionVerb: "says",
  gap: "Gaps",
  gapVerb: "for {}",
  audioGap: "Some audio is missing",
  videoGap: "Some video is missing",
  allGap: "The recording was interrupted",
  running: "The meeting is still being recorded. The recording will appear here when it is ready.",
  preparing: "The recording is being prepared. It will appear here when it is ready.",
  progress: "Progress: {}.",
  preliminary: "This version is preliminary. Open the link again later for the complete recording.",
  incomplete: "The recording could not be completed. This is the part that was saved.",
  failed: "The recording has failed.",
  aborted: "No audio or video was recorded.",
  invalid: "This link is incomplete, has expired or was revoked. Ask for a new one.",
  deleted: "This recording is no longer available.",
  unavailable: "The recording cannot be loaded at the moment. Trying again…",
  cookies: "Allow cookies for this site to play the recording.",
  unplayable: "This browser cannot play the recording. Download it instead.",
};

/** @type {typeof en} */
const de = {
  recording: "Aufzeichnung",
  timeline: "Verlauf",
  download: "Herunterladen ({})",
  downloadCaptions: "Untertitel",
  expiry: "Wer diesen Link hat, kann die Aufzeichnung bis zum {} abspielen.",
  seek: "Zu {} springen",
  unnamed: "Gast",
  others: "Andere",
  speaker: "Redebeiträge",
  chat: "Chat",
  caption: "Untertitel",
  speakerVerb: "beginnt zu sprechen",
  chatVerb: "schreibt",
  captionVerb: "sagt",
  gap: "Lücken",
  gapVerb: "für {}",
  audioGap: "Ton fehlt teilweise",
  videoGap: "Video fehlt teilweise",
  allGap: "Die Aufzeichnung war unterbrochen",
  running: "Die Besprechung wird noch aufgezeichnet. Die Aufzeichnung erscheint hier, sobald sie fertig ist.",
  preparing: "Die Aufzeichnung wird vorbereitet. Sie erscheint hier, sobald sie fertig ist.",
  progress: "Fortschritt: {}.",
  preliminary: "Diese Fassung ist vorläufig. Öffnen Sie den Link später erneut, um die vollständige Aufzeichnung zu erhalten.",
  incomplete: "Die Aufzeichnung konnte nicht abgeschlossen werden. Dies ist der gespeicherte Teil.",
  failed: "Die Aufzeichnung ist fehlgeschlagen.",
  aborted: "Es wurde weder Ton noch Video aufgezeichnet.",
  invalid: "Dieser Link ist unvollständig, abgelaufen oder wurde widerrufen. Bitten Sie um einen neuen.",
  deleted: "Diese Aufzeichnung ist nicht mehr verfügbar.",
  unavailable: "Die Aufzeichnung kann gerade nicht geladen werden. Neuer Versuch …",
  cookies: "Erlauben Sie Cookies für diese Website, um die Aufzeichnung abzuspielen.",
  unplayable: "Dieser Browser kann die Aufzeichnung nicht abspielen. Laden Sie sie stattdessen herunter.",
};

/** @typedef {keyof typeof en} TextKey */

/** The first of the user's languages that the page has texts for, as a BCP 47 tag. */
export const locale = navigator.languages.map((tag) => /^(en|de)\b(-[A-Z]{2}\b)?/.exec(tag)?.[0]).find(Boolean) ?? "en";

/**
 * Returns a text in the page's language.
 * @param {TextKey} key
 * @param {string} [value] replaces the braces
 */
export const text = (key, value = "") => (locale.startsWith("de") ? de : en)[key].replace("{}", () => value);

/** @param {string} time in the format of RFC 3339 */
export const formatDate = (time) => new Date(time).toLocaleString(locale, { dateStyle: "long", timeStyle: "short" });

/** @param {number} seconds */
export function formatPosition(seconds) {
  const parts = [seconds / 3600, seconds / 60 % 60, seconds % 60].map((n) => String(Math.floor(n)).padStart(2, "0"));
  return parts.slice(seconds < 3600 ? 1 : 0).join(":").replace(/^0/, "");
}

/** @param {number} bytes */
export function formatSize(bytes) {
  const power = bytes < 1e6 ? 1 : bytes < 1e9 ? 2 : 3;
  const unit = ["kilobyte", "megabyte", "gigabyte"][power - 1];
  return (bytes / 1000 ** power).toLocaleString(locale, { style: "unit", unit, maximumSignificantDigits: 3 });
}

/** @param {number} ms the length of a gap */
export function formatLength(ms) {
  const seconds = Math.max(1, Math.round(ms / 1000)), isShort = seconds < 120;
  return (isShort ? seconds : Math.round(seconds / 60)).toLocaleString(locale, { style: "unit", unit: isShort ? "second" : "minute", unitDisplay: "long" });
}
