/**
 * A value as a `TieredCache` returns it: its arrays and plain objects are read-only at every depth.
 * Objects with methods, such as dates and bytes, keep their types.
 *
 * @category Two tiers
 */
export type Frozen<V> = V extends string | number | bigint | boolean | CallableFunction ? V
  : V extends readonly (infer Item)[]
    ? Item[] extends V ? readonly Frozen<Item>[] : { readonly [Index in keyof V]: Frozen<V[Index]> }
  : V extends Map<infer Key, infer Item> ? Map<Key, Frozen<Item>>
  : V extends Set<infer Item> ? Set<Frozen<Item>>
  : V extends object
    ? [Extract<V[keyof V], CallableFunction>] extends [never]
      ? { readonly [Name in keyof V]: Frozen<V[Name]> }
    : V
  : V;
