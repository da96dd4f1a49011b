/** A new `Request` copies its headers, but a program may still hold the original and change it. */
import { mixerOf } from "../request/mix_in.ts";

const COPY = Symbol("copy");

class Mirrored {
  declare [COPY]: Headers;

  set(name: string, value: string): void {
    Headers.prototype.set.call(this, name, value);
    this[COPY].set(name, value);
  }

  append(name: string, value: string): void {
    Headers.prototype.append.call(this, name, value);
    this[COPY].append(name, value);
  }

  delete(name: string): void {
    Headers.prototype.delete.call(this, name);
    this[COPY].delete(name);
  }
}

const mixIn = mixerOf(Mirrored);

/** Repeats each later change of some headers in their copy. */
export function mirrorHeaders(original: Headers, copy: Headers): void {
  mixIn(original);
  Object.defineProperty(original, COPY, { value: copy, configurable: true });
}
