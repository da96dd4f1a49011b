/** The names of fields that stand for rows and objects: `lines[0][qty]`, `lines.0.qty` and `tags[]`. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { HttpError } from "../http_error.ts";
import type { Field } from "../request/body_readers.ts";
import { inputsAt, type Shape } from "../validation/input_shape.ts";
import { UnnumberedRows } from "./_unnumbered_rows.ts";
import { type Hints, isHint, parseHint, separateHints } from "./stored_hints.ts";

/** The hidden field whose values name the controls that send nothing when they are left empty. */
export const SHOWN_FIELDS = "_fields";

/** The field of a row that removes the row if it is checked. */
export const REMOVE_ROW = "_destroy";

/** A name with more keys or more characters is not taken apart. */
const MAX_KEYS = 32;
const MAX_NAME_LENGTH = 500;

/** The most keys of a request after the first of each name. A key of two bytes costs hundreds. */
const MAX_NESTED_KEYS = 50_000;

const NESTED_NAME = /^[^[\].]+(?:\[[^[\]]*\]|\.[^[\].]+)+$/;
const KEY = /\[(?<inBrackets>[^[\]]*)\]|[^[\].]+/g;
const INDEX = /^(?:0|[1-9]\d{0,14})$/;

/** Returns the keys of a name, from the outside in. The key of `[]` is empty. */
export function keysOf(name: string): string[] {
  if (name.length > MAX_NAME_LENGTH || !NESTED_NAME.test(name)) return [name];
  const keys = Array.from(name.matchAll(KEY), (match) => match.groups!["inBrackets"] ?? match[0]);
  return keys.length > MAX_KEYS ? [name] : keys;
}

/** Whether a key is a position in a list. */
export function isIndex(key: string): boolean {
  return INDEX.test(key);
}

/** All that was sent under a name, and under the names that begin with it. */
export class FieldNode {
  readonly values: Field[1][] = [];
  children: Map<string, FieldNode> | undefined;
  /** The key of each item, once the children were read as a list. */
  itemKeys: readonly string[] | undefined;
  /** Whether its name ends in `[]`. */
  isList = false;
  /** Whether {@linkcode SHOWN_FIELDS} names it. */
  isShown = false;
  /** What the form has said about the stored value. */
  hints: Hints | undefined;
  /** The value that the typed client has stated, in place of what the fields would mean. */
  exact: unknown;
  /** In the root, the name of a field like `lines[][qty]` whose row is not certain. */
  ambiguousName: string | undefined;

  /**
   * Arranges fields by the keys that `split` finds in their names. With `addsShown`, each control that
   * {@linkcode SHOWN_FIELDS} names gets a node in place of that field.
   */
  static of(
    fields: readonly Field[],
    split: (name: string) => readonly string[],
    addsShown: boolean,
    shape: Shape,
    exact: readonly [name: string, value: unknown][] = [],
  ): FieldNode {
    const root = new FieldNode();
    root.children = new Map();

    const lists = new Map<FieldNode, UnnumberedRows>();
    let nestedKeys = 0;
    const countKeys = (name: string) => {
      const keys = split(name);
      nestedKeys += keys.length - 1;
      if (nestedKeys > MAX_NESTED_KEYS) {
        throw new HttpError(413, "The form has too many nested fields");
      }
      return keys;
    };

    const hints: Field[] = [];
    for (const field of separateHints(fields)) {
      if (addsShown && isHint(field[0])) {
        hints.push(field);
        continue;
      }

      const value = field[1];
      const isShown = addsShown && field[0] === SHOWN_FIELDS && typeof value === "string";
      const name = isShown ? value : field[0];
      const keys = countKeys(name);
      const node = root.#reach(
        keys,
        (list, at) =>
          getOrInsert(lists, list, () => new UnnumberedRows()).add({
            name,
            keys: keys.slice(at + 1),
            value: isShown ? undefined : value,
            shape: () => inputsAt(shape(), keys),
          }),
      );
      if (isShown) node.isShown = true;
      else node.values.push(value);
    }

    // A hint is about a control that the form has, and adds none.
    for (const [fieldName, value] of hints) {
      const { kind, name } = parseHint(fieldName);
      const node = root.find(countKeys(name));
      if (node) getOrInsert(node.hints ??= new Map(), kind, () => []).push(String(value));
    }

    for (const [name, value] of exact) root.#reach(countKeys(name), () => 0).exact = value;

    for (const rows of lists.values()) root.ambiguousName ??= rows.ambiguousName();
    return root;
  }

  /** Returns the node at some keys, if there is one. */
  find(keys: readonly string[]): FieldNode | undefined {
    return keys.reduce<FieldNode | undefined>(
      (node, key) => key === "" ? node : node?.children?.get(key),
      this,
    );
  }

  /** Returns the node at some keys, and adds it if it is missing. */
  #reach(
    keys: readonly string[],
    rowOf: (list: FieldNode, at: number) => number,
    at = 0,
  ): FieldNode {
    const isAppended = at > 0 && keys[at] === "";
    if (at === keys.length || (isAppended && at === keys.length - 1)) {
      this.isList ||= isAppended;
      return this;
    }

    const key = isAppended ? String(rowOf(this, at)) : keys[at]!;
    let child = (this.children ??= new Map()).get(key);
    if (child === undefined) this.children.set(key, child = new FieldNode());
    return child.#reach(keys, rowOf, at + 1);
  }
}
