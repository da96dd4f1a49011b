/**
 * The methods and members of strings, numbers and collections. Names are looked up only in these tables,
 * so a script never reaches a property of a JavaScript object.
 */
import { matcherOf } from "./_patterns.ts";
import {
  asBoolean,
  asDouble,
  asLambda,
  asLong,
  asString,
  type Budget,
  cannotCast,
  cast,
  classOf,
  compare,
  equals,
  HostObject,
  isNumber,
  ITEM_BYTES,
  itemsOf,
  ScriptError,
  toText,
  type Value,
} from "./values.ts";

type Methods<Self> = Readonly<
  Record<string, (self: Self, parameters: Value[], budget: Budget) => Value | void>
>;
type Collection = Value[] | Set<Value>;
type Dictionary = Map<Value, Value>;

/** Items that a native method moves or compares in the time of one step. */
const ITEMS_PER_STEP = 16;

function indexIn(length: number, given: Value | undefined): number {
  const index = Number(asLong(given));
  if (index >= 0 && index < length) return index;
  throw new ScriptError(
    `Index ${index} out of bounds for length ${length}`,
    "index_out_of_bounds_exception",
  );
}

function boundsIn(length: number, [from, to = BigInt(length)]: Value[]): [number, number] {
  const end = indexIn(length + 1, to);
  return [indexIn(end + 1, from), end];
}

function indexOf(items: Iterable<Value>, wanted: Value | undefined, budget: Budget): number {
  const list = Array.isArray(items) ? items : [...items];
  budget.step(Math.floor(list.length / ITEMS_PER_STEP));
  return list.findIndex((item) => equals(item, wanted ?? null, budget));
}

export function join(items: Value[], separator: string, budget: Budget): string {
  const texts = items.map((item) => toText(item, budget));
  budget.allocate(texts.reduce((sum, { length }) => sum + length + separator.length, 0));
  return texts.join(separator);
}

export function hashOf(text: string): bigint {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash, 31) + text.charCodeAt(at) | 0;
  return BigInt(hash);
}

function replacing(most: number): Methods<string>[string] {
  return (text, [pattern, make]) => {
    const matcher = matcherOf(pattern, text);
    return matcher.replace(() => asString(asLambda(make)(matcher)), most);
  };
}

const STRINGS: Methods<string> = {
  length: (text) => BigInt(text.length),
  isEmpty: (text) => text === "",
  charAt: (text, [at]) => text[indexIn(text.length, at)]!,
  substring: (text, bounds) => text.slice(...boundsIn(text.length, bounds)),
  indexOf: (text, [part, from = 0n]) => BigInt(text.indexOf(asString(part), asDouble(from))),
  lastIndexOf(text, [part], budget) {
    // Unlike the search forwards, it may compare the whole part at each place.
    budget.step(Math.floor(text.length * asString(part).length / ITEMS_PER_STEP ** 2));
    return BigInt(text.lastIndexOf(asString(part)));
  },
  contains: (text, [part]) => text.includes(asString(part)),
  startsWith: (text, [part]) => text.startsWith(asString(part)),
  endsWith: (text, [part]) => text.endsWith(asString(part)),
  toLowerCase: (text) => text.toLowerCase(),
  toUpperCase: (text) => text.toUpperCase(),
  trim: (text) => text.trim(),
  concat: (text, [other], budget) => join([text, asString(other)], "", budget),
  equalsIgnoreCase: (text, [other]) =>
    other !== null && text.toLowerCase() === asString(other).toLowerCase(),
  replace: (text, [old, now], budget) =>
    join(split(text, asString(old), budget), asString(now), budget),
  replaceAll: replacing(Infinity),
  replaceFirst: replacing(1),
  splitOnToken: (text, [token], budget) => split(text, asString(token), budget),
  hashCode: hashOf,
};

function split(text: string, token: string, budget: Budget): string[] {
  budget.allocate(ITEM_BYTES * text.length / Math.max(1, token.length) / 4);
  return text.split(token);
}

const NUMBERS: Methods<bigint | number> = {
  intValue: (number) => cast(number, "int", true),
  longValue: (number) => cast(number, "long", true),
  floatValue: (number) => cast(number, "float", true),
  doubleValue: (number) => Number(number),
  isNaN: (number) => Number.isNaN(number),
};

function add(self: Collection, items: Value[], budget: Budget): boolean {
  const before = sizeOf(self);
  budget.allocate(ITEM_BYTES * items.length);
  for (const item of items) {
    if (Array.isArray(self)) self.push(item);
    else self.add(budget.scan(item));
  }
  return sizeOf(self) > before;
}

function sizeOf(self: Collection): number {
  return Array.isArray(self) ? self.length : self.size;
}

/** The keys or the values of a map, with the way in which removing some of them changes the map. */
const views = new WeakMap<Collection, (removed: boolean[]) => void>();

function viewOf(map: Dictionary, items: Collection, budget: Budget): Collection {
  budget.allocate(2 * ITEM_BYTES * map.size);
  let keys = [...map.keys()];
  views.set(items, (removed) => {
    keys = keys.filter((key, at) => !removed[at] || !map.delete(key));
  });
  return items;
}

function removeIf(self: Collection, test: (item: Value) => boolean, budget: Budget): boolean {
  const items = itemsOf(self, budget);
  const removed = items.map(test);
  views.get(self)?.(removed);
  if (Array.isArray(self)) self.length = 0;
  else self.clear();
  add(self, items.filter((_, at) => !removed[at]), budget);
  return removed.includes(true);
}

export function sort(list: Value[], order: Value | undefined, budget: Budget): Value[] {
  return list.sort((a, b) => {
    budget.step();
    return order ? asDouble(asLambda(order)(a, b)) : compare(budget.scan(a), b);
  });
}

function test(given: Value | undefined): (item: Value) => boolean {
  return (item) => asBoolean(asLambda(given)(item));
}

/** A stream is a list here, so each of its steps runs to its end before the next. */
const COLLECTIONS: Methods<Collection> = {
  size: (self) => BigInt(sizeOf(self)),
  getLength: (self) => BigInt(sizeOf(self)),
  isEmpty: (self) => sizeOf(self) === 0,
  contains: (self, [item], budget) =>
    self instanceof Set ? self.has(item!) : indexOf(self, item, budget) >= 0,
  containsAll: (self, [items], budget) =>
    itemsOf(items, budget).every((item) => indexOf(self, item, budget) >= 0),
  add: (self, [item], budget) => add(self, [item ?? null], budget),
  addAll: (self, [items], budget) => add(self, itemsOf(items, budget), budget),
  remove: (self, [item], budget) => removeIf(self, (one) => equals(one, item!, budget), budget),
  removeIf: (self, [given], budget) => removeIf(self, test(given), budget),
  removeAll(self, [given], budget) {
    const items = itemsOf(given, budget);
    return removeIf(self, (item) => indexOf(items, item, budget) >= 0, budget);
  },
  retainAll(self, [given], budget) {
    const items = itemsOf(given, budget);
    return removeIf(self, (item) => indexOf(items, item, budget) < 0, budget);
  },
  clear: (self, _, budget) => void removeIf(self, () => true, budget),
  forEach: (self, [run], budget) => itemsOf(self, budget).forEach((item) => asLambda(run)(item)),
  join: (self, [separator], budget) => join(itemsOf(self, budget), asString(separator), budget),
  stream: (self, _, budget) => itemsOf(self, budget),
  toArray: (self, _, budget) => itemsOf(self, budget),
  filter: (self, [given], budget) => itemsOf(self, budget).filter(test(given)),
  map: (self, [change], budget) => itemsOf(self, budget).map((item) => asLambda(change)(item)),
  sorted: (self, [order], budget) => sort(itemsOf(self, budget), order, budget),
  distinct: (self, _, budget) =>
    itemsOf(self, budget).filter((item, at, all) => indexOf(all, item, budget) === at),
  limit: (self, [count], budget) => itemsOf(self, budget).slice(0, asDouble(count)),
  anyMatch: (self, [given], budget) => itemsOf(self, budget).some(test(given)),
  allMatch: (self, [given], budget) => itemsOf(self, budget).every(test(given)),
  noneMatch: (self, [given], budget) => !itemsOf(self, budget).some(test(given)),
  findFirst: (self, _, budget) => new Optional(itemsOf(self, budget)[0] ?? null),
  find: (self, [given], budget) => itemsOf(self, budget).find(test(given)),
  collect: (self, [collector], budget) => asLambda(collector)(itemsOf(self, budget)),
  sum(self, _, budget) {
    const items = itemsOf(self, budget);
    return items.every((item) => typeof item === "bigint")
      ? BigInt.asIntN(64, items.reduce((sum, item) => sum + item, 0n))
      : items.reduce((sum: number, item) => sum + asDouble(item), 0);
  },
  mapToDouble: (self, [change], budget) =>
    itemsOf(self, budget).map((item) => asDouble(asLambda(change)(item))),
};

const SYNONYMS = new Map([
  ["count", "size"],
  ["toList", "stream"],
  ["asList", "stream"],
  ["findAll", "filter"],
  ["any", "anyMatch"],
  ["every", "allMatch"],
  ["each", "forEach"],
  ["mapToInt", "map"],
  ["mapToLong", "map"],
]);

const LISTS: Methods<Value[]> = {
  ...COLLECTIONS,
  get: (list, [at]) => list[indexIn(list.length, at)]!,
  set: (list, [at, item]) => list.splice(indexIn(list.length, at), 1, item ?? null)[0]!,
  add(list, parameters, budget) {
    if (parameters.length < 2) return add(list, parameters, budget);
    budget.allocate(ITEM_BYTES);
    budget.step(Math.floor(list.length / ITEMS_PER_STEP));
    list.splice(indexIn(list.length + 1, parameters[0]), 0, parameters[1]!);
  },
  remove(list, [at], budget) {
    budget.step(Math.floor(list.length / ITEMS_PER_STEP));
    return list.splice(indexIn(list.length, at), 1)[0]!;
  },
  indexOf: (list, [item], budget) => BigInt(indexOf(list, item, budget)),
  subList: (list, bounds, budget) => itemsOf(list.slice(...boundsIn(list.length, bounds)), budget),
  sort: (list, [order], budget) => void sort(list, order, budget),
};

function put(map: Dictionary, key: Value | undefined, item: Value | undefined, budget: Budget) {
  const old = map.get(key ?? null);
  if (old === undefined) budget.allocate(2 * ITEM_BYTES);
  map.set(key ?? null, item ?? null);
  return old;
}

export function putAll(map: Dictionary, other: Value | undefined, budget: Budget): void {
  if (!(other instanceof Map)) throw cannotCast(other, "Map");
  budget.step(other.size);
  for (const [key, item] of other) put(map, key, item, budget);
}

const MAPS: Methods<Dictionary> = {
  size: (map) => BigInt(map.size),
  isEmpty: (map) => map.size === 0,
  get: (map, [key]) => map.get(key!),
  getOrDefault: (map, [key, otherwise]) => map.has(key!) ? map.get(key!) : otherwise,
  containsKey: (map, [key]) => map.has(key!),
  containsValue: (map, [item], budget) => indexOf(map.values(), item, budget) >= 0,
  put: (map, [key, item], budget) => put(map, key, item, budget),
  putIfAbsent: (map, [key, item], budget) => map.get(key!) ?? put(map, key, item, budget),
  putAll: (map, [other], budget) => putAll(map, other, budget),
  computeIfAbsent(map, [key = null, make], budget) {
    if ((map.get(key) ?? null) === null) put(map, key, asLambda(make)(key), budget);
    return map.get(key);
  },
  merge(map, [key = null, item = null, combine], budget) {
    const old = map.get(key) ?? null;
    put(map, key, old === null ? item : asLambda(combine)(old, item), budget);
    return map.get(key);
  },
  remove(map, [key]) {
    const old = map.get(key!);
    map.delete(key!);
    return old;
  },
  clear: (map) => map.clear(),
  keySet: (map, _, budget) => viewOf(map, new Set(map.keys()), budget),
  values: (map, _, budget) => viewOf(map, [...map.values()], budget),
  entrySet: (map, _, budget) =>
    viewOf(map, new Set(Array.from(map.keys(), (key) => new Entry(map, key))), budget),
  forEach: (map, [run]) => [...map].forEach((entry) => asLambda(run)(...entry)),
};

class Entry extends HostObject {
  readonly className = "Map.Entry";

  constructor(readonly map: Dictionary, readonly key: Value) {
    super();
  }

  call(method: string, [item = null]: Value[]): Value | undefined {
    const old = this.map.get(this.key) ?? null;
    if (method === "setValue") this.map.set(this.key, item);
    else if (method !== "getValue") return method === "getKey" ? this.key : undefined;
    return old;
  }
}

class Optional extends HostObject {
  readonly className = "Optional";

  constructor(readonly value: Value) {
    super();
  }

  call(method: string, [otherwise = null]: Value[]): Value | undefined {
    if (method === "isPresent") return this.value !== null;
    if (method === "orElse") return this.value ?? otherwise;
    if (method !== "get") return undefined;
    if (this.value === null) throw new ScriptError("No value present", "no_such_element_exception");
    return this.value;
  }
}

const COMMON: Methods<Value> = {
  toString: (self: Value, _: Value[], budget: Budget) => toText(self, budget),
  equals: (self, [other = null], budget) => equals(self, other, budget),
  compareTo: (self, [other = null]) => BigInt(compare(self, other)),
};

function methodsOf(self: Value): Methods<never> {
  if (typeof self === "string") return STRINGS;
  if (isNumber(self)) return NUMBERS;
  if (Array.isArray(self)) return LISTS;
  return self instanceof Map ? MAPS : self instanceof Set ? COLLECTIONS : COMMON;
}

function tryMethod(self: Value, given: string, values: Value[], budget: Budget): Value | undefined {
  if (self === null) {
    throw new ScriptError(`Cannot access [${given}] of null`, "null_pointer_exception");
  }
  budget.step();
  if (typeof self === "string" && given !== "length" && given !== "charAt") budget.scan(self);
  const own = (self as Partial<HostObject>).call;
  if (typeof self === "object" && own !== undefined) {
    const result = (self as HostObject).call(given, values);
    if (result !== undefined) return result;
  }
  const name = SYNONYMS.get(given) ?? given;
  const table = [methodsOf(self), COMMON].find((methods) => Object.hasOwn(methods, name));
  if (table === undefined) return undefined;
  const result = table[name]!(self as never, values, budget) ?? null;
  if (typeof self === "string" && typeof result === "string") budget.allocate(result.length);
  return result;
}

export function callMethod(self: Value, name: string, parameters: Value[], budget: Budget): Value {
  const result = tryMethod(self, name, parameters, budget);
  if (result !== undefined) return result;
  throw new ScriptError(
    `dynamic method [${classOf(self)}, ${name}/${parameters.length}] not found`,
  );
}

/** Reads `self.name`: a key of a map, or what `getName()` or `isName()` returns. */
export function getField(self: Value, name: string, budget: Budget): Value {
  if (self instanceof Map) return self.get(name) ?? null;
  if (self instanceof HostObject && self.member) return self.member(name);
  const capital = name[0]!.toUpperCase() + name.slice(1);
  for (const prefix of ["get", "is"]) {
    const result = tryMethod(self, prefix + capital, [], budget);
    if (result !== undefined) return result;
  }
  throw new ScriptError(`dynamic getter [${classOf(self)}, ${name}] not found`);
}

/** A negative index counts from the end. */
function placeIn({ length }: Value[], key: Value): number {
  return indexIn(length, asLong(key) < 0 ? asLong(key) + BigInt(length) : key);
}

export function getItem(self: Value, key: Value): Value {
  if (self instanceof Map) return self.get(key) ?? null;
  if (self instanceof HostObject && self.member) return self.member(key);
  if (!Array.isArray(self)) throw cannotCast(self, "List");
  return self[placeIn(self, key)]!;
}

export function setItem(self: Value, key: Value, item: Value, budget: Budget): void {
  if (self instanceof Map) put(self, key, item, budget);
  else if (Array.isArray(self)) self[placeIn(self, key)] = item;
  else throw cannotCast(self, "Map");
}
