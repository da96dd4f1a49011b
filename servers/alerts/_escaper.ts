/**
 * Keeps labels and annotations from becoming markup, while templates compute with them as they are.
 *
 * Each text that comes from an alert has a masked twin, in which a private-use character stands for each
 * character of markup. A function that is given such a text is called again with the twin, to learn which
 * characters of its result came from the alert. Only printing turns those into entities, so that
 * `printf "<%s|%s>" .URL .Name` stays a link.
 */
import * as go from "../../parser/go_template/internal.ts";
import type { FUNCTIONS } from "./_template_functions.ts";

/** The characters that are markup in each format. */
export const MARKUP = { none: /[^\s\S]/g, slack: /[&<>]/g, html: /[&<>"']/g };

const CHARACTERS = "&<>\"'";
const MASKS = "\u{e000}\u{e001}\u{e002}\u{e003}\u{e004}";
const ENTITIES = ["&amp;", "&lt;", "&gt;", "&#34;", "&#39;"];
const MASK = /[\u{e000}-\u{e004}]/gu;
const MASKED_ENTITY = /\u{e000}(?=(?:amp|lt|gt|quot|#\d+);)/gu;
const SAFE_TYPE = "template.HTML";

/** Marks a text as markup, which is printed as it is. */
export function safeHtml(value: go.Value): go.Value {
  const text = go.text(value);
  return text && new go.Struct(SAFE_TYPE, {}, () => text);
}

function isSafe(value: go.Value): value is go.Struct {
  return value instanceof go.Struct && value.type === SAFE_TYPE;
}

function unmask(text: string): string {
  return text.replace(MASK, (mask) => CHARACTERS[MASKS.indexOf(mask)]!);
}

/** The texts of the message that a template is rendering. */
export class Escaper {
  readonly #markup: RegExp;
  readonly #twins = new Map<string, string>();

  constructor(markup: RegExp) {
    this.#markup = markup;
  }

  /** Forgets the message. */
  clear(): void {
    this.#twins.clear();
  }

  /** Notes a text that comes from an alert, and returns it. */
  add(text: string): string {
    const twin = this.#mask(text);
    if (twin !== text) this.#twins.set(text, twin);
    return text;
  }

  /** Prints an action's value. */
  print(value: go.Value): string {
    const twin = go.print(this.#twinOf(value));
    if (twin === go.print(value)) return twin;
    return twin.replace(MASK, (mask) => ENTITIES[MASKS.indexOf(mask)]!);
  }

  /** Wraps functions so that they note which parts of their results come from an alert. */
  track(functions: typeof FUNCTIONS): typeof FUNCTIONS {
    const note = this.#note.bind(this);
    return Object.fromEntries(
      Object.entries(functions).map(([name, run]) => {
        function tracked(this: ThisParameterType<typeof run>, ...args: go.Value[]): go.Value {
          const call = (values: go.Value[]) =>
            run.apply(this, values.map((value) => isSafe(value) ? value.text() : value));
          const result = call(args);
          if (typeof result === "string") note(result, args, call);
          return result;
        }
        // The interpreter takes the number of arguments from the function's length.
        return [name, Object.defineProperty(tracked, "length", { value: run.length })];
      }),
    );
  }

  #note(result: string, args: go.Value[], call: (args: go.Value[]) => go.Value): void {
    const masked = this.#mask(result);
    if (masked === result) return;
    const twins = args.map((value) => this.#twinOf(value));
    if (go.print(twins) === go.print(args)) return;

    let twin: go.Value;
    try {
      twin = call(twins);
    } catch (error) {
      if (!(error instanceof go.TemplateError)) throw error;
    }

    // Otherwise the function has looked at the masked characters, maybe to write entities itself.
    const isInStep = typeof twin === "string" && unmask(twin) === result;
    const found = isInStep ? twin as string : masked.replace(MASKED_ENTITY, "&");
    const known = this.#twins.get(result) ?? found;
    this.#twins.set(result, known === found ? found : masked);
  }

  #mask(text: string): string {
    return text.replace(this.#markup, (character) => MASKS[CHARACTERS.indexOf(character)]!);
  }

  #twinOf(value: go.Value): go.Value {
    if (typeof value === "string") return this.#twins.get(value) ?? value;
    if (Array.isArray(value)) return value.map((item) => this.#twinOf(item));
    if (value instanceof Map) {
      return new Map(
        Array.from(value, ([key, item]) => [this.#twinOf(key) as string, this.#twinOf(item)]),
      );
    }
    const isData = value instanceof go.Struct && value.type === "struct";
    return isData ? this.#mask(value.text()) : value;
  }
}
