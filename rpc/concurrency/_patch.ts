// deno-lint-ignore no-explicit-any -- it stands for any built-in function
export type AnyFunction = (this: any, ...args: any[]) => any;

/** The part of a `DisposableStack` that is needed, since a program's types may lack that class. */
export interface Undo {
  readonly disposed: boolean;
  defer(undo: () => void): void;
}

/** Replaces a method or a class, if the owner has it, until the stack is disposed of. */
export function patch(
  undo: Undo,
  owner: object | undefined,
  name: string,
  handler: ProxyHandler<AnyFunction>,
): void {
  const original = owner && Reflect.get(owner, name);
  if (typeof original !== "function") return;
  const wasOwn = Object.hasOwn(owner!, name);
  Reflect.set(owner!, name, new Proxy(original, handler));
  undo.defer(() =>
    wasOwn ? Reflect.set(owner!, name, original) : Reflect.deleteProperty(owner!, name)
  );
}
