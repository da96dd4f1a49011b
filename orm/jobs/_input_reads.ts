/** Finds the properties of an input that its schema reads. The output cannot depend on the others. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { hasFields } from "./_input_json.ts";

/** The names that a schema has asked each object of an input for, whether or not it has them. */
export type Reads = ReadonlyMap<unknown, ReadonlySet<string | symbol>>;

export function getMember(value: unknown, key: string | number): unknown {
  const has = typeof value === "object" && value !== null && Object.hasOwn(value, key);
  return has ? (value as Record<string, unknown>)[key] : undefined;
}

/** Reads all that an output holds, as its handler may. */
function readAll(output: unknown): void {
  const found = new Set([output]);
  for (const value of found) {
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) continue;
    const isCollection = value instanceof Map || value instanceof Set;
    for (const member of isCollection ? value : Object.values(value)) found.add(member);
  }
}

/** Validates a copy of an input, and returns what was read of it. */
export async function recordReads(
  input: unknown,
  validate: (input: unknown) => Promise<unknown>,
): Promise<Reads> {
  const reads = new Map<object, Set<string | symbol>>();
  const proxies = new Map<object, object>();

  function watch(value: unknown): unknown {
    if (!Array.isArray(value) && !hasFields(value)) return value;
    return getOrInsert(proxies, value, () => {
      const names = new Set<string | symbol>();
      reads.set(value, names);
      const note = (name: string | symbol) => {
        // Libraries ask any value for these, to learn its type.
        const isTypeTest = typeof name === "symbol" || name === "then";
        if (!isTypeTest || Object.hasOwn(value, name)) names.add(name);
        return name;
      };
      return new Proxy<object>(Array.isArray(value) ? [...value] : { ...value }, {
        get: (copy, name) => watch(Reflect.get(copy, note(name))),
        has: (copy, name) => Reflect.has(copy, note(name)),
        getOwnPropertyDescriptor(copy, name) {
          const descriptor = Reflect.getOwnPropertyDescriptor(copy, note(name));
          return descriptor && { ...descriptor, value: watch(descriptor.value) };
        },
        ownKeys: (copy) => Reflect.ownKeys(copy).map(note),
      });
    });
  }

  readAll(await validate(watch(input)));
  // An object that the schema has not looked into may be in the output, in a private field.
  for (const [value, names] of reads) {
    if (names.size === 0) reads.set(value, new Set(Object.keys(value)));
  }
  return reads;
}

/** Removes the properties of a value that the schema has not asked for at that place of `input`. */
export function keepRead(value: unknown, input: unknown, reads: Reads): unknown {
  const names = reads.get(input);
  if (names === undefined) return value;
  if (Array.isArray(value)) {
    return value.map((item, at) => keepRead(item, getMember(input, at), reads));
  }
  if (!hasFields(value)) return value;

  const kept = Object.entries(value).filter(([key]) => names.has(key))
    .map(([key, member]) => [key, keepRead(member, getMember(input, key), reads)]);
  return Object.fromEntries(kept);
}
