import { escape } from "@std/html";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { checkOptions } from "../../_internal/options.ts";
import { type TimeZone, UTC } from "../../_internal/time_zone.ts";
import { AFTER_INPUT, SafeContent, safeHtml, SELECT_END } from "../template/safe_content.ts";
import { isTimeInput, timeInputText } from "../template/time_inputs.ts";
import { BOOLEANS } from "./_scalars.ts";
import { predictSentText } from "./_sent_text.ts";
import { type FieldNode, isIndex, keysOf, SHOWN_FIELDS } from "./field_names.ts";
import { formatLocalTime, formatWithOffset, INSTANT, isRepeated, zoneNamed } from "./local_time.ts";
import {
  findShown,
  type HintKind,
  hintName,
  type Hints,
  nameWithHint,
  shownAs,
} from "./stored_hints.ts";

const RULES = { timeZone: "string", errors: "array" } as const;

/**
 * Marks the values of a form as the texts that a client has sent, and holds its fields.
 *
 * @internal
 */
export const AS_SENT: unique symbol = Symbol("as sent");

/** The types of input for which a browser sends the field that `dirname` names. */
const WITH_DIRNAME = ["text", "hidden", "search", "tel", "url", "email"];

/** The name of a password, or of its confirmation. */
const PASSWORD = /pass(?:word|wd|phrase)[_-]?(?:confirm\w*|again|repeat\w*|\d)?\]?$/i;

/**
 * Options of a {@linkcode FormState}.
 *
 * @category Validation
 */
export interface FormStateOptions {
  /**
   * The time zone in which inputs show an instant, such as `"Europe/Berlin"`.
   *
   * @default {none: a date is shown in UTC, and a time of day is an error}
   */
  timeZone?: string | undefined;
  /** The messages to show. @default {none} */
  errors?: readonly FieldError[];
}

/**
 * The message for one field of a form.
 *
 * @category Validation
 */
export interface FieldError {
  /** The field's name, such as `lines[0][qty]`. It is empty for the form as a whole. */
  readonly name: string;
  /** The message for the user. */
  readonly message: string;
}

/**
 * The attributes of a control. Spread them in JSX, or write them inside a template's tag.
 *
 * @category Validation
 */
export interface FieldAttributes {
  /** The field's name. */
  readonly name: string;
  /** Present if the field has an error. */
  readonly "aria-invalid"?: "true";
  /** Makes the browser send a field by which `validate()` knows whether the user left the text alone. */
  readonly dirname?: string;
}

/**
 * The attributes of an `<input>`.
 *
 * @category Validation
 */
export interface InputAttributes<Type extends string> extends FieldAttributes {
  /** The input's type. A time that `datetime-local` or `time` cannot hold makes it `text`. */
  readonly type: Type | (Type extends "datetime-local" | "time" ? "text" : never);
  /** The text. A password and a file have none. */
  readonly value?: string;
  /** Present for a number, and for a time with seconds. A browser counts its steps from `value`. */
  readonly step?: "any";
  /** Whether a checkbox or a radio button is checked. */
  readonly checked?: boolean;
}

/** Returns attributes that JSX can spread, and that a template takes for `safeAttribute()`. */
function toAttributes<Attributes extends object>(
  attributes: Attributes,
  inTemplate: object = attributes,
): Attributes {
  const text = Object.entries(inTemplate)
    .filter(([, value]) => value !== false)
    .map(([name, value]) => value === true ? name : `${name}="${escape(value)}"`)
    .join(" ");
  const hidden = { kind: { value: "attribute" }, text: { value: text } };
  return Object.assign(Object.create(SafeContent.prototype, hidden), attributes);
}

function hiddenInput(name: string, value: string): string {
  return `<input ${toAttributes({ name, type: "hidden", value })}>`;
}

/** Whether a stored text is a choice's decimal with more zeros at its end, as `"7.00"` is for `7`. */
function isSameDecimal(text: string, choice: unknown): boolean {
  // As texts, "1.1" and "1.10" may be two choices.
  if (typeof choice === "string" && choice.includes(".")) return false;
  return /^-?\d+\.\d+$/.test(text) && text.replace(/\.?0+$/, "") === String(choice);
}

/** Gives all spellings of a name the same text. */
function pathOf(name: string): string {
  return keysOf(name).filter((key) => key !== "").join(".");
}

function instantMsOf(value: unknown): number | undefined {
  if (value instanceof Date) return value.getTime();
  if (typeof value === "string") return INSTANT.test(value) ? Date.parse(value) : undefined;
  return (value as { epochMilliseconds?: number } | undefined)?.epochMilliseconds;
}

function isFile(value: unknown): boolean {
  return value instanceof Blob || value instanceof ArrayBuffer || ArrayBuffer.isView(value);
}

/** Whether a value is a list, or an object without a text of its own. */
function hasParts(value: unknown): boolean {
  if (typeof value !== "object" || value === null || isFile(value)) return false;
  return Array.isArray(value) || typeof value.toString !== "function" ||
    value.toString === Object.prototype.toString;
}

function textOf(value: unknown): string {
  if (value instanceof Date) return value.toJSON() ?? "";
  return isFile(value) || hasParts(value) ? "" : String(value ?? "");
}

/**
 * The values and messages that a form shows: those of a stored record, or what a user has sent.
 * `validate()` passes one to its `onInvalid`, so one page serves both cases.
 *
 * Files and passwords are never shown. A password is an input of that type, or a field whose name
 * ends in `password`.
 *
 * @example
 * ```ts
 * import { FormState } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const form = new FormState({ title: "Tea", lines: [{ qty: 2 }] });
 * assertEquals({ ...form.input("title") }, { name: "title", type: "text", value: "Tea" });
 * assertEquals(form.rows("lines", 1), ["lines[0]", "lines[1]"]);
 * assertEquals(form.value("lines[0][qty]"), "2");
 * ```
 *
 * @category Validation
 */
export class FormState {
  readonly #values: object;
  readonly #zone: TimeZone | undefined;
  readonly #errors: readonly FieldError[];
  /** The first error at each path. */
  readonly #errorAt = new Map<string, FieldError>();
  /** The paths of the inputs that were written as passwords. */
  readonly #passwords = new Set<string>();
  /** The texts of the options that were written so far, by the name of their select. */
  readonly #options = new Map<string, Set<string>>();
  /** The lists whose stored items were written as hidden inputs. */
  readonly #hintedLists = new Set<string>();

  /**
   * Makes the state of a form that shows `values`.
   *
   * @throws {TypeError} If the time zone is unknown.
   */
  constructor(values: object = {}, options: FormStateOptions = {}) {
    const { timeZone, errors = [] } = checkOptions("FormState", options, RULES);
    this.#values = values;
    this.#zone = timeZone === undefined ? undefined : zoneNamed(timeZone);
    this.#errors = errors;

    for (const error of errors.toReversed()) {
      const path = pathOf(error.name);
      this.#errorAt.set(path, error);
      // One control can send a whole list, and then it shows the messages of the items.
      this.#errorAt.set(path.replace(/\.\d+$/, ""), error);
    }
  }

  /** All messages, for a summary above the form. */
  get errors(): FieldError[] {
    return this.#errors.map((error) => ({ name: error.name, message: this.#messageOf(error) }));
  }

  /**
   * Returns the first message for a field, or for the form as a whole if the name is empty.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const form = new FormState({}, { errors: [{ name: "title", message: "is required" }] });
   * assertEquals([form.error("title"), form.error("price")], ["is required", undefined]);
   * ```
   */
  error(name: string): string | undefined {
    const error = this.#errorAt.get(pathOf(name));
    return error && this.#messageOf(error);
  }

  /**
   * Returns the text of a field, as a `<textarea>` needs it.
   *
   * @throws {TypeError} If the stored value is a list or an object, which saving the text would erase.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const form = new FormState({ note: "Fragile", password: "secret" });
   * assertEquals([form.value("note"), form.value("password")], ["Fragile", ""]);
   * ```
   */
  value(name: string): string {
    return this.#isPassword(name) ? "" : textOf(this.#singleAt(name));
  }

  /**
   * Returns a stored value as JSON, or the text that was typed for it. The ORM's schemas read that
   * text for a `json()` column. The text for `null` is empty.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new FormState({ meta: { color: "red" } }).json("meta"), '{"color":"red"}');
   * ```
   */
  json(name: string): string {
    if (AS_SENT in this.#values || this.#isPassword(name)) return this.value(name);

    const value = this.#at(name);
    return value === null || value === undefined ? "" : editableJson(value);
  }

  /**
   * Returns the attributes of a `<select>` or a `<textarea>`. In JSX, such a select gets an option for
   * a stored value that none of its `option()`s has. A template needs `select()` for that.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new FormState().field("note").name, "note");
   * ```
   */
  field(name: string): FieldAttributes {
    const endSelect = (isMultiple: boolean) => this.#endSelect(name, isMultiple);
    return toAttributes({
      ...this.#control(name),
      ...this.#textHint(name),
      [SELECT_END]: endSelect,
    });
  }

  /**
   * Returns the attributes of an `<input>`. `choice` is the value of a radio button or a checkbox.
   *
   * @throws {TypeError} If it would show an instant's time of day, and the form has no `timeZone`,
   * or if it would show a stored list or object as text.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const form = new FormState({ at: new Date(0), size: "L" }, { timeZone: "Europe/Berlin" });
   * assertEquals(form.input("at", "datetime-local").value, "1970-01-01T01:00");
   * assertEquals(form.input("size", "radio", "L").checked, true);
   * ```
   */
  input<const Type extends string = "text">(
    name: string,
    type: Type = "text" as Type,
    choice?: string | number | bigint | boolean,
  ): InputAttributes<NoInfer<Type>> {
    if (type === "password") this.#passwords.add(pathOf(name));
    const common = { ...this.#control(name), type };

    if (type === "file") return toAttributes(common);
    if (type === "password") return toAttributes({ ...common, ...this.#textHint(name) });
    const exact = this.#exactTimeAt(name, type);
    if (exact !== undefined) {
      return toAttributes({ ...common, type: "text", value: exact }) as InputAttributes<Type>;
    }

    if (type !== "checkbox" && type !== "radio") {
      const value = this.#inputText(name, type);
      const hasSeconds = isTimeInput(type) && /:\d\d:/.test(value);
      const isFine = type === "number" || hasSeconds;
      const attributes = { ...common, value, ...isFine && { step: "any" as const } };
      const sent = predictSentText(type, value);
      if (WITH_DIRNAME.includes(type)) {
        return toAttributes({ ...attributes, ...this.#textHint(name, sent) });
      }

      const kind = this.#findShown(name, this.#isLostIn(type, name, sent), [sent]);
      if (kind === undefined) return toAttributes(attributes);
      // A template has only this tag, so there the name carries the hint.
      return toAttributes(
        { ...attributes, [AFTER_INPUT]: hiddenInput(hintName(kind, name), "") },
        { ...attributes, name: nameWithHint(kind, name) },
      );
    }
    if (choice === undefined) {
      const checked = BOOLEANS.get(textOf(this.#listAt(name).at(-1))) === true;
      return toAttributes({ ...common, value: "true", checked });
    }

    // A list keeps its order by the stored texts of its items.
    const chosen = this.#findChosen(name, choice);
    const value = type === "checkbox" ? chosen ?? String(choice) : String(choice);
    return toAttributes({ ...common, value, checked: chosen !== undefined });
  }

  /**
   * Returns the HTML of a checkbox, for a boolean or for one `choice` of a list. Hidden inputs come
   * with it, by which `validate()` tells an unchecked box from one that the form does not have. They
   * also keep a stored `null`, a list's order, and its items that have no box.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertStringIncludes } from "@std/assert";
   *
   * const box = new FormState({ tags: ["new"] }).checkbox("tags", "new");
   * assertStringIncludes(box.text, '<input name="tags" type="checkbox" value="new" checked>');
   * ```
   */
  checkbox(name: string, choice?: string | number | bigint): SafeContent {
    const box = this.input(name, "checkbox", choice);
    let hidden = this.#writeBoxHints(name, choice !== undefined && !this.#hintedLists.has(name));
    if (choice !== undefined) {
      this.#hintedLists.add(name);
      const isStored = this.#storedItems(name).includes(box.value!);
      if (isStored) hidden += hiddenInput(hintName("choice", name), box.value!);
    }
    return safeHtml(`${hidden}<input ${box}>`);
  }

  /**
   * Returns the HTML of a `<select>`, with an option for each choice: a value, or a value and its label.
   * A stored value that is not among them gets an option too.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertStringIncludes } from "@std/assert";
   *
   * const select = new FormState({ rate: "16.00" }).select("rate", [[19, "Full"], [7, "Reduced"]]);
   * assertStringIncludes(select.text, '<option value="16.00" selected>16.00</option>');
   * ```
   */
  select(
    name: string,
    choices: Iterable<
      string | number | bigint | boolean | readonly [string | number | bigint | boolean, string]
    >,
  ): SafeContent {
    const options = Array.from(choices, (choice) => {
      const [value, label] = typeof choice === "object" ? choice : [choice, String(choice)];
      return `<option ${this.option(name, value)}>${escape(label)}</option>`;
    });
    const end = this.#endSelect(name, false);
    return safeHtml(`<select ${toAttributes(this.#control(name))}>${options.join("")}${end}`);
  }

  /**
   * Returns the attributes of an `<option>` of the `<select>` with this name.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals({ ...new FormState({ size: 2 }).option("size", 2) }, { value: "2", selected: true });
   * ```
   */
  option(
    name: string,
    choice: string | number | bigint | boolean,
  ): { readonly value: string; readonly selected: boolean } {
    const chosen = this.#findChosen(name, choice);
    getOrInsert(this.#options, name, () => new Set()).add(chosen ?? String(choice));
    return toAttributes({ value: String(choice), selected: chosen !== undefined });
  }

  /**
   * Returns the name of each row of a list, such as `lines[0]`, and of `spare` blank rows at its end.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const form = new FormState({ lines: [{ qty: 2 }] });
   * assertEquals(form.rows("lines").map((row) => form.value(`${row}[qty]`)), ["2"]);
   * ```
   */
  rows(name: string, spare = 0): string[] {
    const found = this.#at(name) ?? [];
    const list = typeof found === "object" ? found : [found];
    const rows = Object.entries(list).filter(([key]) => isIndex(key));
    rows.sort(([a], [b]) => Number(a) - Number(b));

    // The blank rows of a refused form are its spare ones, or each refusal would add more.
    const isBlank = (value: unknown): boolean =>
      value === undefined || value === "" || value === "false" ||
      (typeof value === "object" && value !== null && textOf(value) === "" &&
        Object.values(value).every(isBlank));
    const blankCount = rows.length - 1 - rows.findLastIndex(([, row]) => !isBlank(row));

    const indexes = rows.map(([key]) => Number(key));
    for (let count = blankCount; count < spare; count++) indexes.push((indexes.at(-1) ?? -1) + 1);
    return indexes.map((index) => `${name}[${index}]`);
  }

  #messageOf({ name, message }: FieldError): string {
    // Validators quote the text that they refuse.
    return this.#isPassword(name) ? message.replace(/".*/s, '"…"') : message;
  }

  #isPassword(name: string): boolean {
    return PASSWORD.test(name) || this.#passwords.has(pathOf(name));
  }

  #at(name: string): unknown {
    const values = this.#values as Record<string, unknown>;
    if (Object.hasOwn(values, name)) return values[name];

    let value: unknown = values;
    for (const key of keysOf(name)) {
      // A list of one was sent as its item.
      const isSame = key === "" || (key === "0" && typeof value === "string");
      if (isSame) continue;
      if (typeof value !== "object" || value === null || key in Object.prototype) return undefined;
      value = (value as Record<string, unknown>)[key];
    }
    return value;
  }

  #listAt(name: string): unknown[] {
    return [this.#at(name)].flat();
  }

  #singleAt(name: string): unknown {
    // Any client can send a list or keys, and that must not make the page fail.
    if (AS_SENT in this.#values) return this.#listAt(name)[0];

    const value = this.#at(name);
    if (!hasParts(value)) return value;
    throw new TypeError(
      `Cannot show "${name}" as one text, since it is a list or an object: ` +
        `use json() for a JSON column, or a field for each part, as rows() names them`,
    );
  }

  #control(name: string): FieldAttributes {
    return this.error(name) === undefined ? { name } : { name, "aria-invalid": "true" };
  }

  /** Returns the text of the value that is this choice, if there is one. */
  #findChosen(name: string, choice: unknown): string | undefined {
    return this.#listAt(name).map(textOf)
      .find((text) => text === String(choice) || isSameDecimal(text, choice));
  }

  /** Returns the hints that a refused form came with, or `undefined` for a stored record. */
  #sentHints(name: string): Hints | undefined {
    const root = (this.#values as { [AS_SENT]?: FieldNode })[AS_SENT];
    return root && (root.find(keysOf(name))?.hints ?? new Map());
  }

  /** Returns the hint for a control that would lose the stored value, or the one that it came with. */
  #findShown(name: string, isLost: boolean, texts: readonly string[]): HintKind | undefined {
    const sent = this.#sentHints(name);
    if (sent !== undefined) return findShown(sent);
    return isLost ? shownAs(texts) : undefined;
  }

  /** Whether the text that an input without `dirname` sends is read as another value. */
  #isLostIn(type: string, name: string, sent: string): boolean {
    const value = this.#singleAt(name);
    if (value === undefined || this.#isPassword(name)) return false;

    const isInstant = isTimeInput(type) && typeof value !== "string";
    const instantMs = isInstant ? instantMsOf(value) ?? NaN : NaN;
    if (Number.isNaN(instantMs)) return sent !== textOf(value);
    const isMidnight = formatLocalTime(instantMs, this.#zone ?? UTC) === `${sent}T00:00`;
    return type !== "datetime-local" && !isMidnight;
  }

  /** Returns the attribute that keeps a stored text which a control would send in another way. */
  #textHint(name: string, sent?: string): { dirname?: string } {
    const value = this.#at(name);
    const isSecret = this.#sentHints(name)?.has("secret") ??
      (this.#isPassword(name) && value !== undefined);
    if (isSecret) return { dirname: hintName("secret", name) };

    // An empty input may stand for `null`, and each line break is read as "\n".
    const text = textOf(value);
    const isLost = value === "" || text.includes("\r") || (sent ?? text) !== text;
    const kind = this.#findShown(name, isLost, [sent ?? text]);
    return kind ? { dirname: hintName(kind, name) } : {};
  }

  #storedItems(name: string): string[] {
    const sent = this.#sentHints(name);
    if (sent !== undefined) return sent.get("item") ?? [];

    const list = this.#at(name);
    return Array.isArray(list) && !list.some(hasParts) ? list.map(textOf) : [];
  }

  /** Returns the hidden inputs of a control that sends nothing if nothing is chosen. */
  #writeBoxHints(name: string, hasItems: boolean): string {
    const shown = this.#findShown(name, this.#at(name) === null, []);
    const items = hasItems ? this.#storedItems(name) : [];
    return hiddenInput(SHOWN_FIELDS, name) +
      (shown ? hiddenInput(hintName(shown, name), "") : "") +
      items.map((item) => hiddenInput(hintName("item", name), item)).join("");
  }

  /** Returns the options for the values that a select lacks, its end tag, and its hidden inputs. */
  #endSelect(name: string, isMultiple: boolean): string {
    const listed = this.#options.get(name);
    // The page has written these options in its own way.
    if (listed === undefined) return "</select>";
    this.#options.delete(name);

    const value = this.#at(name);
    const values = value === undefined || (isMultiple && value === null) ? [] : this.#listAt(name);
    const options = values.map(textOf).filter((text) => !listed.has(text))
      .map((text) =>
        `<option ${toAttributes({ value: text, selected: true })}>${escape(text)}</option>`
      );

    let hidden = "";
    const { dirname } = this.#textHint(name);
    if (isMultiple) {
      const choices = this.#storedItems(name).map((item) =>
        hiddenInput(hintName("choice", name), item)
      );
      hidden = this.#writeBoxHints(name, true) + choices.join("");
    } else if (value === undefined && keysOf(name).length > 1) {
      const [first] = listed;
      if (first) hidden = hiddenInput(hintName("preset", name), first);
    } else if (dirname !== undefined) hidden = hiddenInput(dirname, "");
    return `${options.join("")}</select>${hidden}`;
  }

  /**
   * Returns the text of a time that its input would change: one with microseconds, a time of day with
   * an offset, or the later of two instants with the same local time.
   */
  #exactTimeAt(name: string, type: string): string | undefined {
    if (type !== "datetime-local" && type !== "time") return undefined;

    const value = this.#singleAt(name);
    const text = textOf(value);
    if (/\.\d{3}0*[1-9]|^\d\d:[\d:.]+[Z+-]/.test(text)) return text;

    const instantMs = instantMsOf(value) ?? NaN;
    if (type === "time" || this.#zone === undefined || Number.isNaN(instantMs)) return undefined;
    return isRepeated(instantMs, this.#zone) ? formatWithOffset(instantMs, this.#zone) : undefined;
  }

  #inputText(name: string, type: string): string {
    if (!isTimeInput(type)) return this.value(name);

    const value = this.#singleAt(name);
    const instantMs = instantMsOf(value) ?? NaN;
    if (Number.isNaN(instantMs)) return timeInputText(type, this.value(name));

    if (this.#zone === undefined && type.includes("time")) {
      // Any client can send such a text, and it must not make the page fail.
      if (typeof value === "string" && this.#errors.length > 0) return value;
      throw new TypeError(`Cannot show the time of "${name}": give the FormState a timeZone`);
    }
    return timeInputText(type, formatLocalTime(instantMs, this.#zone ?? UTC));
  }
}

/** Writes a `bigint` as a bare integer, which is read as the same value when the form is saved. */
function editableJson(value: unknown): string {
  // Node.js 20 has no `JSON.rawJSON()`.
  let mark: string | undefined;
  const text = JSON.stringify(
    value,
    (_key, part) => typeof part === "bigint" ? `${mark ??= crypto.randomUUID()}${part}` : part,
  );
  return mark === undefined ? text : text.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1");
}
