/** Wrappers that look like the functions inside them. */

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Replaces a method, if there is one. The replacement gets its name and its other properties. */
export function wrapMethod(holder: object, key: string, wrap: (method: Method) => Method): void {
  const method: unknown = Reflect.get(holder, key);
  if (typeof method !== "function") return;

  const { prototype: _, arguments: _arguments, caller: _caller, ...properties } = Object
    .getOwnPropertyDescriptors(method);
  replace(holder, key, Object.defineProperties(wrap(method as Method), properties));
}

/** Tells a listener of each call of a method, and of the object that it is called on. */
export function beforeCall(holder: object, key: string, listener: (self: unknown) => void): void {
  wrapMethod(holder, key, (method) =>
    function (...args) {
      listener(this);
      return new.target ? Reflect.construct(method, args) : method.apply(this, args);
    });
}

/** Replaces a class, if there is one, by one that has the same prototype and the same static members. */
export function wrapConstructor(
  holder: object,
  key: string,
  create: (args: unknown[], construct: (args: unknown[]) => object) => object,
): void {
  const original: unknown = Reflect.get(holder, key);
  if (typeof original !== "function") return;

  const wrapper = new Proxy(original, {
    construct: (target, given, newTarget) =>
      create(given, (args) => Reflect.construct(target, args, newTarget)),
  });
  replace(original.prototype, "constructor", wrapper);
  replace(holder, key, wrapper);
}

/** Deno loads some of its members through a getter, and has no setter for them. */
function replace(holder: object, key: string, value: unknown): void {
  if (!Reflect.set(holder, key, value)) {
    Reflect.defineProperty(holder, key, { value, writable: true });
  }
}
