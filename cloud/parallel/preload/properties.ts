/** The properties of all that is reachable from some objects, so that later changes can be found and undone. */
import { types } from "node:util";

// Tests replace these too.
const { defineProperty, deleteProperty, getOwnPropertyDescriptor, getPrototypeOf } = Reflect;
const { isExtensible, ownKeys, set } = Reflect;
const { hasOwn, is } = Object;
const { isArrayBufferView, isProxy } = types;

/** Stands for an object's prototype, and for whether it can get more properties. */
const SHAPE = Symbol("shape");
/** A longer array is data, and no place for a stub. */
const MAX_ARRAY_LENGTH = 1_000;

export type Key = string | symbol;

/** A descriptor. That of a setting behind a getter and a setter has its `value` too. */
export type Property = PropertyDescriptor;

/** The limits of a walk. */
export interface Rules {
  readonly maxDepth?: number;
  /** Tells whether a property is not compared. */
  ignores?(object: object, key: Key): boolean;
  /** Tells whether the walk does not enter an object, which it has found under a key. */
  stopsAt(value: object, key: Key): boolean;
  /** Tells whether a getter may be called. */
  calls?(getter: () => unknown): boolean;
}

/** A property that differs from what it was. A missing property has no descriptor. */
export interface Change {
  readonly object: object;
  /** The property's path, such as `crypto.randomUUID`. */
  readonly name: string;
  readonly key: Key;
  readonly before: Property | undefined;
  readonly after: Property | undefined;
}

interface Place {
  readonly name: string;
  readonly depth: number;
  /** A prototype's getters are meant for its instances. */
  readonly isPrototype: boolean;
}

interface Known extends Place {
  readonly properties: Map<Key, Property>;
  prototype: object | null;
  isExtensible: boolean;
}

export function isObject(value: unknown): value is object {
  return typeof value === "function" || (typeof value === "object" && value !== null);
}

/** Tells whether two properties give the same value, whatever their flags. */
export function hasSameValue(one?: Property, other?: Property): boolean {
  if (one === undefined || other === undefined) return one === other;
  return is(one.value, other.value) && one.get === other.get && one.set === other.set;
}

function isSame(one: Property | undefined, other: Property): boolean {
  return hasSameValue(one, other) && one!.writable === other.writable &&
    one!.enumerable === other.enumerable && one!.configurable === other.configurable;
}

function callGetter(object: object, { get }: Property): unknown {
  try {
    return get!.call(object);
  } catch {
    // This build of Node.js lacks the feature.
    return undefined;
  }
}

function isData(value: object): boolean {
  return isArrayBufferView(value) || (Array.isArray(value) && value.length > MAX_ARRAY_LENGTH);
}

/** Undoes a change, and tells whether that was possible. */
export function undo({ object, key, before }: Change): boolean {
  if (key === SHAPE) return false;
  if (before === undefined) return deleteProperty(object, key);
  if (before.get === undefined) return defineProperty(object, key, before);

  const { value, ...accessors } = before;
  return defineProperty(object, key, accessors) &&
    (!("value" in before) || set(object, key, value));
}

export class Properties {
  readonly #rules: Rules;
  readonly #known = new Map<object, Known>();

  constructor(rules: Rules) {
    this.#rules = rules;
  }

  has(object: object): boolean {
    return this.#known.has(object);
  }

  objects(): object[] {
    return [...this.#known.keys()];
  }

  /** Notes the properties of some objects, which have names, and of all that they lead to. */
  watch(roots: Iterable<readonly [name: string, root: object]>): void {
    const queue = new Map<object, Place>();
    for (const [name, root] of roots) queue.set(root, { name, depth: 0, isPrototype: false });

    for (const [object, place] of queue) {
      if (this.#known.has(object)) continue;
      const members = this.#note(object, place);
      if (place.depth === this.#rules.maxDepth) continue;

      for (const [key, value] of members) {
        if (!isObject(value) || queue.has(value) || this.#known.has(value)) continue;
        if (isProxy(value) || isData(value) || this.#rules.stopsAt(value, key)) continue;

        const name = key === SHAPE || key === "prototype" ? place.name : nameOf(place, key);
        const isPrototype = typeof value !== "function" &&
          (key === SHAPE || key === "prototype" || hasOwn(value, "constructor"));
        queue.set(value, { name, depth: place.depth + 1, isPrototype });
      }
    }
  }

  /** Compares all objects with what they were. That takes about 2 ms for a thousand. */
  changes(): Change[] {
    const changes: Change[] = [];
    for (const [object, known] of this.#known) this.#compare(object, known, changes);
    return changes;
  }

  /** Takes a change as if it had been there from the start. The new value's own properties are not watched. */
  accept({ object, key, after }: Change): void {
    const known = this.#known.get(object)!;
    if (key === SHAPE) {
      known.prototype = getPrototypeOf(object);
      known.isExtensible = isExtensible(object);
    } else if (after === undefined) known.properties.delete(key);
    else known.properties.set(key, after);
  }

  /** Notes an object's properties, and returns the values that it leads to. */
  #note(object: object, place: Place): [Key, unknown][] {
    const properties = new Map<Key, Property>();
    const prototype = getPrototypeOf(object);
    const members: [Key, unknown][] = [[SHAPE, prototype]];

    for (const key of ownKeys(object)) {
      if (this.#rules.ignores?.(object, key)) continue;
      let property = getOwnPropertyDescriptor(object, key)!;
      let { value } = property;

      if (property.get !== undefined && !place.isPrototype && this.#rules.calls?.(property.get)) {
        value = callGetter(object, property);
        // Node.js loads many members when they are first read, and puts their values in place of the getters.
        property = getOwnPropertyDescriptor(object, key)!;
        const isSetting = property.set !== undefined && is(value, callGetter(object, property));
        if (isSetting) property.value = value;
      }
      properties.set(key, property);
      members.push([key, value]);
    }

    this.#known.set(object, {
      ...place,
      properties,
      prototype,
      isExtensible: isExtensible(object),
    });
    return members;
  }

  #compare(object: object, known: Known, changes: Change[]): void {
    const { properties } = known;
    let foundCount = 0;

    for (const key of ownKeys(object)) {
      const before = properties.get(key);
      if (before !== undefined) foundCount++;
      else if (this.#rules.ignores?.(object, key)) continue;

      const after = getOwnPropertyDescriptor(object, key)!;
      if (after.get !== undefined && after.get === before?.get && "value" in before) {
        after.value = callGetter(object, after);
      }
      if (isSame(before, after)) continue;
      changes.push({ object, name: nameOf(known, key), key, before, after });
    }

    if (foundCount < properties.size) {
      for (const [key, before] of properties) {
        if (hasOwn(object, key)) continue;
        changes.push({ object, name: nameOf(known, key), key, before, after: undefined });
      }
    }

    const prototype = getPrototypeOf(object);
    if (prototype !== known.prototype || isExtensible(object) !== known.isExtensible) {
      const [before, after] = [{ value: known }, { value: prototype }];
      changes.push({ object, name: known.name, key: SHAPE, before, after });
    }
  }
}

function nameOf({ name }: Place, key: Key): string {
  return name === "" ? String(key) : `${name}.${String(key)}`;
}
