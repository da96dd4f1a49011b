import { DROPS_FIRST_NEWLINE, toText } from "../template/escaping.ts";
import { isTimeInput, timeInputText } from "../template/time_inputs.ts";
import { type AttributeWriter, attributeWriter } from "./_attributes.ts";
import { VOID_ELEMENTS } from "./_names.ts";

/** The props of an element. */
export type Props = Readonly<Record<string, unknown>>;

/** The elements in which a browser reads no tags (HTML, section 13.2.6). */
const RAW_ELEMENTS: ReadonlySet<string> = new Set([
  "iframe",
  "noembed",
  "noframes",
  "script",
  "style",
  "textarea",
  "title",
  "xmp",
]);
const VALID_NAME = /^[a-z][\w.:\-\u00b7-\uffff]*$/i;

/** Names can come from users, so the caches start again at these sizes. */
const MAX_CACHED_TAGS = 500;
const MAX_CACHED_WRITERS = 200;
const MAX_CACHED_NAME_LENGTH = 100;

const { hasOwnProperty } = Object.prototype;
const tags = new Map<string, Tag>();

/** How the elements of one name are written. */
export class Tag {
  /** The name in lower case. */
  readonly element: string;
  /** The start tag up to its attributes. */
  readonly start: string;
  /** The whole start tag of an element without attributes. */
  readonly #bare: string;
  readonly end: string;
  readonly isVoid: boolean;
  readonly isRaw: boolean;
  readonly dropsFirstNewline: boolean;
  readonly #writers = new Map<string, AttributeWriter>();

  private constructor(name: string) {
    this.element = name.toLowerCase();
    // Nothing ends <plaintext>, so it would turn the rest of the page into text.
    if (!VALID_NAME.test(name) || this.element === "plaintext") {
      throw new TypeError(`Cannot write a tag named ${JSON.stringify(name.slice(0, 50))}`);
    }

    // JSX has no syntax for the doctype, without which browsers use quirks mode.
    this.start = this.element === "html" ? `<!DOCTYPE html><${name}` : `<${name}`;
    this.#bare = `${this.start}>`;
    this.isVoid = VOID_ELEMENTS.has(this.element);
    this.isRaw = RAW_ELEMENTS.has(this.element);
    this.dropsFirstNewline = DROPS_FIRST_NEWLINE.has(this.element);
    this.end = this.isVoid ? "" : `</${name}>`;
  }

  static named(name: string): Tag {
    return tags.get(name) ?? remember(tags, MAX_CACHED_TAGS, name, new Tag(name));
  }

  writerOf(prop: string): AttributeWriter {
    return this.#writers.get(prop) ??
      remember(this.#writers, MAX_CACHED_WRITERS, prop, attributeWriter(this.element, prop));
  }

  /** Returns the whole start tag. */
  open(props: Props): string {
    if (this.element === "input") props = withTimeTexts(props);

    let html = "";
    let isInValue = false;
    for (const prop in props) {
      // In this form the engine needs neither a list of the keys nor a search for each.
      if (prop === "children" || !hasOwnProperty.call(props, prop)) continue;

      // Each piece costs an allocation, so the quote that ends a value goes with the next piece.
      const writer = this.writerOf(prop);
      const value = props[prop];
      if (typeof value === "string" && writer.start !== "") {
        html += isInValue ? writer.startAfterValue : writer.start;
        html += writer.escape(value);
        isInValue = true;
      } else {
        if (isInValue) html += '"';
        html += writer.write(value);
        isInValue = false;
      }
    }
    return html === "" ? this.#bare : this.start + html + (isInValue ? '">' : ">");
  }
}

/** Writes Temporal's values as the type of an input takes them. */
function withTimeTexts(props: Props): Props {
  const { type } = props;
  if (typeof type !== "string" || !isTimeInput(type)) return props;

  const written = { ...props };
  for (const name of ["value", "min", "max"]) {
    const value = props[name];
    if (typeof value !== "object" || value === null) continue;

    const text = toText(value);
    if (text.endsWith("Z")) {
      throw new TypeError(
        `Cannot write an instant in <input type="${type}">: give it a zone with toZonedDateTimeISO()`,
      );
    }
    written[name] = timeInputText(type, text);
  }
  return written;
}

function remember<T>(cache: Map<string, T>, maxSize: number, name: string, value: T): T {
  if (cache.size >= maxSize) cache.clear();
  if (name.length <= MAX_CACHED_NAME_LENGTH) cache.set(name, value);
  return value;
}
