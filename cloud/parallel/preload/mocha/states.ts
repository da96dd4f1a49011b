/** Mocha's suites, tests, hooks and errors as JSON, in a copy, and their counterparts in the leader. */
import { type Item, type ItemState, LISTS, type MochaClass, type Suite } from "./types.ts";
import { toPlainData } from "../plain_data.ts";

const ROOT_ID = "root";
const MAX_CAUSES = 10;
/** Reporters read any other member, also one that a test has added, as mochawesome's `addContext()` does. */
const UNSENT_MEMBER =
  /^(?:_(?!(?:currentRetry|retries|timeout)$).*|parent|ctx|fn|timer|callback|err|suites|tests|root)$/;

/** Returns the members of an error that JSON can carry, with compared values as Mocha shows them. */
export function describeError(thrown: unknown, mocha: MochaClass, depth = 0): object {
  const error = Object(thrown) as Record<string, unknown>;
  const plain = Object.entries(error).filter(([, value]) =>
    /^(?:string|number|boolean)$/.test(typeof value)
  );
  const { name, message, stack, actual, expected, cause } = error;

  const kindOf = (value: unknown) => Object.prototype.toString.call(value);
  const hasDiff = expected !== undefined && kindOf(actual) === kindOf(expected);
  const show = (value: unknown) => typeof value === "string" ? value : mocha.utils.stringify(value);
  return {
    ...Object.fromEntries(plain),
    ...toPlainData({ name, message, stack }) as object,
    ...hasDiff && { actual: show(actual), expected: show(expected) },
    ...cause && depth < MAX_CAUSES ? { cause: describeError(cause, mocha, depth + 1) } : {},
  };
}

export function reviveError(members: object): Error {
  const { name, message, stack, cause, ...others } = members as Error;
  const error = new Error(message, cause ? { cause: reviveError(cause) } : {});
  Object.defineProperty(error, "name", { value: name, writable: true, configurable: true });
  return Object.assign(error, { stack }, others);
}

/** Returns an item and all that it contains, each after its parent. */
export function withContents(item: Item): Item[] {
  const contents = LISTS.flatMap((list) => item[list] as Item[] | undefined ?? []);
  return [item, ...contents.flatMap(withContents)];
}

/** A copy's items as it reports them. */
export class States {
  readonly #fileOf: (item: Item) => string;
  readonly #places = new Map<Item, Pick<ItemState, "id" | "list">>();
  /** The number of IDs that have been given with each start. */
  readonly #counts = new Map<string, number>();

  constructor(fileOf: (item: Item) => string) {
    this.#fileOf = fileOf;
  }

  /** Returns an ID that depends only on the item's file and its place in that file. */
  idOf(item: Item): string {
    return this.#placeOf(item).id;
  }

  stateOf(item: Item): ItemState {
    const members = Object.entries(item)
      .filter(([name, value]) => value !== undefined && !UNSENT_MEMBER.test(name))
      .map(([name, value]) => [name, typeof value === "function" ? undefined : toPlainData(value)]);
    return {
      ...this.#placeOf(item),
      parentId: item.parent && this.idOf(item.parent),
      // An error outside of all tests comes with an item that has no type.
      type: "suites" in item ? "suite" : item.type ?? "test",
      slowMs: item.slow(),
      members: Object.fromEntries(members),
    };
  }

  #placeOf(attempt: Item): Pick<ItemState, "id" | "list"> {
    const item = attempt.retriedTest?.() ?? attempt;
    const { parent } = item;
    if (parent === undefined) return { id: ROOT_ID, list: undefined };
    const known = this.#places.get(item);
    if (known !== undefined) return known;

    const list = LISTS.find((list) => parent[list].includes(item));
    const hasFile = parent.root && item.type !== "hook";
    const start = `${hasFile ? this.#fileOf(item) : this.idOf(parent)}/${list}`;
    const count = (this.#counts.get(start) ?? 0) + 1;
    this.#counts.set(start, count);

    const place = { id: `${start}${count}`, list };
    this.#places.set(item, place);
    return place;
  }
}

/** The leader's counterparts of the copies' items, which the user's reporter sees. */
export class Counterparts {
  readonly #classes: MochaClass;
  readonly #items = new Map<string, Item>();

  constructor(classes: MochaClass, root: Suite) {
    this.#classes = classes;
    this.#items.set(ROOT_ID, root);
    // The copies report the hooks of `--require` too.
    for (const list of LISTS) root[list] = [];
  }

  /** Returns the counterpart of an item, as that is now. */
  update(state: ItemState): Item {
    const item = this.#items.get(state.id) ?? this.#create(state);
    item.slow(state.slowMs);
    return Object.assign(item, state.members);
  }

  #create({ id, parentId, list, type, members: { title } }: ItemState): Item {
    const { Suite, Test, Hook } = this.#classes;
    const parent = (this.#items.get(parentId ?? ROOT_ID) ?? this.#items.get(ROOT_ID)) as Suite;
    const item = type === "suite"
      ? new Suite(title)
      : new (type === "test" ? Test : Hook)(title, () => {});

    item.parent = parent;
    item["ctx"] ??= {};
    if (list !== undefined) parent[list].push(item);
    this.#items.set(id, item);
    return item;
  }
}
