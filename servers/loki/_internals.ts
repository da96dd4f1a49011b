import type { Store } from "./storage/store.ts";

const stores = new WeakMap<object, Store>();

export function register(owner: object, store: Store): void {
  stores.set(owner, store);
}

/** The engine behind a `LogStore`, for the HTTP API. */
export function storeOf(owner: object): Store {
  const store = stores.get(owner);
  if (!store) throw new TypeError("Cannot serve logs: the store is not a LogStore");
  return store;
}
