/**
 * The headers of a response for as long as only this package touches them. The platform's `Headers`
 * converts and checks its arguments at every call, and sorts a copy to be read.
 */
import { isDeno } from "../../_internal/runtime.ts";
import type { Fields } from "./headers.ts";

type Field = readonly [name: string, value: string];

/** Printable ASCII without a space at either end, which `Headers` would keep as it is. */
const PLAIN_VALUE = /^[!-~](?:[ -~]*[!-~])?$/;
/** Deno sends a name as it was spelled, and Node.js in lower case. */
const KEEPS_CASE = /* @__PURE__ */ isDeno();
const MAX_KNOWN_NAMES = 256;

/** The lower case of names that the platform has accepted. */
const knownNames = new Map<string, string>();

/** @throws {TypeError} The platform's, if the name is invalid. */
function keyOf(name: string): string {
  const known = knownNames.get(name);
  if (known !== undefined) return known;

  const [key] = new Headers([[name, ""]]).keys();
  if (knownNames.size >= MAX_KNOWN_NAMES) knownNames.clear();
  if (typeof name === "string") knownNames.set(name, key!);
  return key!;
}

/** @throws {TypeError} The platform's, if the value is invalid. */
function checked(key: string, value: string): string {
  if (typeof value === "string" && PLAIN_VALUE.test(value)) return value;
  return new Headers([[key, value]]).get(key)!;
}

/** Behaves as `Headers` does, and leaves every unusual name or value for that class to judge. */
export class FieldList implements Fields {
  /** The name of each field in lower case. Only `set-cookie` occurs more than once. */
  #keys: string[] = [];
  #fields: Field[] = [];

  /** The fields in the order in which they were added. */
  toArray(): Field[] {
    return this.#fields.slice();
  }

  copy(): FieldList {
    const copy = new FieldList();
    copy.#keys = this.#keys.slice();
    copy.#fields = this.#fields.slice();
    return copy;
  }

  has(name: string): boolean {
    return this.#keys.includes(keyOf(name));
  }

  get(name: string): string | null {
    const key = keyOf(name);
    const at = this.#keys.indexOf(key);
    if (at < 0) return null;
    return key === "set-cookie" ? this.getSetCookie().join(", ") : this.#fields[at]![1];
  }

  getSetCookie(): string[] {
    return this.#fields.filter((_, at) => this.#keys[at] === "set-cookie").map((field) => field[1]);
  }

  set(name: string, value: string): void {
    const key = keyOf(name);
    value = checked(key, value);
    this.#remove(key);
    this.#add(key, name, value);
  }

  append(name: string, value: string): void {
    const key = keyOf(name);
    value = checked(key, value);
    const at = key === "set-cookie" ? -1 : this.#keys.indexOf(key);
    if (at < 0) return this.#add(key, name, value);

    const [spelling, earlier] = this.#fields[at]!;
    this.#fields[at] = [spelling, `${earlier}${key === "cookie" ? ";" : ","} ${value}`];
  }

  delete(name: string): void {
    this.#remove(keyOf(name));
  }

  #add(key: string, name: string, value: string): void {
    this.#keys.push(key);
    this.#fields.push([KEEPS_CASE && typeof name === "string" ? name : key, value]);
  }

  #remove(key: string): void {
    for (let at = this.#keys.indexOf(key); at >= 0; at = this.#keys.indexOf(key, at)) {
      this.#keys.splice(at, 1);
      this.#fields.splice(at, 1);
    }
  }
}
