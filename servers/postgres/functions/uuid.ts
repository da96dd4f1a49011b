/** The functions for UUIDs, and the extension `uuid-ossp` (RFC 9562). */
import { nowMicros, preciseNow, systemClock } from "../../../_internal/time.ts";
import { bytesOf, concatBytes, encodeUtf8 } from "../types/binary.ts";
import { encodeHex, uuidOfHex } from "../types/bytes.ts";
import { digest } from "./bytea.ts";
import { Library, VOLATILE } from "./library.ts";
import { advance } from "./datetime.ts";
import type { Interval } from "../types/duration.ts";
import type { CallContext } from "../types/type.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import { sessionZone } from "../types/time_zone.ts";
import { SqlError } from "../sql_error.ts";
import * as exact from "../types/exact.ts";

/** The tenths of microseconds from 1582-10-15 to 1970-01-01. */
const GREGORIAN_OFFSET = 122192928000000000n;

function withVersion(bytes: Uint8Array, version: number): string {
  bytes[6] = bytes[6]! & 0x0f | version << 4;
  bytes[8] = bytes[8]! & 0x3f | 0x80;
  return uuidOfHex(encodeHex(bytes.subarray(0, 16)));
}

/** The node is a random multicast address, never the machine's. */
function timeBased({ clock }: CallContext): string {
  const time = (BigInt(nowMicros(clock)) * 10n + GREGORIAN_OFFSET).toString(16).padStart(
    16,
    "0",
  );
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  bytes.set(bytesOf(time.slice(8) + time.slice(4, 8) + time.slice(0, 4), "hex"));
  bytes[10]! |= 3;
  return withVersion(bytes, 1);
}

/** Version 7 has 12 bits for the fraction of a millisecond. */
const STEPS_PER_MS = 4096n;
/** By clock, its reading and the time of the latest UUID of version 7, both in such steps. */
const latestSteps = new WeakMap<object, { now: bigint; steps: bigint }>();

function timeOrdered(context: CallContext, shift?: Interval): string {
  const { clock } = context;
  const now = BigInt(Math.floor(preciseNow(clock) * Number(STEPS_PER_MS)));
  const latest = latestSteps.get(clock) ?? { now, steps: -1n };
  // Each is greater than the last, unless a test has set its clock back.
  const isSetBack = now < latest.now && clock !== systemClock;
  const steps = now > latest.steps || isSetBack ? now : latest.steps + 1n;
  latestSteps.set(clock, { now, steps });

  let ms = Number(steps / STEPS_PER_MS);
  if (shift) {
    const shifted = advance(ms * 1000 + UNIX_EPOCH, shift, sessionZone(context));
    ms = Math.floor((Number(shifted) - UNIX_EPOCH) / 1000);
  }
  if (!(ms >= 0 && ms < 2 ** 48)) {
    throw new SqlError("22008", "timestamp out of range for UUID version 7");
  }
  const time = ms.toString(16).padStart(12, "0");
  const fraction = (steps % STEPS_PER_MS).toString(16).padStart(3, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${fraction}${crypto.randomUUID().slice(18)}`;
}

function versionOf(uuid: string): number | null {
  return "89ab".includes(uuid[19]!) ? parseInt(uuid[14]!, 16) : null;
}

function timestampIn({ version }: CallContext, uuid: string): exact.Exact | null {
  const [low, middle, high] = uuid.split("-");
  const since1970 = (micros: bigint) => exact.of(micros + BigInt(UNIX_EPOCH));
  if (versionOf(uuid) === 1) {
    return since1970((BigInt(`0x${high!.slice(1)}${middle}${low}`) - GREGORIAN_OFFSET) / 10n);
  }
  return versionOf(uuid) === 7 && version >= 18
    ? since1970(BigInt(`0x${low}${middle}`) * 1000n)
    : null;
}

export function defineUuidFunctions(core: Library): void {
  core.since(17).scalar("uuid_extract_version(uuid) -> int2", versionOf);
  core.since(17).contextual("uuid_extract_timestamp(uuid) -> timestamptz", timestampIn, {});
  core.since(18).scalar("uuidv4() -> uuid", () => crypto.randomUUID(), VOLATILE);
  core.since(18).contextual("uuidv7() -> uuid", timeOrdered, VOLATILE);
  core.since(18).contextual("uuidv7(shift interval) -> uuid", timeOrdered, VOLATILE);
  for (const owner of [core, new Library(core.registry, "pgcrypto")]) {
    owner.scalar("gen_random_uuid() -> uuid", () => crypto.randomUUID(), VOLATILE);
  }
  const library = new Library(core.registry, "uuid-ossp");
  library.contextual("uuid_generate_v1|uuid_generate_v1mc() -> uuid", timeBased, VOLATILE);
  library.scalar("uuid_generate_v4() -> uuid", () => crypto.randomUUID(), VOLATILE);
  for (const [algorithm, version] of Object.entries({ md5: 3, sha1: 5 })) {
    library.scalar(
      `uuid_generate_v${version}(namespace uuid, name text) -> uuid`,
      (namespace: string, name) =>
        withVersion(
          digest(
            algorithm,
            concatBytes([bytesOf(namespace.replaceAll("-", ""), "hex"), encodeUtf8(name)]),
          ),
          version,
        ),
    );
  }
  library.scalar("uuid_nil() -> uuid", () => uuidOfHex("0".repeat(32)));
  for (const [name, digit] of Object.entries({ dns: 0, url: 1, oid: 2, x500: 4 })) {
    library.scalar(
      `uuid_ns_${name}() -> uuid`,
      () => `6ba7b81${digit}-9dad-11d1-80b4-00c04fd430c8`,
    );
  }
}
