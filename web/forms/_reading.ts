/** Turns the fields of one request into the value that a shape describes. */
import { setMember } from "../../_internal/records.ts";
import type { SchemaIssue } from "../../_internal/standard_schema.ts";
import type { TimeZone } from "../../_internal/time_zone.ts";
import { isEmptyFile, isEmptyInput } from "../request/empty_input.ts";
import { isBox, isCheckedByDefault, MAX_GROUP_DEPTH, maySendNothing } from "./_checked_defaults.ts";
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
} from "./_shape.ts";
import { FieldNode, isIndex } from "./field_names.ts";

/** The most positions that the lists of one request may skip: each costs an item. */
const MAX_SKIPPED_ITEMS = 10_000;

const REQUIRED = /* @__PURE__ */ new Unreadable("is required");

/** A field that was not sent. */
const NOTHING = /* @__PURE__ */ new FieldNode();

export interface ReadingOptions {
  /** Whether the fields are a form's, in which an unchecked box is not sent. */
  readonly isForm: boolean;
  readonly omitEmpty: boolean;
  readonly zone: TimeZone | undefined;
}

/**
 * The meaning of an absent member: a mistake, its default, or, in an update, its old value. An empty
 * input must not pass for the last.
 */
type Absence = "required" | "optional" | "unchanged";

type Path = readonly (string | number)[];

/**
 * Whether a node has an input, and all of its inputs were left empty. With the inputs of a `row`, the
 * hidden `false` of an unchecked box counts for nothing.
 */
function isBlank(node: FieldNode, row: readonly Input[] = []): boolean {
  const hasEmptyInput = ({ values, children }: FieldNode): boolean =>
    values.some(isEmptyInput) || [...children?.values() ?? []].some(hasEmptyInput);
  const isEmpty = ({ values, children, exact }: FieldNode, inputs: readonly Input[]): boolean =>
    exact === undefined && values.every((value) =>
      isEmptyInput(value) || (BOOLEANS.get(value) === false && takesBoolean(inputs))
    ) && [...children ?? []].every(([key, child]) =>
      isEmpty(child, inputsAt(inputs, [key]))
    );
  return hasEmptyInput(node) && isEmpty(node, row);
}

function takesFile(inputs: readonly Input[]): boolean {
  return has(inputs, "file") || has(inputs, "base64");
}

function itemInputs(lists: readonly ArrayInput[], index: number): readonly Input[] {
  return lists.flatMap(({ items, rest }) => (items[index] ?? rest)?.() ?? ANY);
}

function leaf(value: FieldNode["values"][number]): FieldNode {
  const node = new FieldNode();
  node.values.push(value);
  return node;
}

/** Returns the fields as they came: one value as it is, and several as a list. */
function asSent({ values, children, exact }: FieldNode): unknown {
  if (exact !== undefined) return exact;
  if (children === undefined) return values.length > 1 ? values : values[0];

  const object: Record<string, unknown> = {};
  for (const [key, child] of children) setMember(object, key, asSent(child));
  return object;
}

/** Keeps the alternatives of a union whose discriminators were sent. */
function fitting(objects: readonly ObjectInput[], node: FieldNode): readonly ObjectInput[] {
  if (objects.length < 2) return objects;

  const fits = ({ members }: ObjectInput) =>
    [...members].every(([name, shape]) => {
      const text = node.children?.get(name)?.values.at(-1);
      const inputs = shape();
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
  /** The boxes that the form lacks, which the schema's default must not check. */
  readonly unchanged: Path[] = [];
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
      objects.length > 0 && objects.every(({ required }) => required.has(name));
    const isChecked = (name: string) =>
      this.#options.isForm && objects.length > 0 &&
      objects.every((object) => isCheckedByDefault(object, name));
    const result: Record<string, unknown> = {};

    const read = (name: string, child: FieldNode) => {
      const shapes = objects.flatMap(({ members, rest }) => members.get(name) ?? rest ?? []);
      const member = shapes.length === 1 ? shapes[0]!() : shapes.flatMap((shape) => shape());
      // A group that is left out would get its default, and so have its boxes checked again.
      const isGroup = has(member, "object") && !isBox(member) && isChecked(name);
      const absence = isGroup || isRequired(name) ? "required" : ifOptional;
      const value = isGroup && child.exact === undefined && child.children === undefined &&
          child.values.length === 0
        ? this.#object(member, NOTHING, [...path, name], "optional")
        : this.#value(member.length > 0 ? member : ANY, child, [...path, name], absence);
      if (value === undefined) return;

      setMember(result, name, value);
      if (value instanceof Blob && has(member, "base64")) {
        this.uploads.push(async () => {
          setMember(result, name, new Uint8Array(await value.arrayBuffer()).toBase64());
        });
      }
    };
    for (const [name, child] of node.children ?? []) read(name, child);

    // A form sends nothing for an unchecked box or an empty list.
    const [first] = objects;
    if (!this.#options.isForm || first === undefined) return result;
    for (const name of first.required) {
      if (!node.children?.has(name) && isRequired(name)) read(name, NOTHING);
    }
    for (const [name, shape] of first.members) {
      if (node.children?.has(name) || isRequired(name) || !isChecked(name)) continue;

      if (objects.some(({ isPartial }) => isPartial?.(name))) {
        if (!objects.some(({ isTransformed }) => isTransformed)) {
          this.unchanged.push([...path, name]);
        }
        continue;
      }

      const isTooDeep = node === NOTHING && path.length >= MAX_GROUP_DEPTH;
      if (isTooDeep ? isBox(shape()) : maySendNothing(shape())) read(name, NOTHING);
    }
    return result;
  }

  /** Returns `undefined` for a value that is absent. */
  #value(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    const value = this.#convert(inputs, node, path, absence);
    if (!(value instanceof Unreadable)) return value;

    this.issues.push({ message: value.message, path });
    return undefined;
  }

  #convert(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    const { values, children, exact } = node;
    if (exact !== undefined) return exact;
    if (children === undefined && values.length === 0) {
      return this.#unsent(inputs, node, path, absence);
    }
    if (has(inputs, "json") && children === undefined && values.length === 1) {
      const value = this.#json(inputs, node, absence);
      if (value !== undefined || has(inputs, "any")) return value;
    }
    if (has(inputs, "any")) {
      if (has(inputs, "null") && isBlank(node)) return null;
      return this.#options.omitEmpty && isBlank(node) ? undefined : asSent(node);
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

    if (isBlank(node) && has(inputs, "null")) return null;
    if (isBlank(node) && absence === "optional") return undefined;
    return this.#object(inputs, node, path, "optional");
  }

  /** Reads the only field of a JSON column. Without a result, its validator's own rules apply. */
  #json(inputs: readonly Input[], { values, isList }: FieldNode, absence: Absence): unknown {
    const value = values[0]!;
    if (isList) return has(inputs, "any") ? values : undefined;
    if (!isEmptyInput(value)) return typeof value === "string" ? readJson(inputs, value) : value;

    // An empty text is not JSON, so it cannot stand for an empty string.
    if (has(inputs, "null") && !isEmptyFile(value)) return null;
    return has(inputs, "any") ? this.#empty([], value, absence) : undefined;
  }

  /** The value of a control that was on the form, or had to be, and has sent nothing. */
  #unsent(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    if (takesBoolean(inputs)) return false;
    const checkbox = inputs.find((input) => input.type === "checkbox");
    if (checkbox !== undefined) return checkbox.unchecked;
    if (has(inputs, "array")) return [];
    if (node !== NOTHING) return has(inputs, "null") ? null : undefined;

    // The error then names the missing members, and an object of checkboxes is whole. The depth ends
    // a schema that requires itself.
    const isGroup = absence === "required" && inputs.length === 1 && path.length < MAX_GROUP_DEPTH;
    return isGroup && has(inputs, "object")
      ? this.#object(inputs, node, path, "optional")
      : undefined;
  }

  #scalar(inputs: readonly Input[], { values }: FieldNode, absence: Absence): unknown {
    if (values.length > 1) {
      // A hidden `false` comes before the checkbox that overrides it.
      if (has(inputs, "checkbox") && values.length === 2) return values[1];
      const isCheckbox = takesBoolean(inputs) && values.every((value) => BOOLEANS.has(value));
      return isCheckbox ? BOOLEANS.get(values.at(-1)) : values;
    }

    const value = values[0]!;
    if (isEmptyInput(value)) return this.#empty(inputs, value, absence);
    if (typeof value !== "string") return value;

    // A browser sends each line break as CRLF, but counts it as one character for `maxlength`.
    const text = this.#options.isForm ? value.replaceAll("\r\n", "\n") : value;
    return readText(inputs, text, this.#options.zone);
  }

  #empty(inputs: readonly Input[], value: unknown, absence: Absence): unknown {
    // A file input cannot show the stored file, so leaving it empty does not ask to delete that.
    const isFile = isEmptyFile(value) || takesFile(inputs);
    if (isFile && absence !== "required") return undefined;
    if (has(inputs, "null")) return null;
    if (isFile) return undefined;

    if (takesEmptyText(inputs)) return this.#options.omitEmpty ? undefined : "";
    if (absence === "unchanged") return REQUIRED;
    // The schema's message for a format says more than the one for a missing string.
    return absence === "required" && has(inputs, "formatted") ? "" : undefined;
  }

  #list(inputs: readonly Input[], node: FieldNode, path: Path, absence: Absence): unknown {
    const lists = inputs.filter((input) => input.type === "array");
    const first = itemInputs(lists, 0);
    const hasRows = has(first, "object") || has(first, "array");
    const items = node.children ? this.#numberedItems(node, hasRows) : node.values.map(leaf);
    if (items instanceof Unreadable) return items;

    // Spare rows and file inputs at the end can go, since that moves no other item.
    const isTuple = lists.some(({ items }) => items.length > 0);
    if (!isTuple && (hasRows || takesFile(first))) {
      while (items.length > 0 && isBlank(items.at(-1)!, first)) items.pop();
      if (items.length === 0) return hasRows || absence === "required" ? [] : undefined;
    }

    const holdsEmpty = has(first, "null") || (takesEmptyText(first) && !this.#options.omitEmpty);
    // Rails puts an empty `tags[]` before a list's boxes, so that unchecking all clears the list.
    const mayBeCleared = this.#options.isForm && node.isList;
    const isPlaceholder = mayBeCleared && items.length === 1 && !isTuple && !has(first, "null");
    if ((!holdsEmpty || isPlaceholder) && absence !== "required" && isBlank(node)) {
      const isCleared = absence === "unchanged" || mayBeCleared;
      return has(inputs, "null") ? null : isCleared ? [] : undefined;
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
  #numberedItems(node: FieldNode, hasRows: boolean): FieldNode[] | Unreadable {
    const children = node.children!;
    let keys = [...children.keys()];
    if (!keys.every(isIndex)) return new Unreadable("must have items with numbers");
    keys.sort((a, b) => Number(a) - Number(b));

    if (!hasRows) {
      const length = Number(keys.at(-1)) + 1;
      this.#skippedItems += length - keys.length;
      if (this.#skippedItems > MAX_SKIPPED_ITEMS) return new Unreadable("skips too many items");
      keys = Array.from({ length }, (_, index) => String(index));
    }
    node.itemKeys = keys;
    return keys.map((key) => children.get(key) ?? new FieldNode());
  }
}
