/** Wrappers that look like the functions inside them. */

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Replaces a method, if there is one. The replacement gets its name and its other properties. */
export function wrapMethod(holder: object, key: string, wrap: (method: Method) => Method): void {
  const method: unknown = Reflect.get(holder, key);
  if (typeof method !== "function") return;

  const { prototype: _, arguments: _arguments, caller: _caller, ...properties } = Object
    .getOwnPropertyDescriptors(method);
  Reflect.set(holder, key, Object.defineProperties(wrap(method as Method), properties));
}

/** Tells a listener of each call of a method, and of the object that it is called on. */
export function beforeCall(holder: object, key: string, listener: (self: unknown) => void): void {
  wrapMethod(holder, key, (method) =>
    function (...args) {
      listener(this);
      return new.target ? Reflect.construct(method, args) : method.apply(this, args);
    });
}
