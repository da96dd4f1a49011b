/** `gen_random_uuid` and the extension `uuid-ossp` (RFC 4122). */
import { systemClock } from "../../../_internal/time.ts";
import { bytesOf, concatBytes, encodeUtf8 } from "../types/binary.ts";
import { encodeHex, uuidOfHex } from "../types/bytes.ts";
import { digest } from "./bytea.ts";
import { Library, VOLATILE } from "./library.ts";

/** The tenths of microseconds from 1582-10-15 to 1970-01-01. */
const GREGORIAN_OFFSET = 122192928000000000n;

function withVersion(bytes: Uint8Array, version: number): string {
  bytes[6] = bytes[6]! & 0x0f | version << 4;
  bytes[8] = bytes[8]! & 0x3f | 0x80;
  return uuidOfHex(encodeHex(bytes.subarray(0, 16)));
}

/** The node is a random multicast address, never the machine's. */
function timeBased(): string {
  const time = (BigInt(systemClock.now()) * 10000n + GREGORIAN_OFFSET).toString(16).padStart(
    16,
    "0",
  );
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  bytes.set(bytesOf(time.slice(8) + time.slice(4, 8) + time.slice(0, 4), "hex"));
  bytes[10]! |= 3;
  return withVersion(bytes, 1);
}

export function defineUuidFunctions(core: Library): void {
  for (const owner of [core, new Library(core.registry, "pgcrypto")]) {
    owner.scalar("gen_random_uuid() -> uuid", () => crypto.randomUUID(), VOLATILE);
  }
  const library = new Library(core.registry, "uuid-ossp");
  library.scalar("uuid_generate_v1|uuid_generate_v1mc() -> uuid", timeBased, VOLATILE);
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
