/** Values as a schema sees them: which are objects, which are equal, and how a message names them. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isPlainObject, isRecord } from "../../_internal/records.ts";
import { decimalOf, isNumeric } from "./_decimal.ts";

type Members = Record<string, unknown>;

const MAX_SHOWN_LENGTH = 60;

/**
 * Whether a value is an object whose data are all in its own properties. A `Map`, a `Date` and an
 * instance with getters in place of fields are not: a schema could not see what they hold.
 */
export function isObject(value: unknown): value is Members {
  if (isPlainObject(value)) return true;
  return isRecord(value) && !isNumeric(value) && tagOf(value) === "Object" &&
    !hasOnlyGetters(value);
}

/** Whether a value is an object of JavaScript that JSON has no form for. */
export function isOpaque(value: unknown): boolean {
  return isRecord(value) && !isNumeric(value) && !isObject(value);
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function hasOnlyGetters(instance: object): boolean {
  if (Object.keys(instance).length > 0) return false;

  // The last prototype is `Object.prototype`, perhaps of another realm.
  let prototype = Object.getPrototypeOf(instance);
  while (Object.getPrototypeOf(prototype) !== null) {
    const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
    if (members.some((member) => member.get !== undefined)) return true;
    prototype = Object.getPrototypeOf(prototype);
  }
  return false;
}

/** The names of an object's members. As in `JSON.stringify()`, one that is `undefined` is absent. */
export function namesOf(object: Members): string[] {
  return Object.keys(object).filter((name) => object[name] !== undefined);
}

/** The names of an object's members that are not enumerable, given the names of the others. */
export function hiddenNamesOf(object: Members, listed: readonly string[]): string[] {
  const names = Object.getOwnPropertyNames(object);
  if (names.length === listed.length) return [];
  const isHidden = (name: string) => !Object.prototype.propertyIsEnumerable.call(object, name);
  return names.filter((name) => isHidden(name) && object[name] !== undefined);
}

/** A value in a message, shortened. */
export function show(value: unknown): string {
  if (isNumeric(value)) return String(value);
  if (Array.isArray(value)) return value.length === 0 ? "[]" : "an array";
  if (isObject(value)) return "an object";
  if (isRecord(value)) return `an instance of ${value.constructor?.name || tagOf(value)}`;
  const text = JSON.stringify(value) ?? String(value);
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}…` : text;
}

/**
 * Gives equal values the same number, so that `enum` and `uniqueItems` need not compare pairs. Each
 * array and object is read once, however often it or a value around it is asked for.
 */
export class ValueIds {
  readonly #byContent = new Map<string, number>();
  readonly #byIdentity = new Map<unknown, number>();
  readonly #lists = new Map<readonly unknown[], Set<number>>();
  #count = 0;

  /** Tells whether two values are equal. */
  areEqual(left: unknown, right: unknown): boolean {
    return left === right || this.#idOf(left) === this.#idOf(right);
  }

  /** Tells whether a list has an item that equals the value. */
  includes(list: readonly unknown[], value: unknown): boolean {
    return this.#idsOf(list).has(this.#idOf(value));
  }

  /** Tells whether no two items of a list are equal. */
  areDistinct(list: readonly unknown[]): boolean {
    return this.#idsOf(list).size === list.length;
  }

  #idsOf(list: readonly unknown[]): Set<number> {
    return getOrInsert(this.#lists, list, () => new Set(Array.from(list, (v) => this.#idOf(v))));
  }

  #idOf(value: unknown): number {
    if (isContainer(value) && !this.#byIdentity.has(value)) this.#number(value);
    return this.#knownIdOf(value);
  }

  #knownIdOf(value: unknown): number {
    if (typeof value === "string") return this.#idOfContent(`"${value}`);
    if (!isNumeric(value)) return getOrInsert(this.#byIdentity, value, () => this.#count++);

    const { digits, exponent } = decimalOf(value);
    return this.#idOfContent(Number.isNaN(value) ? "NaN" : `${digits}e${exponent}`);
  }

  #idOfContent(content: string): number {
    return getOrInsert(this.#byContent, content, () => this.#count++);
  }

  /** Numbers the containers in a value from the inside out, without the host's stack. */
  #number(start: object): void {
    const pending = [{ container: start, isEntered: false }];
    for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
      const { container, isEntered } = next;
      if (isEntered) {
        this.#byIdentity.set(container, this.#idOfContent(this.#contentOf(container)));
        continue;
      }
      if (this.#byIdentity.has(container)) continue;

      // A part that leads back to this container finds this number.
      this.#byIdentity.set(container, this.#count++);
      pending.push({ container, isEntered: true });
      for (const part of Object.values(container)) {
        if (isContainer(part)) pending.push({ container: part, isEntered: false });
      }
    }
  }

  #contentOf(container: object): string {
    if (Array.isArray(container)) return `[${container.map((item) => this.#knownIdOf(item))}`;

    const members = container as Members;
    const names = namesOf(members).sort();
    return `{${names.map((name) => [this.#knownIdOf(name), this.#knownIdOf(members[name])])}`;
  }
}

function isContainer(value: unknown): value is object {
  return Array.isArray(value) || isObject(value);
}
