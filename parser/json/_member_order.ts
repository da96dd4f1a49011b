/** JavaScript lists keys such as "10" first. For a text that is written again, their order is kept. */
const orders = new WeakMap<object, string[]>();
/** Most programs never note an order, and need not search for one. */
let isInUse = false;

/** Notes a key that is about to be added. */
export function noteKey(object: object, key: string): void {
  const order = orders.get(object);
  if (order !== undefined) order.push(key);
  else if (key >= "0" && key < ":") {
    orders.set(object, [...Object.keys(object), key]);
    isInUse = true;
  }
}

/** Returns an object's keys, in the order of its text if that was noted. */
export function keysOf(object: object): string[] {
  const keys = Object.keys(object);
  const order = isInUse ? orders.get(object) : undefined;
  if (order === undefined) return keys;

  // The program may have changed the object since.
  return [...new Set([...order.filter((key) => Object.hasOwn(object, key)), ...keys])];
}
