/** Turns the fields of one request into the value that a shape describes. */
import { setMember } from "../../_internal/records.ts";
import type { SchemaIssue } from "../../_internal/standard_schema.ts";
import type { TimeZone } from "../../_internal/time_zone.ts";
import { isEmptyFile, isEmptyInput } from "../request/empty_input.ts";
import { BOOLEANS, readJson, readText, Unreadable } from "./_scalars.ts";
import {
  ANY,
  type ArrayInput,
  has,
  type Input,
  inputsAt,
  type ObjectInput,
  takesBoolean,
  takesEmptyText,
} from "../validation/input_shape.ts";
import { FieldNode, isIndex, REMOVE_ROW } from "./field_names.ts";
import { isLeftAlone, restoreItems } from "./stored_hints.ts";

/** The most positions that the lists of one request may skip: each costs an item. */
const MAX_SKIPPED_ITEMS = 10_000;

/** Ends the search for unchecked boxes in a schema that requires itself. */
const MAX_GROUP_DEPTH = 4;

const REQUIRED = /* @__PURE__ */ new Unreadable("is required");

const AMBIGUOUS_BOX = "cannot be unchecked, since its default is true: " +
  'write the box with form.checkbox(), or name it in the option "checkboxes" of validate()';

/** A field that was not sent. */
const NOTHING = /* @__PURE__ */ new FieldNode();

export interface ReadingOptions {
  /** Whether the fields are a form's, in which an unchecked box is not sent. */
  readonly isForm: boolean;
  readonly omitEmpty: boolean;
  readonly zone: TimeZone | undefined;
  /** The names of the form's hand-written boxes, if the route has stated them. */
  readonly checkboxes?: readonly string[] | undefined;
}

/**
 * The meaning of an absent member: a mistake, its default, or, in an update, its old value. An empty
 * input must not pass for the last.
 */
type Absence = "required" | "optional" | "unchanged";

type Path = readonly (string | number)[];

function hasEmptyInput({ values, children }: FieldNode): boolean {
  return values.some(isEmptyInput) || [...children?.values() ?? []].some(hasEmptyInput);
}

function isUntouched(
  { values, children, exact, hints }: FieldNode,
  inputs: readonly Input[],
): boolean {
  if (exact !== undefined || hints?.has("item")) return false;
  for (const value of values) {
    const isUnchecked = takesBoolean(inputs) && BOOLEANS.get(value) === false;
    if (!isEmptyInput(value) && !isUnchecked && value !== hints?.get("preset")?.[0]) return false;
  }
  for (const [key, child] of children ?? []) {
    if (key === REMOVE_ROW) continue;
    if (!isUntouched(child, inputsAt(inputs, [key]))) return false;
  }
  return true;
}

/**
 * Whether a node has an input, and all of its inputs were left empty. A select at its preset counts for
 * nothing, and with the inputs of a `row`, so does the hidden `false` of an unchecked box.
 */
function isBlank(node: FieldNode, row: readonly Input[] = []): boolean {
  return isUntouched(node, row) && hasEmptyInput(node);
}

/** Whether the user left a control alone that could not hold the stored value. */
function isKept({ values, children, hints }: FieldNode): boolean {
  return children === undefined && isLeftAlone(values, hints);
}

function isRemoved({ children }: FieldNode): boolean {
  return BOOLEANS.get(children?.get(REMOVE_ROW)?.values.at(-1)) === true;
}

function takesNumber(inputs: readonly Input[]): boolean {
  return has(inputs, "number") || has(inputs, "bigint") || has(inputs, "decimal");
}

function takesFile(inputs: readonly Input[]): boolean {
  return has(inputs, "file") || has(inputs, "base64");
}

function itemInputs(lists: readonly ArrayInput[], index: number): readonly Input[] {
  return lists.flatMap(({ items, rest }) => (items[index] ?? rest)?.() ?? ANY);
}

function memberInputs(objects: readonly ObjectInput[], name: string): readonly Input[] {
  const inputsOf = ({ members, rest }: ObjectInput) => (members.get(name) ?? rest)?.() ?? [];
  return objects.length === 1 ? inputsOf(objects[0]!) : objects.flatMap(inputsOf);
}

/** Whether a node was sent as the keys of an object that the schema takes. */
function hasKeys(inputs: readonly Input[], { children, values }: FieldNode): boolean {
  if (children === undefined || values.length > 0) return false;
  if (has(inputs, "any")) return true;
  return has(inputs, "object") && !(has(inputs, "array") && [...children.keys()].every(isIndex));
}

function leaf(value: FieldNode["values"][number]): FieldNode {
  const node = new FieldNode();
  node.values.push(value);
  return node;
}

/** Returns the fields as they came: one value as it is, and several as a list. */
function asSent({ values, children, exact, isShown, hints }: FieldNode): unknown {
  if (exact !== undefined) return exact;
  if (hints?.has("item")) return restoreItems(values, hints);
  // `form.checkbox()` sends nothing or "true".
  if (isShown && children === undefined && values.every((value) => value === "true")) {
    return values.length > 0;
  }
  if (children === undefined) return values.length > 1 ? values : values[0];

  const object: Record<string, unknown> = {};
  for (const [key, child] of children) setMember(object, key, asSent(child));
  return object;
}

/** Whether the fields under a name are numbered from 0, as the rows of a list are. */
function isNumbered({ children }: FieldNode): boolean {
  return children?.has("0") === true && [...children.keys()].every(isIndex);
}

/** Returns the rows of a list in their order, without the removed ones. */
function listRows({ children }: FieldNode): [key: string, row: FieldNode][] {
  return [...children!].filter(([, row]) => !isRemoved(row))
    .sort(([a], [b]) => Number(a) - Number(b));
}

/** Like {@linkcode asSent}, for a JSON column without a schema: numbered fields make a list. */
function asJson(node: FieldNode): unknown {
  if (node.children === undefined || node.exact !== undefined) return asSent(node);
  if (isNumbered(node)) {
    const rows = listRows(node).filter(([, row]) => !row.children || !isBlank(row));
    return rows.map(([, row]) => asJson(row));
  }

  const members = [...node.children].filter(([key]) => key !== REMOVE_ROW);
  return Object.fromEntries(members.map(([key, child]) => [key, asJson(child)]));
}

/** Whether a node was sent as the rows of a list that the schema takes. */
function hasRows(inputs: readonly Input[], node: FieldNode): boolean {
  if (node.children === undefined || node.values.length > 0) return false;
  if (has(inputs, "any")) return isNumbered(node);

  const lists = inputs.filter((input) => input.type === "array");
  return [...node.children.keys()].every(isIndex) && has(itemInputs(lists, 0), "object") &&
    lists.every(({ items }) => items.length === 0);
}

/** Keeps the alternatives of a union whose discriminators were sent. */
function fitting(objects: readonly ObjectInput[], node: FieldNode): readonly ObjectInput[] {
  if (objects.length < 2) return objects;

  const fits = ({ members, required }: ObjectInput) =>
    [...members].every(([name, shape]) => {
      const inputs = shape();
      const isBox = takesBoolean(inputs) && required().has(name);
      const text = node.children?.get(name)?.values.at(-1) ?? (isBox ? "false" : undefined);
      if (typeof text !== "string" || inputs.some(({ type }) => type !== "literal")) return true;
      const value = readText(inputs, text);
      return inputs.some((input) => input.type === "literal" && input.value === value);
    });
  const found = objects.filter(fits);
  return found.length > 0 ? found : objects;
}

export class Reading {
  /** The fields that have no value to give to the schema. */
  readonly issues: SchemaIssue[] = [];
  /** The members of a partial object that the form lacks, and that must not get their default. */
  readonly unchanged: Path[] = [];
  /** The optional members that got `""`. They are absent if the schema refuses that. */
  readonly emptied: { readonly path: Path; readonly holder: Record<string, unknown> }[] = [];
  /** The JSON columns of an update of which the form has only some keys. */
  readonly patched: string[] = [];
  /** The columns of an update that are left out, since the user left them alone. */
  readonly kept: string[] = [];
  /** The files whose content is still to be put in their place. */
  readonly uploads: (() => Promise<void>)[] = [];
  readonly #options: ReadingOptions;
  #skippedItems = 0;

  constructor(options: ReadingOptions) {
    this.#options = options;
  }

  /** Reads all fields. `isUpdate` says that an absent member keeps its stored value. */
  root(inputs: readonly Input[], node: FieldNode, isUpdate: boolean): Record<string, unknown> {
    return this.#object(inputs, node, [], isUpdate ? "unchanged" : "optional");
  }

  #object(
    inputs: readonly Input[],
    node: FieldNode,
    path: Path,
    ifOptional: Absence,
  ): Record<string, unknown> {
    const objects = fitting(inputs.filter((input) => input.type === "object"), node);
    const isRequired = (name: string) =>
      objects.length > 0 && objects.every(({ required }) => required().has(name));
    const result: Record<string, unknown> = {};
    const unchangedCount = this.unchanged.length;

    const read = (name: string, child: FieldNode) => {
      const member = memberInputs(objects, name);
      const absence = isRequired(name) ? "required" : ifOptional;
      const place = [...path, name];
      if (child.values[0] === "on" && this.#isAmbiguousBox(objects, child, name)) {
        this.issues.push({ message: AMBIGUOUS_BOX, path: place });
        return;
      }
      if (ifOptional === "unchanged" && isKept(child)) {
        this.kept.push(name);
        return;
      }

      const value = this.#value(member.length > 0 ? member : ANY, child, place, absence);
      if (value === undefined) return;

      setMember(result, name, value);
      if (value === "" && absence === "optional") {
        this.emptied.push({ path: place, holder: result });
      }
      if (typeof value === "object" && value instanceof Blob && has(member, "base64")) {
        this.uploads.push(async () => {
          setMember(result, name, new Uint8Array(await value.arrayBuffer()).toBase64());
        });
      }
    };
    node.children?.forEach((child, name) => {
      if (name !== REMOVE_ROW || objects.some(({ members }) => members.has(name))) {
        read(name, child);
      }
    });

    // A form sends nothing for an unchecked box or an empty list.
    const [first] = objects;
    if (!this.#options.isForm || first === undefined) return result;
    for (const name of first.required()) {
      if (node.children?.has(name) || !isRequired(name)) continue;
      if (first.defaultOf(name) === undefined) read(name, NOTHING);
    }
    for (const name of first.members.keys()) {
      if (!node.children?.has(name) && first.isPartial?.(name)) {
        this.unchanged.push([...path, name]);
      }
    }
    if (first.isTransformed) this.unchanged.length = unchangedCount;
    return result;
  }

  /** Whether nobody could uncheck a box: its absence would mean its default, `true`. */
  #isAmbiguousBox(objects: readonly ObjectInput[], node: FieldNode, name: string): boolean {
    const { isForm, checkboxes } = this.#options;
    return isForm && checkboxes === undefined && !node.isShown &&
      objects.some((object) => !object.isPartial?.(name) && object.defaultOf(name) === true);
  }

  /** Reads some parts of a stored JSON value, which the ORM merges into it. */
  #patch(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    if (hasRows(inputs, node)) return this.#patchRows(inputs, node, path);
    if (hasKeys(inputs, node)) return this.#patchKeys(inputs, node, path);
    return this.#value(inputs, node, path, absence);
  }

  /** A key whose value is `undefined` is to be removed. `~presets` names the selects left at theirs. */
  #patchKeys(inputs: readonly Input[], node: FieldNode, path: Path): Record<string, unknown> {
    const objects = fitting(inputs.filter((input) => input.type === "object"), node);
    const patch: Record<string, unknown> = {};
    const presets: string[] = [];
    for (const [name, child] of node.children!) {
      const member = has(inputs, "any") ? ANY : memberInputs(objects, name);
      const isWithheld = (this.#options.omitEmpty || child.hints?.has("secret")) && isBlank(child);
      if (member.length === 0 || name === REMOVE_ROW || isRemoved(child)) continue;
      if (isWithheld || isKept(child)) continue;

      const absence = objects.some(({ required }) => required().has(name))
        ? "required"
        : "optional";
      if (child.values.length === 1 && child.values[0] === child.hints?.get("preset")?.[0]) {
        presets.push(name);
      }
      setMember(patch, name, this.#patch(member, child, [...path, name], absence));
    }
    return Object.defineProperty(patch, "~presets", { value: presets });
  }

  /** Lists each row's number in the member `~rows`. A blank row stays only if it is stored so. */
  #patchRows(inputs: readonly Input[], node: FieldNode, path: Path): unknown[] {
    const item = has(inputs, "any") ? ANY : inputsAt(inputs, ["0"]);
    const keys: string[] = [];
    const rows: unknown[] = [];
    const sent = listRows(node).map(([key, row]) => {
      const index = Number(key);
      if (isBlank(row, item)) {
        return {
          index,
          blank: new Reading(this.#options).#patch(item, row, path, "optional") ?? "",
        };
      }

      rows.push(this.#patch(item, row, [...path, keys.length], "required"));
      keys.push(key);
      return { index };
    });
    node.itemKeys = keys;
    return Object.defineProperty(rows, "~rows", { value: sent });
  }

  /** Returns `undefined` for a value that is absent. */
  #value(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    const value = this.#convert(inputs, node, path, absence);
    if (!(value instanceof Unreadable)) return value;

    this.issues.push({ message: value.message, path });
    return undefined;
  }

  #convert(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    const { values, children, exact, hints } = node;
    if (exact !== undefined) return exact;
    if (
      absence === "unchanged" && has(inputs, "json") &&
      (hasRows(inputs, node) || hasKeys(inputs, node))
    ) {
      this.patched.push(String(path[0]));
      return this.#patch(inputs, node, path, absence);
    }
    if (hints !== undefined) {
      const isEmpty = values.length === 1 && values[0] === "";
      if (hints.has("secret") && isEmpty && absence !== "required") return undefined;
      if (isKept(node)) {
        if (isEmpty && takesEmptyText(inputs) && !this.#options.omitEmpty) return "";
        if (values.length === 0 && has(inputs, "null")) return null;
      }
      if (hints.has("item") && has(inputs, "array")) {
        const list = Object.assign(new FieldNode(), { values: restoreItems(values, hints) });
        return list.values.length === 0 ? [] : this.#list(inputs, list, path, absence);
      }
    }
    if (has(inputs, "any") && (node.isShown || hints?.has("item"))) return asSent(node);
    if (children === undefined && values.length === 0) {
      return this.#unsent(inputs, node, path, absence);
    }
    if (has(inputs, "json") && children === undefined && values.length === 1) {
      const value = this.#json(inputs, node, absence);
      if (value !== undefined || has(inputs, "any")) return value;
    }
    if (has(inputs, "any")) {
      if (this.#options.omitEmpty && isBlank(node)) return undefined;
      if (has(inputs, "null") && isBlank(node)) return null;
      return has(inputs, "json") ? asJson(node) : asSent(node);
    }
    if (children !== undefined && !values.every(isEmptyInput)) {
      return new Unreadable("is sent both as a value and with keys");
    }

    const isList = children === undefined
      ? values.length > 1 || !has(inputs, "text")
      : !has(inputs, "object") || [...children.keys()].every(isIndex);
    if (isList && has(inputs, "array")) return this.#list(inputs, node, path, absence);
    if (children === undefined) return this.#scalar(inputs, node, absence);
    if (!has(inputs, "object")) return asSent(node);

    if (has(inputs, "null") && isBlank(node)) return this.#nullOrAbsent(absence);
    if (absence === "optional" && isBlank(node)) return undefined;
    return this.#object(inputs, node, path, "optional");
  }

  /** The value of an empty input that may be `null`. A required member cannot be left out. */
  #nullOrAbsent(absence: Absence): null | undefined {
    return this.#options.omitEmpty && absence !== "required" ? undefined : null;
  }

  /** Reads the only field of a JSON column. Without a result, its validator's own rules apply. */
  #json(inputs: readonly Input[], { values, isList }: FieldNode, absence: Absence): unknown {
    const value = values[0]!;
    if (isList) return has(inputs, "any") ? values : undefined;
    if (!isEmptyInput(value)) return typeof value === "string" ? readJson(inputs, value) : value;

    // An empty text is not JSON, so it cannot stand for an empty string.
    if (has(inputs, "null") && !isEmptyFile(value)) return this.#nullOrAbsent(absence);
    return has(inputs, "any") ? this.#empty([], value, absence) : undefined;
  }

  /** The value of a control that was on the form, or had to be, and has sent nothing. */
  #unsent(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    if (takesBoolean(inputs)) return false;
    const checkbox = inputs.find((input) => input.type === "checkbox");
    if (checkbox !== undefined) return checkbox.unchecked;
    if (has(inputs, "array")) return [];
    // A group of radio buttons sends nothing until one is chosen.
    if (has(inputs, "null") && (node !== NOTHING || has(inputs, "literal"))) return null;
    if (node !== NOTHING) return undefined;

    // The error then names the missing members, and an object of checkboxes is whole.
    const isGroup = absence === "required" && inputs.length === 1 && path.length < MAX_GROUP_DEPTH;
    return isGroup && has(inputs, "object")
      ? this.#object(inputs, node, path, "optional")
      : undefined;
  }

  #scalar(inputs: readonly Input[], { values, hints }: FieldNode, absence: Absence): unknown {
    if (values.length > 1) {
      // A hidden `false` comes before the checkbox that overrides it.
      if (has(inputs, "checkbox") && values.length === 2) return values[1];
      const isCheckbox = takesBoolean(inputs) && values.every((value) => BOOLEANS.has(value));
      return isCheckbox ? BOOLEANS.get(values.at(-1)) : values;
    }

    // A pasted number often has a space beside it.
    const sent = values[0]!;
    const isNumber = typeof sent === "string" && takesNumber(inputs) && !has(inputs, "text");
    const value = isNumber ? sent.trim() : sent;
    if (isEmptyInput(value)) return this.#empty(inputs, value, absence);
    if (typeof value !== "string") return value;

    // A browser sends each line break as CRLF, but counts it as one character for `maxlength`.
    const hasBreaks = this.#options.isForm && value.includes("\r") && !isLeftAlone(values, hints);
    const text = hasBreaks ? value.replaceAll("\r\n", "\n") : value;
    return readText(inputs, text, this.#options.zone);
  }

  #empty(inputs: readonly Input[], value: unknown, absence: Absence): unknown {
    // A file input cannot show the stored file, so leaving it empty does not ask to delete that.
    const isFile = isEmptyFile(value) || takesFile(inputs);
    if (isFile && absence !== "required") return undefined;
    if (has(inputs, "null")) return this.#nullOrAbsent(absence);
    if (isFile) return undefined;

    if (takesEmptyText(inputs)) return this.#options.omitEmpty ? undefined : "";
    const isOmitted = this.#options.omitEmpty && has(inputs, "formatted");
    if (absence === "unchanged" && !isOmitted) return REQUIRED;
    // The schema's message for a format says more than the one for a missing string.
    return absence === "required" && has(inputs, "formatted") ? "" : undefined;
  }

  #list(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    const lists = inputs.filter((input) => input.type === "array");
    const first = itemInputs(lists, 0);
    const takesRows = has(first, "object") || has(first, "array");
    const isTuple = lists.some(({ items }) => items.length > 0);

    // Rails puts an empty `tags[]` before a list's boxes, so that unchecking all clears the list.
    const mayBeCleared = this.#options.isForm && node.isList;
    const hasPlaceholder = mayBeCleared && node.values[0] === "" && !isTuple &&
      !has(first, "null") &&
      (node.values.length === 1 || node.isShown);
    if (hasPlaceholder && node.values.length === 1 && node.children === undefined) {
      return has(inputs, "null") ? null : [];
    }

    const isListed = (row: FieldNode) =>
      isTuple || !(isRemoved(row) && inputsAt(first, [REMOVE_ROW]).length === 0) &&
        (has(first, "null") || !has(first, "object") || !isBlank(row, first));
    const items = node.children
      ? this.#numberedItems(node, takesRows, isListed)
      : node.values.slice(hasPlaceholder ? 1 : 0).map(leaf);
    if (items instanceof Unreadable) return items;

    // Spare lists and file inputs at the end can go, since that moves no other item.
    if (!isTuple && (takesRows || takesFile(first))) {
      while (items.length > 0 && isBlank(items.at(-1)!, first)) items.pop();
      if (items.length === 0) return takesRows || absence === "required" ? [] : undefined;
    }

    const holdsEmpty = has(first, "null") || (takesEmptyText(first) && !this.#options.omitEmpty);
    if (!holdsEmpty && absence !== "required" && isBlank(node)) {
      const isCleared = absence === "unchanged" || mayBeCleared;
      return has(inputs, "null") ? this.#nullOrAbsent(absence) : isCleared ? [] : undefined;
    }
    return items.map((item, index) =>
      this.#item(isTuple ? itemInputs(lists, index) : first, item, [...path, index])
    );
  }

  /** An item is never left out, since those after it would move to other rows of the form. */
  #item(inputs: readonly Input[], node: FieldNode, path: Path): unknown {
    if (node.children && has(inputs, "null") && isBlank(node, inputs)) return null;

    const value = this.#convert(inputs, node, path, "required");
    if (value !== undefined && !(value instanceof Unreadable)) return value;

    if (value === undefined) {
      if (takesEmptyText(inputs)) return node.values[0] ?? "";
      if (has(inputs, "undefined")) return undefined;
    }
    this.issues.push({ message: (value ?? REQUIRED).message, path });
    return null;
  }

  /** The numbers of rows only give their order. Those of plain values are their positions. */
  #numberedItems(
    node: FieldNode,
    takesRows: boolean,
    isListed: (row: FieldNode) => boolean,
  ): FieldNode[] | Unreadable {
    const children = node.children!;
    let keys = [...children.keys()];
    if (!keys.every(isIndex)) return new Unreadable("must have items with numbers");
    keys.sort((a, b) => Number(a) - Number(b));

    if (takesRows) keys = keys.filter((key) => isListed(children.get(key)!));
    else {
      const length = Number(keys.at(-1)) + 1;
      this.#skippedItems += length - keys.length;
      if (this.#skippedItems > MAX_SKIPPED_ITEMS) return new Unreadable("skips too many items");
      keys = Array.from({ length }, (_, index) => String(index));
    }
    node.itemKeys = keys;
    return keys.map((key) => children.get(key) ?? new FieldNode());
  }
}
