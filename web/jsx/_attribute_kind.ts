/**
 * Tells what an attribute holds. Templates guess widely from its name, which costs little because
 * they leave literals alone. JSX cannot, so it tells a guess from a certainty.
 */
import { type AttributeKind, attributeKind } from "../template/escaping.ts";

/** A `guess` is text that a script might use as an address, and `guessedList` as a `srcset`. */
export type Kind = AttributeKind | "guess" | "guessedList";

/** A browser neither loads nor follows these: data, a framework's bindings and identifiers. */
const NOT_FOLLOWED = /^data-|^(?!xml:base$).*:|^(?:icon|itemid|profile|xmlns)$/;

/** Returns the kind of the value of `name` on `element`. Both are in lower case. */
export function kindOf(element: string, name: string): Kind {
  const kind = attributeKind(element, name);
  const isGuess = element.includes("-") || NOT_FOLLOWED.test(name);
  if (isGuess && (kind === "url" || kind === "urlList")) return "guess";
  return isGuess && kind === "srcset" ? "guessedList" : kind;
}
