/** The property of a stand-in that says which object of a connection it stands for. */
export const HANDLE: unique symbol = Symbol("handle");

/** A function that calls a remote method. */
export type StubMethod = (...args: unknown[]) => unknown;

/**
 * Makes an object that has every method. Each is made when it is first asked for and is an ordinary property from then on, so a call
 * costs no more than that of any function.
 */
export function createStub(make: (name: string) => StubMethod): object {
  const missing = new Proxy(Object.create(null), {
    get(_target, name, stub) {
      // A promise that resolves to the stub must not take it for another promise, and printing or comparing it calls nothing.
      if (
        typeof name === "symbol" || name === "then" || name === "toJSON" || name === "constructor"
      ) {
        return undefined;
      }
      const method = make(name);
      Object.defineProperty(stub, name, { value: method, configurable: true });
      return method;
    },
    has: () => false,
  });
  return Object.create(missing);
}
