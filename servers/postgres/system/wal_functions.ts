// The functions about the write-ahead log and recovery, as a primary server without an archive
// answers them.
import { type Library, VOLATILE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import { Decimal } from "../types/decimal.ts";
import { SqlRow } from "../types/mod.ts";
import { definer } from "./catalog_functions.ts";

const TIMELINE = 1n;
const SEGMENT_BYTES = 16n * 1024n * 1024n;
/** A file's name has the timeline, the upper half of the LSN, and the segment within that. */
const SEGMENTS_PER_HALF = 2n ** 32n / SEGMENT_BYTES;

const RECOVERY_CONTROLS = [
  "pg_is_wal_replay_paused() -> bool",
  "pg_get_wal_replay_pause_state() -> text",
  "pg_wal_replay_pause|pg_wal_replay_resume() -> void",
  "pg_promote(wait bool = true, wait_seconds int4 = 60) -> bool",
];

function fileNameOf(lsn: bigint, version: number): string {
  // Before version 17, a boundary belongs to the segment that ends there.
  const segment = BigInt.asUintN(64, version < 17 ? lsn - 1n : lsn) / SEGMENT_BYTES;
  return [TIMELINE, segment / SEGMENTS_PER_HALF, segment % SEGMENTS_PER_HALF]
    .map((part) => part.toString(16).toUpperCase().padStart(8, "0")).join("");
}

function splitFileName(name: string): [segment: Decimal, timeline: number] {
  if (!/^[\da-f]{24}$/i.test(name)) throw new SqlError("22023", `invalid WAL file name "${name}"`);
  const [timeline, upper, lower] = name.match(/.{8}/g)!.map((part) => parseInt(part, 16));
  return [new Decimal(upper! * Number(SEGMENTS_PER_HALF) + lower!), timeline!];
}

export function addWalFunctions(library: Library): void {
  const stable = definer(library);
  const volatile = definer(library, VOLATILE);
  // The log has no segments, so a switch only reports where it ends.
  volatile(
    "pg_current_wal_lsn|pg_current_wal_insert_lsn|pg_current_wal_flush_lsn|pg_switch_wal() -> pg_lsn",
    ({ database }) => BigInt(database.feed.currentLsn),
  );

  stable("pg_last_wal_receive_lsn|pg_last_wal_replay_lsn() -> pg_lsn", () => null);
  stable("pg_last_xact_replay_timestamp() -> timestamptz", () => null);
  for (const signature of RECOVERY_CONTROLS) {
    volatile(signature, () => {
      throw new SqlError("55000", "recovery is not in progress", {
        hint: "This function is for a standby server, and the engine is always a primary.",
      });
    });
  }

  library.generic(
    "pg_walfile_name(pg_lsn) -> text",
    ({ context }) => (lsn) => fileNameOf(lsn, context.version),
  );
  library.generic(
    "pg_walfile_name_offset(lsn pg_lsn) -> (file_name text, file_offset int4)",
    ({ context, result }) => (lsn: bigint) =>
      new SqlRow(result.fields!, [fileNameOf(lsn, context.version), Number(lsn % SEGMENT_BYTES)]),
  );
  library.since(16).generic(
    "pg_split_walfile_name(file_name text) -> (segment_number numeric, timeline_id int8)",
    ({ result }) => (name) => new SqlRow(result.fields!, splitFileName(name)),
  );
}
