/** Returns a longer copy of a typed array, with `filler` in the new places. */
export function grow<Items extends Int32Array | Uint16Array | Float64Array>(
  array: Items,
  capacity: number,
  filler = 0,
): Items {
  const larger = new (array.constructor as new (length: number) => Items)(capacity);
  larger.set(array);
  larger.fill(filler, array.length);
  return larger;
}
