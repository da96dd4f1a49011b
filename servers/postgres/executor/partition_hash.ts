// The hash of a partition key. It equals PostgreSQL's, since a dump names the partition of each row.
import type { CatalogContext } from "../catalog/context.ts";
import { type Enum, labelPlaces } from "../catalog/objects.ts";
import { type Hash, hashBytes64, hashOf, integerBytes } from "../functions/hash.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { baseOf } from "../types/identity.ts";
import { JSON_NULL, type Jsonb } from "../types/json.ts";
import * as t from "../types/mod.ts";
import type { Spans } from "../types/range.ts";

const SEED = 0x7a5b22367996dcfdn;
const COMBINER = 0x49a0f4dd15e5a8e3n;
const JSON_ARRAY_MARK = 0x4000000040000000n;
const JSON_OBJECT_MARK = 0x2000000020000000n;

function hashInteger(value: number, seed: bigint): bigint {
  return hashBytes64(integerBytes(value), seed);
}

function hashJsonBoolean(value: boolean, seed: bigint): bigint {
  if (seed !== 0n) return hashInteger(Number(value), seed);
  return value ? 2n : 4n;
}

/** Rotates each half by one bit. */
function rotated(hash: bigint): bigint {
  return hash << 1n & 0xfffffffefffffffen | hash >> 31n & 0x100000001n;
}

function folded(hashes: bigint[], start: bigint): bigint {
  return hashes.reduce((all, hash) => BigInt.asUintN(64, all * 31n + hash), start);
}

function jsonHash(backend: CatalogContext): Hash {
  const [ofText, ofNumber] = [t.text, t.numeric].map((type) => hashOf(backend, type)!);
  const add = (hash: bigint, json: Jsonb, seed: bigint): bigint => {
    const addAll = (items: Jsonb[], mark: bigint) =>
      items.reduce<bigint>((all, item) => add(all, item, seed), hash ^ mark);
    if (Array.isArray(json)) return addAll(json, JSON_ARRAY_MARK);
    if (json instanceof Map) return addAll([...json].flat(), JSON_OBJECT_MARK);
    if (json === JSON_NULL) return rotated(hash) ^ seed + 1n;
    if (typeof json === "boolean") return rotated(hash) ^ hashJsonBoolean(json, seed);
    return rotated(hash) ^ (typeof json === "string" ? ofText! : ofNumber!)(json, seed);
  };
  return (value, seed) => {
    const json = value as Jsonb;
    // A scalar is stored as an array of one item.
    const root = Array.isArray(json) || json instanceof Map ? json : [json];
    return (root instanceof Map ? root.size : root.length) === 0 ? seed : add(0n, root, seed);
  };
}

function rangeHash(backend: CatalogContext, type: t.Type, ofBound: Hash): Hash {
  const { range } = type.rangeTypes!();
  const ofRange = (spans: Spans, seed: bigint) => {
    const [flags] = range.send!(spans, backend);
    const [lower = 0n, upper = 0n] =
      spans[0]?.map(({ value }) => value === null ? 0n : ofBound(value, seed)) ?? [];
    return rotated(hashInteger(flags!, seed) ^ lower) ^ upper;
  };
  if (range.oid === type.oid) return ofRange as Hash;
  return (spans, seed) => folded((spans as Spans).map((span) => ofRange([span], seed)), 1n);
}

/** PostgreSQL hashes the OID of a label, which differs between servers. Like that, this outlasts RENAME VALUE. */
function enumHash({ catalog }: CatalogContext, type: t.Type): Hash {
  const definition = catalog.get<Enum>(type.oid);
  const places = labelPlaces(definition);
  return (label, seed) =>
    hashInteger(places[definition.labels.indexOf(label as string)]?.serial ?? 0, seed);
}

/** The hash function of a scalar type or of a container, if it has one. */
export function findHash(backend: CatalogContext, declared: t.Type): Hash | undefined {
  const type = baseOf(declared);
  if (type.labels) return enumHash(backend, type);
  if (type.oid === t.jsonb.oid) return jsonHash(backend);
  const part = type.element ?? type.subtype;
  const parts = part ? [part] : type.fields?.map((field) => field.type);
  if (!parts) return hashOf(backend, type);

  const hashes = parts.map((one) => findHash(backend, one));
  if (hashes.includes(undefined)) return undefined;
  if (type.subtype) return rangeHash(backend, type, hashes[0]!);
  return (container, seed) =>
    folded(
      (container as t.SqlArray | t.SqlRow).values.map((value, i) =>
        value === null ? 0n : hashes[type.element ? 0 : i]!(value, seed)
      ),
      type.element ? 1n : 0n,
    );
}

/** @throws {SqlError} 42704 if the type has no hash function. */
export function keyHash(backend: CatalogContext, type: t.Type): Hash {
  const hash = findHash(backend, type);
  if (hash) return hash;
  throw new SqlError(
    "42704",
    `data type ${type.sqlName} has no default operator class for access method "hash"`,
    {
      hint: "Name a hash operator class in the partition key, or give this type a default one.",
    },
  );
}

export function partitionHash(backend: CatalogContext, types: readonly t.Type[], key: Row): bigint {
  return key.reduce<bigint>((hash, value, i) => {
    if (value === null) return hash;
    const own = keyHash(backend, types[i]!)(value, SEED);
    return BigInt.asUintN(64, hash ^ own + COMBINER + (hash << 54n) + (hash >> 7n));
  }, 0n);
}
