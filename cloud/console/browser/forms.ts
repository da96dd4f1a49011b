/** Has each form that writes act once: a double click, a second Enter or a reload repeats nothing. */
import { pagePath } from "./dom.ts";

/** The forms whose request is under way. */
const sending = new Set<EventTarget | null>();

/** Reads the attribute, since a field with the name `method` hides the property. */
function isPosted(form: HTMLFormElement | null | undefined): boolean {
  return form?.getAttribute("method") === "post";
}

function stop(event: Event): void {
  event.preventDefault();
  event.stopImmediatePropagation();
}

/** Does the work of a form that a script sends. Until it is done, the form cannot be sent again. */
export async function sendOnce<Result>(
  form: EventTarget | null,
  send: () => Promise<Result>,
): Promise<Result> {
  sending.add(form);
  try {
    return await send();
  } finally {
    sending.delete(form);
  }
}

// The second click of a double click may hit the next page, where another row has the same place.
addEventListener("click", (event) => {
  const button = (event.target as Element).closest("button");
  const isWriting = isPosted(button?.form) || Boolean(button?.value);
  if (event.detail > 1 && isWriting) stop(event);
}, true);

// The first of these comes before the listeners of the pages, and the second after them.
addEventListener("submit", (event) => sending.has(event.target) && stop(event), true);
addEventListener("submit", ({ target, defaultPrevented }) => {
  if (!defaultPrevented && isPosted(target as HTMLFormElement)) sending.add(target);
});

// The user has come back to the page, or has stopped the browser from loading the next.
addEventListener("pageshow", ({ persisted }) => persisted && sending.clear());
(globalThis as { navigation?: EventTarget }).navigation
  ?.addEventListener("navigateerror", () => sending.clear());

// A page that is the response to a form takes the address of that form, so that a reload only reads.
if ("posted" in document.body.dataset) {
  const isOwn = URL.parse(document.referrer)?.origin === location.origin;
  history.replaceState(null, "", isOwn ? document.referrer : pagePath);
}

// The server would break off in the middle of a file that is too large.
addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement) || target.dataset.maxBytes === undefined) return;
  const maxBytes = Number(target.dataset.maxBytes);
  const isTooLarge = [...target.files!].some(({ size }) => size > maxBytes);
  target.setCustomValidity(isTooLarge ? `Choose a file of up to ${maxBytes / 2 ** 20} MiB.` : "");
  target.reportValidity();
});
