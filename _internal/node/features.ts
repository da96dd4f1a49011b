/**
 * Private versions of the built-ins that Node.js 20 lacks. The source uses the standard ones, and the
 * build of the npm package (`.ci/build/rewrite.ts`) redirects each use to this file, so that an import
 * changes no built-in. The runtime's own version is used where there is one that works.
 *
 * It imports nothing, since browsers load it too. The calls are marked as pure, so that a bundler
 * leaves out what a program does not use.
 */

// These two must be shared: the user's `using` looks them up on `Symbol`.
for (const name of ["dispose", "asyncDispose"]) {
  if (name in Symbol) continue;
  Object.defineProperty(Symbol, name, { value: Symbol.for(`nodejs.${name}`) });
}

type Step<T, R> = (item: T, index: number) => R;

/** Picks a static method of a built-in, or its replacement. */
function orElse<F>(owner: object, name: string, replacement: F): F {
  return (owner as Record<string, (() => unknown) | undefined>)[name]?.bind(owner) as F ??
    replacement;
}

export const promiseWithResolvers = /* @__PURE__ */ orElse(Promise, "withResolvers", <T>() => {
  let resolve!: (value: T | PromiseLike<T>) => void;
  let reject!: (reason?: unknown) => void;
  const promise = new Promise<T>((yes, no) => {
    resolve = yes;
    reject = no;
  });
  return { promise, resolve, reject };
});

export const promiseTry = /* @__PURE__ */ orElse(
  Promise,
  "try",
  (run: (...args: unknown[]) => unknown, ...args: unknown[]) =>
    new Promise((resolve) => resolve(run(...args))),
);

export const urlParse = /* @__PURE__ */ orElse(
  URL,
  "parse",
  (url: string, base?: string) => URL.canParse(url, base) ? new URL(url, base) : null,
);

/** Never the built-in: that of Node.js 22 calls `map` and the iterator without the caller's async context. */
export async function arrayFromAsync<T>(
  items: AsyncIterable<T> | Iterable<T>,
  map: Step<T, unknown> = (item) => item,
): Promise<unknown[]> {
  const all: unknown[] = [];
  for await (const item of items) all.push(await map(item, all.length));
  return all;
}

export const objectGroupBy = /* @__PURE__ */ orElse(
  Object,
  "groupBy",
  <T>(items: Iterable<T>, key: Step<T, PropertyKey>) => {
    const groups: Record<PropertyKey, T[]> = Object.create(null);
    let index = 0;
    for (const item of items) (groups[key(item, index++)] ??= []).push(item);
    return groups;
  },
);

export const mapGroupBy = /* @__PURE__ */ orElse(
  Map,
  "groupBy",
  <T, K>(items: Iterable<T>, key: Step<T, K>) => {
    const groups = new Map<K, T[]>();
    let index = 0;
    for (const item of items) {
      const name = key(item, index++);
      const group = groups.get(name);
      if (group) group.push(item);
      else groups.set(name, [item]);
    }
    return groups;
  },
);

/** Escapes what has a meaning anywhere in a pattern, also in a class or after a backreference. */
export const regExpEscape = /* @__PURE__ */ orElse(
  RegExp,
  "escape",
  (text: string) =>
    text.replace(
      /^[\da-z]|[^\w\x80-\uffff]/gi,
      (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`,
    ),
);

interface Base64Options {
  alphabet?: "base64" | "base64url";
  omitPadding?: boolean;
}

export const bytesFromHex = /* @__PURE__ */ orElse(Uint8Array, "fromHex", (text: string) => {
  if (!/^[\da-f]*$/i.test(text) || text.length % 2 === 1) {
    throw new SyntaxError("Cannot decode the text: it is not pairs of hexadecimal digits");
  }
  if (globalThis.Buffer) return new Uint8Array(globalThis.Buffer.from(text, "hex"));
  return Uint8Array.from(text.match(/../g) ?? [], (pair) => parseInt(pair, 16));
});

export const bytesFromBase64 = /* @__PURE__ */ orElse(
  Uint8Array,
  "fromBase64",
  (text: string, { alphabet = "base64" }: Base64Options = {}) => {
    const valid = alphabet === "base64url" ? /^[\w-]*={0,2}$/ : /^[A-Za-z0-9+/]*={0,2}$/;
    const digits = text.replaceAll(/[\t\n\f\r ]/g, "");
    const isWhole = digits.endsWith("=") ? digits.length % 4 === 0 : digits.length % 4 !== 1;
    if (!valid.test(digits) || !isWhole) {
      throw new SyntaxError("Cannot decode the text: it is not Base64");
    }
    if (globalThis.Buffer) return new Uint8Array(globalThis.Buffer.from(digits, alphabet));
    const binary = atob(digits.replaceAll("-", "+").replaceAll("_", "/"));
    return Uint8Array.from(binary, (char) => char.charCodeAt(0));
  },
);

/** Encodes with `Buffer` where the host has it, which is many times faster. */
function encodeBytes(bytes: Uint8Array, encoding: "hex" | "base64" | "base64url"): string {
  const { buffer, byteOffset, length } = bytes;
  if (globalThis.Buffer) {
    return globalThis.Buffer.from(buffer, byteOffset, length).toString(encoding);
  }
  if (encoding === "hex") {
    return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  }

  const text = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  return encoding === "base64" ? text : text.replaceAll("+", "-").replaceAll("/", "_");
}

class BytesMethods {
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }
  toHex(): string {
    return encodeBytes(this.#bytes, "hex");
  }
  toBase64({ alphabet = "base64", omitPadding = false }: Base64Options = {}): string {
    const length = this.#bytes.length * 4 / 3;
    const text = encodeBytes(this.#bytes, alphabet);
    return omitPadding
      ? text.slice(0, Math.ceil(length))
      : text.padEnd(Math.ceil(length / 4) * 4, "=");
  }
}

class ArrayBufferMethods {
  readonly #buffer: ArrayBuffer;

  constructor(buffer: ArrayBuffer) {
    this.#buffer = buffer;
  }
  transfer(length = this.#buffer.byteLength): ArrayBuffer {
    const moved = new Uint8Array(length);
    moved.set(new Uint8Array(this.#buffer, 0, Math.min(length, this.#buffer.byteLength)));
    structuredClone(this.#buffer, { transfer: [this.#buffer] });
    return moved.buffer;
  }
}

class DataViewMethods {
  readonly #view: DataView;

  constructor(view: DataView) {
    this.#view = view;
  }
  /** IEEE 754 binary16. */
  getFloat16(offset: number, isLittleEndian?: boolean): number {
    const bits = this.#view.getUint16(offset, isLittleEndian);
    const sign = bits & 0x8000 ? -1 : 1;
    const exponent = bits >> 10 & 31;
    const fraction = bits & 0x3ff;
    if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
    if (exponent === 0) return sign * fraction * 2 ** -24;
    return sign * (fraction + 1_024) * 2 ** (exponent - 25);
  }
}

class SetMethods<T> {
  readonly #own: Set<T>;

  constructor(own: Set<T>) {
    this.#own = own;
  }
  union(other: Set<T>): Set<T> {
    return new Set([...this.#own, ...other.keys()]);
  }
  intersection(other: Set<T>): Set<T> {
    // The result has the order of the smaller set.
    const [few, many] = this.#own.size <= other.size ? [this.#own, other] : [other, this.#own];
    return new Set([...few.keys()].filter((item) => many.has(item)));
  }
  difference(other: Set<T>): Set<T> {
    return new Set([...this.#own].filter((item) => !other.has(item)));
  }
  symmetricDifference(other: Set<T>): Set<T> {
    return new Set(
      [...this.union(other)].filter((item) => this.#own.has(item) !== other.has(item)),
    );
  }
}

class IteratorMethods<T> {
  readonly #items: Iterable<T>;

  constructor(items: Iterable<T>) {
    this.#items = items;
  }
  *map<R>(step: Step<T, R>): Generator<R> {
    let index = 0;
    for (const item of this.#items) yield step(item, index++);
  }
  *filter(step: Step<T, unknown>): Generator<T> {
    let index = 0;
    for (const item of this.#items) if (step(item, index++)) yield item;
  }
  *flatMap<R>(step: Step<T, Iterable<R>>): Generator<R> {
    let index = 0;
    for (const item of this.#items) yield* step(item, index++);
  }
  *take(limit: number): Generator<T> {
    if (limit < 1) return;
    for (const item of this.#items) {
      yield item;
      if (--limit < 1) return;
    }
  }
  *drop(count: number): Generator<T> {
    for (const item of this.#items) if (count-- < 1) yield item;
  }
  toArray(): T[] {
    return [...this.#items];
  }
  forEach(step: Step<T, void>): void {
    let index = 0;
    for (const item of this.#items) step(item, index++);
  }
  some(step: Step<T, unknown>): boolean {
    let index = 0;
    for (const item of this.#items) if (step(item, index++)) return true;
    return false;
  }
  every(step: Step<T, unknown>): boolean {
    return !this.some((item, index) => !step(item, index));
  }
  find(step: Step<T, unknown>): T | undefined {
    for (const item of this.filter(step)) return item;
  }
  reduce(...args: Parameters<T[]["reduce"]>): unknown {
    return this.toArray().reduce(...args);
  }
}

/**
 * Makes the function that the build puts around the receiver of a call: `x.union(y)` becomes
 * `withSetMethods(x).union(y)`. It returns anything that is not of the built-in's kind as it is.
 */
function supplying<T>(
  { prototype }: { prototype: object },
  method: string,
  Methods: new (value: T) => unknown,
): (value: T) => unknown {
  if (method in prototype) return (value) => value;
  return (value) =>
    Object.prototype.isPrototypeOf.call(prototype, value as object) ? new Methods(value) : value;
}

function supplyingBytes(): (value: Uint8Array) => unknown {
  if ("toHex" in Uint8Array.prototype) return (value) => value;
  // Not by prototype: under Jest, the results of `node:` modules belong to another realm.
  return (value) => ArrayBuffer.isView(value) ? new BytesMethods(value) : value;
}

export const withBytesMethods = /* @__PURE__ */ supplyingBytes();
export const withArrayBufferMethods = /* @__PURE__ */ supplying(
  ArrayBuffer,
  "transfer",
  ArrayBufferMethods,
);
export const withDataViewMethods = /* @__PURE__ */ supplying(
  DataView,
  "getFloat16",
  DataViewMethods,
);
export const withSetMethods = /* @__PURE__ */ supplying(Set, "union", SetMethods);

const ITERATOR_PROTOTYPE = Object.getPrototypeOf(Object.getPrototypeOf([].values()));
const supplyIterator = /* @__PURE__ */ supplying(
  { prototype: ITERATOR_PROTOTYPE },
  "toArray",
  IteratorMethods,
);

/** Nearly every receiver of `map()` and its like is an array, for which V8 inlines this. */
export function withIteratorMethods(value: Iterable<unknown>): unknown {
  return Array.isArray(value) ? value : supplyIterator(value);
}

/** Of several errors in clean-up, the last is thrown. */
class CleanUpStack {
  #actions: (() => void)[] = [];

  defer(action: () => void): void {
    this.#actions.push(action);
  }
  adopt<T>(value: T, dispose: (value: T) => void): T {
    this.defer(() => dispose(value));
    return value;
  }
  use<T extends Disposable | undefined>(value: T): T {
    return this.adopt(value, () => value?.[Symbol.dispose]());
  }
  move(): CleanUpStack {
    const moved = new CleanUpStack();
    moved.#actions = this.#actions.splice(0);
    return moved;
  }
  dispose(): void {
    try {
      while (this.#actions.length > 0) this.#actions.pop()!();
    } finally {
      if (this.#actions.length > 0) this.dispose();
    }
  }
  [Symbol.dispose](): void {
    this.dispose();
  }
}

/** Of several errors in clean-up, the last is thrown. */
class AsyncCleanUpStack {
  #actions: (() => unknown)[] = [];

  defer(action: () => unknown): void {
    this.#actions.push(action);
  }
  adopt<T>(value: T, dispose: (value: T) => unknown): T {
    this.defer(() => dispose(value));
    return value;
  }
  use<T extends Partial<AsyncDisposable & Disposable> | undefined>(value: T): T {
    const dispose = value?.[Symbol.asyncDispose] ?? value?.[Symbol.dispose];
    return this.adopt(value, () => dispose?.call(value));
  }
  move(): AsyncCleanUpStack {
    const moved = new AsyncCleanUpStack();
    moved.#actions = this.#actions.splice(0);
    return moved;
  }
  async disposeAsync(): Promise<void> {
    try {
      while (this.#actions.length > 0) await this.#actions.pop()!();
    } finally {
      if (this.#actions.length > 0) await this.disposeAsync();
    }
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.disposeAsync();
  }
}

function globalOr(name: string, replacement: unknown): unknown {
  return Reflect.get(globalThis, name) ?? replacement;
}

export const DisposableStack = /* @__PURE__ */ globalOr("DisposableStack", CleanUpStack);
export const AsyncDisposableStack = /* @__PURE__ */ globalOr(
  "AsyncDisposableStack",
  AsyncCleanUpStack,
);

/** Reports an error as uncaught, without interrupting the caller. */
export const reportError = /* @__PURE__ */ orElse(
  globalThis,
  "reportError",
  (error: unknown) =>
    queueMicrotask(() => {
      throw error;
    }),
);

const IS_DENO = "Deno" in globalThis;

/** Adds `duplex`, without which Node.js takes no stream as the body of a request. */
export function withDuplex(init?: RequestInit): RequestInit | undefined {
  // Spreading a request would copy nothing of it.
  if (IS_DENO || init instanceof Request) return init;
  if (typeof init?.body !== "object" || init.body === null) return init;
  return "duplex" in init ? init : { ...init, duplex: "half" } as RequestInit;
}

/** `fetch()` with Deno's `client` option, which is the class of `http_client.ts` on Node.js. */
export function fetch(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  const { client } = (init ?? {}) as { client?: { send?(request: Request): Promise<Response> } };
  return client?.send === undefined
    ? globalThis.fetch(input, withDuplex(init))
    : promiseTry(() => client.send!(new Request(input, withDuplex(init)))) as Promise<Response>;
}
