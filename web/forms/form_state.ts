import { escape } from "@std/html";
import { checkOptions } from "../../_internal/options.ts";
import { type TimeZone, UTC } from "../../_internal/time_zone.ts";
import { SafeContent, safeHtml } from "../template/safe_content.ts";
import { isTimeInput, timeInputText } from "../template/time_inputs.ts";
import { BOOLEANS } from "./_scalars.ts";
import { isIndex, keysOf, SHOWN_FIELDS } from "./field_names.ts";
import { formatLocalTime, formatWithOffset, INSTANT, isRepeated, zoneNamed } from "./local_time.ts";

const RULES = { timeZone: "string", errors: "array" } as const;

/**
 * Marks the values of a form as the texts that a client has sent.
 *
 * @internal
 */
export const AS_SENT: unique symbol = Symbol("as sent");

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
}

/**
 * The attributes of an `<input>`.
 *
 * @category Validation
 */
export interface InputAttributes<Type extends string> extends FieldAttributes {
  /** The input's type. A time that `datetime-local` cannot hold makes it `text`. */
  readonly type: Type | (Type extends "datetime-local" ? "text" : never);
  /** The text. A password and a file have none. */
  readonly value?: string;
  /** Present for a number, and for a time with seconds. A browser counts its steps from `value`. */
  readonly step?: "any";
  /** Whether a checkbox or a radio button is checked. */
  readonly checked?: boolean;
}

/** Returns attributes that JSX can spread, and that a template takes for `safeAttribute()`. */
function toAttributes<Attributes extends object>(attributes: Attributes): Attributes {
  const text = Object.entries(attributes)
    .filter(([, value]) => value !== false)
    .map(([name, value]) => value === true ? name : `${name}="${escape(value)}"`)
    .join(" ");
  const hidden = { kind: { value: "attribute" }, text: { value: text } };
  return Object.assign(Object.create(SafeContent.prototype, hidden), attributes);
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
   * Returns the attributes of a `<select>` or a `<textarea>`.
   *
   * @example
   * ```ts
   * import { FormState } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals({ ...new FormState().field("note") }, { name: "note" });
   * ```
   */
  field(name: string): FieldAttributes {
    const isValid = this.error(name) === undefined;
    return toAttributes(isValid ? { name } : { name, "aria-invalid": "true" as const });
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
    const common = { ...this.field(name), type };

    if (type === "password" || type === "file") return toAttributes(common);
    const repeated = type === "datetime-local" ? this.#repeatedTimeAt(name) : undefined;
    if (repeated !== undefined) {
      return toAttributes({ ...common, type: "text", value: repeated }) as InputAttributes<Type>;
    }

    if (type !== "checkbox" && type !== "radio") {
      const value = this.#inputText(name, type);
      const hasSeconds = isTimeInput(type) && /:\d\d:/.test(value);
      const isFine = type === "number" || hasSeconds;
      return toAttributes({ ...common, value, ...isFine && { step: "any" as const } });
    }
    const checked = choice === undefined
      ? BOOLEANS.get(textOf(this.#listAt(name).at(-1))) === true
      : this.#isChosen(name, choice);
    return toAttributes({ ...common, value: String(choice ?? true), checked });
  }

  /**
   * Returns the HTML of a checkbox, for a boolean or for one `choice` of a list. A hidden input comes
   * with it, by which `validate()` tells an unchecked box from one that the form does not have.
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
    const marker = toAttributes({ name: SHOWN_FIELDS, type: "hidden", value: name });
    return safeHtml(`<input ${marker}><input ${this.input(name, "checkbox", choice)}>`);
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
    return toAttributes({ value: String(choice), selected: this.#isChosen(name, choice) });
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
      value === "" || value === "false" ||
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

  #isChosen(name: string, choice: unknown): boolean {
    return this.#listAt(name).some((value) => textOf(value) === String(choice));
  }

  /** A local time that occurs twice is read as the earlier one, so the later needs its offset. */
  #repeatedTimeAt(name: string): string | undefined {
    const instantMs = instantMsOf(this.#singleAt(name)) ?? NaN;
    if (this.#zone === undefined || Number.isNaN(instantMs)) return undefined;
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
