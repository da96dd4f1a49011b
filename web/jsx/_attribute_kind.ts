/**
 * Tells what an attribute holds. Templates guess widely from its name, which costs little because
 * they leave literals alone. JSX cannot, so it tells a guess from a certainty.
 */
import { attributeKind } from "../template/escaping.ts";

/** A `guess` is text that a script might use as an address, and `guessedList` as a `srcset`. */
export type Kind = ReturnType<typeof attributeKind> | "guess" | "guessedList";

/** The handlers of Datastar, htmx, Alpine and Vue. */
const LIBRARY_HANDLER = /^(?:data-on[^a-z]|(?:data-)?(?:hx|x|v)-on(?![a-z])|@)/;
/** A handler that a script moves into place, such as `data-onclick`, by the start of its event. */
const DEFERRED_HANDLER = new RegExp(`^data-on(?:${
  [
    ...["abort", "after", "animation", "auth", "aux", "before", "blur", "cancel", "change"],
    ...["click", "close", "complete", "context", "copy", "cut", "dblclick", "drag", "drop"],
    ...["ended", "error", "fail", "focus", "input", "invalid", "key", "load", "message", "mouse"],
    ...["open", "paste", "pause", "play", "pointer", "ready", "reset", "resize", "scroll"],
    ...["select", "submit", "success", "toggle", "touch", "transition", "unload", "wheel"],
  ].join("|")
})`);
/** Browsers keep adding events, so any other name that begins with `on` is a handler. */
const WORD = /^on(?:boarding|ce|e|going|line|ly)(?![a-z])/;
/** A browser neither loads nor follows these: data, a framework's bindings and identifiers. */
const NOT_FOLLOWED = /^data-|^(?!xml:base$).*:|^(?:icon|itemid|profile|xmlns)$/;

/** Returns the kind of the value of `name` on `element`. Both are in lower case. */
export function kindOf(element: string, name: string): Kind {
  if (LIBRARY_HANDLER.test(name) || DEFERRED_HANDLER.test(name)) return "js";

  const kind = attributeKind(element, name);
  if (kind === "js") return name.startsWith("data-") || WORD.test(name) ? "guess" : kind;

  const isGuess = element.includes("-") || NOT_FOLLOWED.test(name);
  if (isGuess && kind === "url") return "guess";
  return isGuess && kind === "srcset" ? "guessedList" : kind;
}
