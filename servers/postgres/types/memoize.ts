/** Remembers the results of `compute`, and forgets them all once there are `capacity`. */
export function memoize<Key, Result>(
  compute: (key: Key) => Result,
  capacity = 256,
): (key: Key) => Result {
  const results = new Map<Key, Result>();
  return (key) => {
    const known = results.get(key);
    if (known !== undefined) return known;
    const result = compute(key);
    if (results.size >= capacity) results.clear();
    if (result !== undefined) results.set(key, result);
    return result;
  };
}
